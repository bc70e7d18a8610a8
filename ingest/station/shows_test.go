package station

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/broadcast/register"
	"shoal/internal/sys/recurrence"
	"shoal/internal/testkit/assert"
)

// upgradingCatalog refuses the command that a cluster with an older node refuses.
type upgradingCatalog struct{ *catalog.Catalog }

func (upgradingCatalog) WithholdReplay(context.Context, string) error { return state.ErrNotYet }

type noRecordings struct{}

func (noRecordings) Wake() {}

// An episode is private if it was not cut in time, or if it may contain music.
func TestLateCutIsWithheld(t *testing.T) {
	t.Parallel()
	must := func(errs ...error) {
		t.Helper()
		assert.NoError(t, errors.Join(errs...))
	}
	db := fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		catalog.RegisterWithheld(reg)
		catalog.RegisterAbandoned(reg)
		stations.Register(reg)
		streamconfig.Register(reg)
	})
	ctx, c, store, settings := t.Context(), catalog.New(db, db), stations.New(db, db), streamconfig.New(db, db)
	_, userErr := c.CreateUser(ctx, catalog.NewUser{Name: "alice", PasswordHash: "-", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	v, err := c.CreateLive(ctx, catalog.NewLive{ChannelID: 1, Name: "Radio", Privacy: catalog.Public, Permanent: true, SaveReplay: true})
	must(userErr, err)
	schedule := stations.Schedule{TimeZone: "UTC", Slots: []stations.Slot{{Name: "Jazz", Rule: recurrence.Rule{Days: []int{1}, Start: "10:00", End: "11:00"}, Show: true}}}
	must(settings.Set(ctx, v.LiveID(), stations.StationSetting, stations.Settings{Publish: stations.PublishShows}, false),
		settings.Set(ctx, v.LiveID(), stations.ScheduleSetting, schedule, false))
	start := time.Date(2027, time.March, 1, 10, 0, 0, 0, time.UTC)

	shows := Shows{Store: store, Catalog: c}
	r := register.New(c, noRecordings{}, register.Options{Shows: shows})
	upgrading := register.New(upgradingCatalog{c}, noRecordings{}, register.Options{Shows: shows})
	for _, tt := range []struct {
		length           time.Duration
		music, lateMusic bool
		unreachable      string
		want             catalog.Privacy
	}{
		{length: 61 * time.Minute, want: catalog.Public},
		{length: 63 * time.Minute, want: catalog.Private},
		{length: time.Second, want: catalog.Private},
		{length: time.Hour, music: true, want: catalog.Private},
		{length: time.Hour, lateMusic: true, want: catalog.Private},
		{length: time.Hour, unreachable: "board", want: catalog.Private},
	} {
		s, err := c.BeginSession(ctx, catalog.NewSession{UUID: uuid.NewString(), Video: v.UUID, At: start, MaxLives: 1, MaxUser: 1})
		must(err, store.SetEpisode(ctx, s.UUID, schedule.At(start).EpisodeName()))
		outcome := broadcast.Outcome{
			At: start.Add(tt.length), UnreachableNode: tt.unreachable, Recorded: &broadcast.Recorded{Duration: tt.length, Audio: true, Fallback: tt.music},
		}
		if tt.music && !errors.Is(upgrading.End(ctx, s.UUID, outcome), state.ErrNotYet) {
			t.Error("a session ended although its replay could not be withheld")
		}
		if must(r.End(ctx, s.UUID, outcome)); tt.lateMusic {
			must(shows.MusicRecovered(ctx, s.UUID))
		}
		if replay, err := c.VideoOfRecording(ctx, s.UUID); err != nil || replay.Privacy != tt.want {
			t.Errorf("%+v: got privacy %d (%v)", tt, replay.Privacy, err)
		}
	}

	// Recovered music is dropped only from an episode, and only if the owner has chosen that.
	for _, tt := range []struct {
		publish, episode string
		want             bool
	}{{"shows", "Jazz", true}, {"shows", "", false}, {"all", "Jazz", false}} {
		s, err := c.BeginSession(ctx, catalog.NewSession{UUID: uuid.NewString(), Video: v.UUID, At: start, MaxLives: 1, MaxUser: 1})
		must(err, store.SetEpisode(ctx, s.UUID, tt.episode), settings.Set(ctx, v.LiveID(), stations.StationSetting, stations.Settings{Publish: tt.publish}, false))
		if got, err := shows.ExcludesMusic(ctx, s.UUID); got != tt.want || err != nil {
			t.Errorf("%+v: got %v, %v", tt, got, err)
		}
		must(r.End(ctx, s.UUID, broadcast.Outcome{At: start, Recorded: &broadcast.Recorded{Duration: time.Minute, Audio: true}}))
	}

	// An older node ignores the setting, so it cannot be chosen until all are upgraded.
	service := New(Options{Store: store, Upgraded: func() bool { return false }})
	for publish, want := range map[string]error{"": state.ErrNotYet, "shows": state.ErrNotYet, "all": nil} {
		if _, err := service.saveStation(ctx, api.SettingRequest{Video: &v}, stations.Settings{Publish: publish}, nil); !errors.Is(err, want) {
			t.Errorf("publish %q during an upgrade: got %v, want %v", publish, err, want)
		}
	}
}
