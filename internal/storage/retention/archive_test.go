package retention

import (
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/media"
	"shoal/internal/sys/clock"
	"shoal/internal/testkit/assert"
)

// The node has no clock, and all replays are dated 1970. It is switched off for a year, which it cannot know.
func TestArchiveDaysCountOnlyKnownTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeStore{
			archiveDays: map[media.LiveID]int{"radio": 3},
			contents: map[string]stations.Replay{
				"music":   {Stream: "radio", Content: stations.Music},
				"episode": {Stream: "radio", Content: stations.Episode},
				"joined":  {Stream: "radio", Content: stations.Music, Overhang: time.Hour},
				"other":   {Stream: "other radio", Content: stations.Music},
			},
		}
		s.settings.Replays.MaxBytes = catalog.Unlimited
		for _, name := range []string{"music", "joined", "episode", "other", "ordinary"} {
			v := catalog.Video{UUID: name, Published: time.Unix(0, 0), Recordings: []catalog.Recording{{Session: name}}}
			s.videos = append(s.videos, v)
		}
		file := filepath.Join(t.TempDir(), "ages")
		start := func() *Enforcer {
			clk := upgraded(t)
			clk.Ages = clock.OpenAges(file, new(clock.Clock))
			return New(s, s, s, nil, clk, slog.New(slog.DiscardHandler))
		}
		e := start()
		after := func(d time.Duration, gone ...string) {
			t.Helper()
			time.Sleep(d)
			assert.NoError(t, e.EnforceLimits(t.Context()))
			if !slices.Equal(s.removed, gone) {
				t.Fatalf("removed %v, want %v", s.removed, gone)
			}
		}
		after(0)
		after(2 * day)
		e.saveAges()
		time.Sleep(365 * day)
		e = start()
		after(0)
		after(day - time.Minute)
		after(2*time.Minute, "music")
		after(time.Hour, "music", "joined")
		after(100*day, "music", "joined")
	})
}

// week returns a week of output at 100 bytes an hour: each day has 18 hours of music and a show of 6.
func week() (replays []datedReplay) {
	at := now
	for i := range 14 {
		r := stations.Replay{Content: stations.Music, Duration: 18 * time.Hour}
		if i%2 == 1 {
			r = stations.Replay{Content: stations.Episode, Duration: 6 * time.Hour}
		}
		at = at.Add(r.Duration)
		date := catalog.ReplayDate{Recorded: at, Bytes: int64(r.Duration.Hours()) * 100}
		replays = append(replays, datedReplay{Replay: r, ReplayDate: date})
	}
	return replays
}

func TestDaysThatFit(t *testing.T) {
	stepped := week()
	for i := range stepped[:7] {
		stepped[i].Recorded = stepped[i].Recorded.AddDate(-60, 0, 0)
	}
	for name, tt := range map[string]struct {
		replays  []datedReplay
		free     float64
		min, max int
	}{
		// 30 days need 24 more days of music, with the margin, and 23 + 14 days of episodes.
		"a week":               {replays: week(), free: 24*1800 + 37*600, min: 30, max: 30},
		"episodes take over":   {replays: week(), free: 0, min: 1, max: 1},
		"a step of the clock":  {replays: stepped, free: 24*1800 + 37*600, min: 30, max: 36},
		"only one show so far": {replays: week()[1:2], free: 24*1800 + 37*600, min: 20, max: 30},
		"nothing recorded yet": {free: 11 * defaultBytesPerDay, min: 10, max: 10},
	} {
		if got := usageOf(tt.replays).fitDays(tt.free); got < tt.min || got > tt.max {
			t.Errorf("%s: %d days fit, want %d to %d", name, got, tt.min, tt.max)
		}
	}
}

// A station keeps its week, while its episodes fill the disk.
func TestAlertComesTwoWeeksEarly(t *testing.T) {
	u := usageOf(week())
	free := 60 * u.episodesPerDay
	for u.fitDays(free) >= 7 {
		free -= u.episodesPerDay
	}
	if daysLeft := free / u.episodesPerDay; daysLeft < 14 || daysLeft > 20 {
		t.Errorf("the alert comes %.0f days before the disk is full", daysLeft)
	}
}
