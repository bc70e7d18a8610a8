package retention

import (
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/storage/blob"
	"shoal/internal/sys/clock"
	"shoal/internal/testkit/assert"
)

// TestFullDiskSparesEpisodes gives a station replays of 400 bytes, one for each letter: m is music,
// s a show, w a show that was withheld, r renamed music, and p music that was published by hand.
func TestFullDiskSparesEpisodes(t *testing.T) {
	for name, tt := range map[string]struct {
		publish        string
		recorded, want string
		reserve        int64
	}{
		"oldest music first":    {publish: "shows", recorded: "smsms", want: "s-sms"},
		"all music is not much": {publish: "shows", recorded: "swrpmm", want: "swrp--", reserve: 750},
		"only episodes":         {publish: "shows", recorded: "swrps", want: "swrps"},
		"music is published":    {publish: "all", recorded: "srpps", want: "sr-ps"},
	} {
		t.Run(name, func(t *testing.T) {
			must := func(_ any, err error) {
				t.Helper()
				assert.NoError(t, err)
			}
			db, ctx := fsmtest.New(t, register), t.Context()
			c, radio := catalog.New(db, db), stations.New(db, db)
			disk := smallDisk{sizes: map[string]int64{}, fixed: &blob.Disk{Total: 2000, Reserve: tt.reserve}}
			must(c.CreateUser(ctx, catalog.NewUser{Name: "alice", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited}))
			channel, err := c.Channel(ctx, "alice_channel")
			must(nil, err)
			stream, err := c.CreateLive(ctx, catalog.NewLive{ChannelID: channel.ID, Name: "Radio", Privacy: catalog.Public, SaveReplay: true, Permanent: true})
			must(nil, err)
			must(nil, streamconfig.New(db, db).Set(ctx, stream.LiveID(), stations.StationSetting, stations.Settings{Publish: tt.publish}, false))

			sessions := []string{uuid.NewString()}
			must(c.BeginSession(ctx, catalog.NewSession{UUID: sessions[0], Video: stream.UUID, At: db.Now(), MaxLives: 1, MaxUser: 1}))
			for i, kind := range tt.recorded {
				show := ""
				if strings.ContainsRune("sw", kind) {
					show = "Jazz"
				}
				must(nil, radio.SetEpisode(ctx, sessions[i], show))
				if strings.ContainsRune("mwr", kind) {
					must(nil, c.WithholdReplay(ctx, sessions[i]))
				}
				db.Advance(6 * time.Hour)
				sessions = append(sessions, uuid.NewString())
				disk.sizes[sessions[i]] = 400
				replay, err := c.RollOver(ctx, catalog.Rollover{Session: sessions[i], Next: sessions[i+1], At: db.Now(), Recording: catalog.Recording{Bytes: 400}})
				must(nil, err)
				if kind == 'r' {
					must(c.UpdateVideo(ctx, replay.UUID, catalog.VideoChange{Name: new("Election night")}))
				}
			}

			running := newRunning(db, disk, DeleteFiller)
			e := New(c, radio, disk, running, upgraded(t), slog.New(slog.DiscardHandler))
			must(nil, e.FreeDisk(ctx, db.Now()))
			got := []byte(tt.recorded)
			for i := range got {
				if _, err := c.Recording(ctx, sessions[i]); err != nil {
					got[i] = '-'
				}
			}
			if string(got) != tt.want {
				t.Errorf("kept %s, want %s", got, tt.want)
			}
		})
	}
}

// TestApplyLimits has replays of 100 bytes, a day apart: m is music, e an episode and o an ordinary
// replay. In the result, - is due for deletion, ! is at risk, and * is both.
func TestApplyLimits(t *testing.T) {
	const day = 24 * time.Hour
	contents := map[rune]stations.Content{'m': stations.Music, 'e': stations.Episode}
	for name, tt := range map[string]struct {
		replays, want      string
		maxBytes, reserved int64
		maxAge             time.Duration
	}{
		"music first":                  {replays: "eommem", maxBytes: 400, want: "eo--em"},
		"then the oldest":              {replays: "oemoe", maxBytes: 350, want: "-e-oe"},
		"nearly full of episodes":      {replays: "eeem", maxBytes: 320, want: "!ee-"},
		"no room is made for music":    {replays: "eeem", maxBytes: 320, reserved: 80, want: "!ee-"},
		"no newer replay goes instead": {replays: "eeo", maxBytes: 250, want: "*eo"},
		"expiry makes enough room":     {replays: "omm", maxBytes: 200, maxAge: 2 * day, want: "-mm"},
		"age":                          {replays: "eee", maxBytes: catalog.Unlimited, maxAge: 2 * day, want: "*!e"},
	} {
		t.Run(name, func(t *testing.T) {
			var replays []replay
			for i, kind := range tt.replays {
				age := time.Duration(len(tt.replays)-i) * day
				replays = append(replays, replay{video: string(rune(i)), bytes: 100, age: age, station: stations.Replay{Content: contents[kind]}})
			}
			due, atRisk := applyLimits(replays, catalog.ReplayLimits{MaxBytes: tt.maxBytes, MaxAge: tt.maxAge}, tt.reserved)
			got := []byte(tt.replays)
			for _, d := range due {
				got[d.video[0]] = '-'
			}
			for _, r := range atRisk {
				if got[r.video[0]] == '-' {
					got[r.video[0]] = '*'
				} else {
					got[r.video[0]] = '!'
				}
			}
			if string(got) != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

func TestNoticePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeStore{contents: map[string]stations.Replay{}}
		for _, name := range []string{"a", "b", "c"} {
			s.videos = append(s.videos, catalog.Video{UUID: name, Recordings: []catalog.Recording{{Session: name, Bytes: 100}}})
			s.contents[name] = stations.Replay{Stream: "radio", Content: stations.Episode}
		}
		file := filepath.Join(t.TempDir(), "warnings")
		start := func() *Enforcer {
			clk := upgraded(t)
			clk.Warnings = clock.OpenAges(file, new(clock.Clock))
			return New(s, s, s, nil, clk, slog.New(slog.DiscardHandler))
		}
		e := start()
		after := func(d time.Duration, maxBytes int64, warnings int, gone ...string) {
			t.Helper()
			time.Sleep(d)
			s.settings.Replays.MaxBytes = maxBytes
			err := e.EnforceLimits(t.Context())
			if err != nil || len(e.Warnings()) != warnings || !slices.Equal(s.removed, gone) {
				t.Fatalf("removed %v with warnings %v, %v; want %v with %d", s.removed, e.Warnings(), err, gone, warnings)
			}
		}
		after(0, 250, 1)
		after(23*time.Hour, catalog.Unlimited, 0)
		after(time.Hour, 250, 1)
		after(23*time.Hour, 250, 1)
		e.saveAges()
		e = start()
		after(0, 250, 1)
		after(time.Hour, 250, 0, "a")

		// A lower limit has its own notice period.
		after(0, 210, 1, "a")
		after(48*time.Hour, 100, 1, "a")
		after(24*time.Hour, 100, 1, "a", "b")
	})
}
