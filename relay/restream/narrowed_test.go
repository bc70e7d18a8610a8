package restream

import (
	"slices"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/testkit/assert"
)

func TestNarrowingPausesTargets(t *testing.T) {
	db := fsmtest.New(t, func(reg *state.Registry) { catalog.Register(reg); streamconfig.Register(reg); RegisterPause(reg) })
	c, settings, ctx := catalog.New(db, db), streamconfig.New(db, db), t.Context()
	_, err := c.CreateUser(ctx, catalog.NewUser{Name: "alice", Role: catalog.RegularUser})
	assert.NoError(t, err)
	v, err := c.CreateLive(ctx, catalog.NewLive{ChannelID: 1, Name: "Stream"})
	assert.NoError(t, err)
	setPrivacy := func(p catalog.Privacy) {
		_, err := c.UpdateVideo(ctx, v.UUID, catalog.VideoChange{Privacy: &p, PasswordHashes: &[]string{"hash"}})
		assert.NoError(t, err)
	}
	all := []catalog.Privacy{catalog.Public, catalog.Unlisted, catalog.Private, catalog.Internal, catalog.PasswordProtected}
	for _, from := range all {
		for _, to := range all {
			want := []Target{{ID: "on", URL: "rtmp://a/live", Key: "k?a=1&b=2"}, {ID: "off", Paused: true}}
			setPrivacy(from)
			assert.NoError(t, settings.Set(ctx, v.LiveID(), SettingName, Setting{Targets: want}, false))
			setPrivacy(to)
			setPrivacy(catalog.Public) // this resumes nothing
			if from.MorePublicThan(to) {
				want[0].Paused, want[0].Narrowed = true, true
			}
			got, err := streamconfig.Get[Setting](ctx, settings, v.LiveID(), SettingName)
			assert.NoError(t, err)
			if !slices.Equal(got.Targets, want) {
				t.Errorf("from privacy %d to %d: got %+v, want %+v", from, to, got.Targets, want)
			}
		}
	}
}
