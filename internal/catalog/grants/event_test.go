package grants_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/testkit/assert"
)

const owner, leaver, deleted = 1, 2, 99

// newRegistry returns a registry with two administrators. Its kind has one action for all events, and
// grants on a stream of the owner whose labels describe their authors.
func newRegistry(t *testing.T, action grants.Action, revoke func(grants.Grant) error) *grants.Registry {
	db := fsmtest.New(t, catalog.Register)
	c := catalog.New(db, db)
	for _, name := range []string{"owner", "leaver"} {
		_, err := c.CreateUser(t.Context(), catalog.NewUser{Name: name, Role: catalog.Admin})
		assert.NoError(t, err)
	}
	all := []grants.Grant{
		{Label: "own", Author: leaver},
		{Label: "other", Author: owner},
		{Label: "unknown"},
		{Label: "unknown-admin", ByAdmin: true},
		{Label: "orphan", Author: deleted},
	}
	for i := range all {
		all[i].Item = all[i].Label
		all[i].Place = grants.Place{Stream: "room", Channel: 1, Owner: owner}
	}
	end := func(_ context.Context, r grants.Revocation) error { return revoke(r.Grant) }
	kind := &grants.Kind{
		Name:      "link",
		List:      func(context.Context, grants.View) ([]grants.Grant, error) { return all, nil },
		Revoke:    end,
		Suspend:   end,
		CrewLeft:  action,
		AdminLeft: action,
		Theft:     action,
		Restore:   action,
	}
	return &grants.Registry{Kinds: []*grants.Kind{kind}, Reader: db, Catalog: c, Log: slog.New(slog.DiscardHandler)}
}

func labels(all []grants.Grant) string {
	var names []string
	for _, g := range all {
		names = append(names, g.Label)
	}
	return strings.Join(names, " ")
}

func TestRun(t *testing.T) {
	crew := func(role catalog.Role, channel int64) grants.Event {
		return grants.Event{Type: grants.CrewLeft, Users: []catalog.User{{ID: leaver, Role: role}}, Channel: channel}
	}
	blocked := grants.Event{Type: grants.AdminLeft, Users: []catalog.User{{ID: leaver, Blocked: true}}}
	demotedOwner := grants.Event{Type: grants.AdminLeft, Users: []catalog.User{{ID: owner, Role: catalog.RegularUser}}}
	const everything = "own other unknown unknown-admin orphan"
	for _, tt := range []struct {
		name             string
		action           grants.Action
		event            grants.Event
		ended, undecided string
	}{
		{name: "crew", action: grants.Revoke, event: crew(catalog.RegularUser, 1), ended: everything},
		{name: "another channel's crew", action: grants.Revoke, event: crew(catalog.RegularUser, 2)},
		{name: "crew's addresses", action: grants.SuspendOwn, event: crew(catalog.RegularUser, 1), ended: "own unknown"},
		{name: "addresses of an administrator in the crew", action: grants.SuspendOwn, event: crew(catalog.Admin, 1), ended: "own unknown unknown-admin"},
		{name: "administrator's addresses", action: grants.SuspendOwn, event: blocked, ended: "own unknown-admin orphan"},
		{name: "no recorded author", action: grants.RevokeOwn, event: blocked, ended: "own orphan", undecided: "unknown unknown-admin"},
		{name: "readable secrets", action: grants.RevokeOwnAskOthers, event: blocked, ended: "own orphan", undecided: "other unknown unknown-admin"},
		{name: "only asking", action: grants.AskAboutOwn, event: blocked, undecided: "own unknown unknown-admin"},
		{name: "the owner is demoted", action: grants.RevokeOwnAskOthers, event: demotedOwner, ended: "orphan"},
		{name: "repeated request", action: grants.RevokeOwn, event: grants.Event{Type: grants.AdminLeft}, ended: "orphan"},
		{name: "theft", action: grants.AskOwner, event: grants.Event{Type: grants.Theft}, undecided: everything},
		{name: "kept", action: grants.Keep("a reason"), event: grants.Event{Type: grants.Theft}},
		{name: "restore without revocations", action: grants.Revoke, event: grants.Event{Type: grants.Restore}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var revoked []grants.Grant
			r := newRegistry(t, tt.action, func(g grants.Grant) error {
				revoked = append(revoked, g)
				return nil
			})
			outcome, err := r.Run(t.Context(), tt.event)
			got := []string{labels(revoked), labels(outcome.Ended), labels(outcome.Undecided)}
			if want := []string{tt.ended, tt.ended, tt.undecided}; err != nil || !slices.Equal(got, want) {
				t.Errorf("revoked, ended and undecided are %q (%v), want %q", got, err, want)
			}
		})
	}
}

func TestRunContinuesAfterFailure(t *testing.T) {
	failure := errors.New("no quorum")
	results := map[string]error{"own": failure, "other": fmt.Errorf("%w: it is fixed", grants.ErrKept), "unknown": catalog.ErrNotFound}
	r := newRegistry(t, grants.Revoke, func(g grants.Grant) error { return results[g.Label] })
	outcome, err := r.Run(t.Context(), grants.Event{Type: grants.Theft})
	if !errors.Is(err, failure) || labels(outcome.Ended) != "unknown-admin orphan" || labels(outcome.Undecided) != "other" {
		t.Errorf("ended %q, left %q, error %v", labels(outcome.Ended), labels(outcome.Undecided), err)
	}
}

func TestValidate(t *testing.T) {
	for action, isValid := range map[grants.Action]bool{{}: false, grants.Keep(""): false, grants.Keep("a reason"): true, grants.Revoke: true} {
		if err := newRegistry(t, action, nil).Kinds[0].Validate(); (err == nil) != isValid {
			t.Errorf("%+v: got %v", action, err)
		}
	}
}
