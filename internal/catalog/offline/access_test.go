package offline

import (
	"context"
	"errors"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/sys/effect/precondition"
	"shoal/internal/testkit/assert"
)

// The board has learned of a block after the request began. A guard that it read now would match.
func TestPreconditionIsChecked(t *testing.T) {
	v := newVenue(t)
	ctx, release := precondition.Require(v.asUser(), func(context.Context, state.Querier) ([]precondition.Rows, error) {
		return nil, catalog.ErrBlocked
	})
	defer release()
	if err := v.local().Set(ctx, v.stream.LiveID(), "restream", 1, false); !errors.Is(err, catalog.ErrBlocked) {
		t.Errorf("got %v, want ErrBlocked", err)
	}
	v.reconnect()
	v.wantSettings("committed", v.remote(), "")
}

func TestStreamIsMovedAwayFromCrew(t *testing.T) {
	v := newVenueOn(t, fsmtest.New(t, func(reg *state.Registry) {
		registerEvent(reg)
		catalog.RegisterCrew(reg)
	}))
	ctx := t.Context()
	member, err := v.majority.CreateUser(ctx, catalog.NewUser{Name: "bob", PasswordHash: "hash", Role: catalog.RegularUser})
	assert.NoError(v.t, err)
	invitation, err := v.majority.InviteCrew(ctx, v.stream.Channel.ID, member.ID)
	assert.NoError(v.t, err)
	assert.NoError(v.t, v.majority.AcceptCrew(ctx, invitation.ID))
	other, err := v.majority.CreateChannel(ctx, catalog.NewChannel{AccountID: v.stream.Channel.Account.ID, Name: "other"})
	assert.NoError(v.t, err)

	assert.NoError(v.t, v.local().Set(auth.WithUser(ctx, member.ID), v.stream.LiveID(), "restream", 1, false))
	v.set(v.local(), "pull", 1)
	_, err = v.majority.UpdateVideo(ctx, v.stream.UUID, catalog.VideoChange{ChannelID: &other.ID})
	assert.NoError(v.t, err)
	v.reconnect()
	v.wantSettings("committed", v.remote(), "pull=1")
}
