package retention

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/media"
	"shoal/internal/sys/clock"
	"shoal/internal/testkit/assert"
)

var now = time.Date(2030, 5, 1, 12, 0, 0, 0, time.UTC)

// fakeStore is a catalog and a store.
type fakeStore struct {
	mu          sync.Mutex // the keeper and the test call concurrently
	settings    catalog.Settings
	videos      []catalog.Video
	contents    map[string]stations.Replay
	archiveDays map[media.LiveID]int
	removed     []string
	thumbnails  []string
	err         error
}

func (s *fakeStore) RemovePosters(video string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.thumbnails = append(s.thumbnails, video)
	return nil
}

func (s *fakeStore) Settings(context.Context) (catalog.Settings, error) { return s.settings, nil }

// removedSoFar returns the removed recordings.
func (s *fakeStore) removedSoFar() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.removed)
}

func (s *fakeStore) setError(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

func (s *fakeStore) Replays(context.Context) (map[string]stations.Replay, error) {
	return s.contents, nil
}

func (s *fakeStore) ArchiveDays(context.Context) (map[media.LiveID]int, error) {
	return s.archiveDays, nil
}

func (s *fakeStore) Video(_ context.Context, uuid string) (catalog.Video, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.videos[slices.IndexFunc(s.videos, func(v catalog.Video) bool { return v.UUID == uuid })], nil
}

func (s *fakeStore) ReplayDates(context.Context) (all []catalog.ReplayDate, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.videos {
		all = append(all, catalog.ReplayDate{Video: v.UUID, Recorded: now, Published: v.Published, Bytes: v.Recordings[0].Bytes})
	}
	return all, s.err
}

// upgraded is the Time of a node that has not measured any ages yet.
func upgraded(t *testing.T) Clock {
	dir := t.TempDir()
	return Clock{
		Now:      time.Now,
		Ages:     clock.OpenAges(filepath.Join(dir, "ages"), new(clock.Clock)),
		Warnings: clock.OpenAges(filepath.Join(dir, "warnings"), new(clock.Clock)),
	}
}

func (s *fakeStore) DropRecording(_ context.Context, video, _ string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.videos = slices.DeleteFunc(s.videos, func(v catalog.Video) bool { return v.UUID == video })
	return nil
}

func (s *fakeStore) Remove(session string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removed = append(s.removed, session)
	return nil
}

func TestEnforceLimits(t *testing.T) {
	for _, tc := range []struct {
		name     string
		maxBytes int64
		age      time.Duration
		want     []string
	}{
		{"no bounds", catalog.Unlimited, 0, nil},
		{"room enough", 500, 0, nil},
		{"too much", 250, 0, []string{"a", "b", "c"}},
		{"too old", catalog.Unlimited, 36 * time.Hour, []string{"a", "b", "c"}},
		{"both", 399, 84 * time.Hour, []string{"a", "b"}},
		{"nothing may stay", 0, 0, []string{"a", "b", "c", "d", "e"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &fakeStore{settings: catalog.Settings{Replays: catalog.ReplayLimits{MaxBytes: catalog.Unlimited}}}
				e := New(s, s, s, nil, upgraded(t), slog.New(slog.DiscardHandler))
				for _, name := range []string{"a", "b", "c", "d", "e"} { // five days' replays of 100 bytes
					time.Sleep(24 * time.Hour)
					s.videos = append(s.videos, catalog.Video{
						UUID: name, Published: time.Now(),
						Recordings: []catalog.Recording{{Session: name, Bytes: 100}},
					})
					assert.NoError(t, e.EnforceLimits(t.Context()))
				}
				s.settings.Replays = catalog.ReplayLimits{MaxBytes: tc.maxBytes, MaxAge: tc.age}
				assert.NoError(t, e.EnforceLimits(t.Context()))
				if !slices.Equal(s.removed, tc.want) || !slices.Equal(s.thumbnails, tc.want) {
					t.Errorf("removed %v, thumbnails %v, want %v", s.removed, s.thumbnails, tc.want)
				}
			})
		})
	}
}

// TestAgeIsMeasured covers replays whose dates do not reflect their age.
func TestAgeIsMeasured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeStore{settings: catalog.Settings{Replays: catalog.ReplayLimits{MaxBytes: catalog.Unlimited, MaxAge: 24 * time.Hour}}}
		k := New(s, s, s, nil, upgraded(t), slog.New(slog.DiscardHandler))
		after := func(d time.Duration, gone ...string) {
			t.Helper()
			time.Sleep(d)
			if err := k.EnforceLimits(t.Context()); err != nil || !slices.Equal(s.removedSoFar(), gone) {
				t.Fatalf("removed %v, %v; want %v", s.removedSoFar(), err, gone)
			}
		}
		after(0)
		add := func(name string, date time.Time) {
			s.videos = append(s.videos, catalog.Video{UUID: name, Published: date, Recordings: []catalog.Recording{{Session: name}}})
		}
		add("1970", time.Unix(100, 0))
		add("future", now.AddDate(1, 0, 0))
		add("private", now)
		after(0)
		after(23 * time.Hour)
		s.videos[2].Published = now.Add(23 * time.Hour)
		after(0)
		after(2*time.Hour, "1970", "future")
		after(23*time.Hour, "1970", "future", "private")
	})
}

// TestRestoredReplaysStartAtAgeZero starts without measured ages, but with replays that are dated last year.
func TestRestoredReplaysStartAtAgeZero(t *testing.T) {
	const limit = 30 * 24 * time.Hour
	contents := map[string]stations.Content{"replay": stations.Ordinary, "music": stations.Music, "episode": stations.Episode}
	for name, content := range contents {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := catalog.Video{UUID: name, Published: now.AddDate(-1, 0, 0), Recordings: []catalog.Recording{{Session: name}}}
				s := &fakeStore{
					settings: catalog.Settings{Replays: catalog.ReplayLimits{MaxBytes: catalog.Unlimited, MaxAge: limit}},
					videos:   []catalog.Video{v},
					contents: map[string]stations.Replay{name: {Stream: "radio", Content: content}},
				}
				e := New(s, s, s, nil, upgraded(t), slog.New(slog.DiscardHandler))
				start := time.Now()
				assert.NoError(t, e.EnforceLimits(t.Context()))
				for len(s.removed) == 0 && time.Since(start) < 2*limit {
					time.Sleep(time.Hour)
					assert.NoError(t, e.EnforceLimits(t.Context()))
				}
				if got, want := time.Since(start), limit+time.Hour; got != want {
					t.Errorf("the replay was kept for %v, want %v", got, want)
				}
			})
		})
	}
}

func TestRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeStore{settings: catalog.Settings{Replays: catalog.ReplayLimits{MaxBytes: 0}}, err: errors.New("no disk")}
		s.videos = []catalog.Video{{UUID: "v", Recordings: []catalog.Recording{{Session: "old", Bytes: 1}}}}
		k := New(s, s, s, nil, upgraded(t), slog.New(slog.DiscardHandler))
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- k.Run(ctx) }()
		time.Sleep(checkInterval + time.Second) // fails
		synctest.Wait()
		s.setError(nil)
		time.Sleep(checkInterval)
		synctest.Wait()
		if !slices.Equal(s.removedSoFar(), []string{"old"}) {
			t.Errorf("removed %v", s.removedSoFar())
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}
