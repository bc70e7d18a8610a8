package stations

import (
	"errors"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record the corpus")

func register(reg *state.Registry) {
	catalogtest.Register(reg)
	Register(reg)
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, register, fsmtest.Script{Name: "stations-1", Run: script}, fsmtest.Script{Name: "playout-1", Run: playoutScript})
}

func TestPlaysAndGain(t *testing.T) { script(t, fsmtest.New(t, register)) }

func script(t *testing.T, db *fsmtest.State) {
	ctx, s, start := t.Context(), New(db, db), time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []state.Command{
		catalogtest.User(1, "alice"), catalogtest.Video(1, "live", 1),
		catalogtest.SQLCommand{SQL: `INSERT INTO session VALUES (1, 's', 1, 1, 0, 1, 0, '', '')`},
		// A log that is nearly full.
		catalogtest.SQLCommand{SQL: fmt.Sprintf(`INSERT INTO play VALUES (1, 1, 1, 'oldest', '', '', 0, 0, 0), (1, %d, 2, 'old', '', '', 0, 0, 0)`, maxPlays-2)},
	} {
		_, err := db.Propose(ctx, c)
		assert.NoError(t, err)
	}
	plays := []Play{{At: start, Title: "a", Session: "s"}, {At: start.Add(time.Hour), Title: "a"}, {At: start.Add(day), Title: "b"}}
	logged := func(from, to time.Time, want string) {
		t.Helper()
		var got []string
		for p, err := range s.Plays(ctx, "live", from, to) {
			assert.NoError(t, err)
			got = append(got, p.Title+p.Session)
		}
		if got := strings.Join(got, " "); got != want {
			t.Errorf("the log has %q, want %q", got, want)
		}
	}
	assert.NoError(t, s.AddPlays(ctx, "live", plays[:2]))
	logged(time.Unix(0, 0), start.Add(week), "oldest old as a")
	assert.NoError(t, s.AddPlays(ctx, "live", plays)) // after an unknown outcome
	assert.NoError(t, s.AddPlays(ctx, "deleted", plays))
	logged(time.Unix(0, 0), start.Add(week), "old as a b")
	logged(start, start.Add(day), "as a")

	assert.NoError(t, s.SetEpisode(ctx, "s", "Jazz"))
	assert.NoError(t, s.SetEpisode(ctx, "deleted", ""))
	for session, want := range map[string]string{"s": "Jazz", "deleted": ""} {
		if got, ok, err := s.Episode(ctx, session); got != want || ok != (want != "") || err != nil {
			t.Errorf("episode of %s: got %q, %v, %v", session, got, ok, err)
		}
	}

	for _, tt := range []struct{ loudness, peak, want float64 }{{-9, 0, -7}, {-24, -12, 8}, {-24, -4, 3}, {-24, 0, 0}, {-60, -50, maxGain}} {
		assert.NoError(t, s.SetLoudness(ctx, "live", tt.loudness, tt.peak))
		if got, err := s.Gain(ctx, 1); got != tt.want || err != nil {
			t.Errorf("%+v: got %v dB, %v", tt, got, err)
		}
	}
}

func TestNamesAndPresenters(t *testing.T) {
	db, ctx := fsmtest.New(t, func(reg *state.Registry) { catalog.Register(reg); streamconfig.Register(reg) }), t.Context()
	c, s := catalog.New(db, db), New(db, db)
	_, err := c.CreateUser(ctx, catalog.NewUser{Name: "root", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	assert.NoError(t, err)
	channel, err := c.Channel(ctx, "root_channel")
	assert.NoError(t, err)
	v, err := c.CreateLive(ctx, catalog.NewLive{ChannelID: channel.ID, Name: "Radio", Privacy: catalog.Public})
	assert.NoError(t, err)
	id := v.LiveID()
	assert.NoError(t, s.settings.Set(ctx, id, StationSetting, Settings{Name: "Taken"}, false))
	for mount, want := range map[string]any{
		" /live.mp3 ": "live", "fm/97.5.OGG.m3u": "fm/97.5", "": "", "/taken.aac": ErrNameTaken,
		"a b": ErrName, ".mp3": ErrName, "a.mp3.mp3": ErrName, "a/../b": ErrName, "admin/metadata": ErrName, "listen": ErrName, v.UUID: ErrName,
	} {
		if name, err := s.CheckName(ctx, "other", mount); any(name) != want && any(err) != want {
			t.Errorf("%q: got %q, %v", mount, name, err)
		}
	}

	anna, err := s.AddPresenter(ctx, id, "Anna")
	assert.NoError(t, err)
	if _, err := s.AddPresenter(ctx, id, "anna"); !errors.Is(err, ErrPresenterExists) {
		t.Errorf("second Anna: %v", err)
	}
	v, err = c.RotateKey(ctx, v.UUID)
	assert.NoError(t, err)
	if name, key, err := s.Login(ctx, anna.Password); name != "Anna" || key != v.Live.Key {
		t.Errorf("after a new stream key: got %q, %v", name, err)
	}
	assert.NoError(t, s.RemovePresenter(ctx, id, anna))
	if name, key, _ := s.Login(ctx, anna.Password); name+key != "" {
		t.Error("a revoked password is valid")
	}
}

func FuzzSplitMount(f *testing.F) {
	f.Add("/live.MP3.m3u")
	f.Fuzz(func(t *testing.T, mount string) {
		if name, _, _ := SplitMount(mount); !strings.HasPrefix(strings.Trim(mount, "/"), name) {
			t.Errorf("got %q", name)
		}
	})
}
