package updatecheck

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/firmware/update"
	"shoal/firmware/update/rollout"
	"shoal/internal/network/outage"
)

func TestChecksDailyWithConsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var (
			setting   atomic.Pointer[Setting]
			requests  atomic.Int64
			isOffline atomic.Bool
		)
		s := New(Options{
			Version: "1.0",
			Fetch: func(context.Context) (*Manifest, error) {
				requests.Add(1)
				if isOffline.Load() {
					return nil, errors.New("offline")
				}
				return &Manifest{Version: "1.1"}, nil
			},
			Setting:   func(context.Context) (*Setting, error) { return setting.Load(), nil },
			Clock:     func() (time.Time, bool) { return time.Now(), true },
			Streaming: func() bool { return false },
			Log:       slog.New(slog.DiscardHandler),
		})
		go s.Run(t.Context())
		expect := func(when string, wait time.Duration, wantRequests int64, wantProblems int) {
			t.Helper()
			time.Sleep(wait)
			synctest.Wait()
			if got, problems := requests.Swap(0), s.problems(t.Context()); got != wantRequests || len(problems) != wantProblems {
				t.Errorf("%s: %d requests and the problems %v, want %d and %d", when, got, problems, wantRequests, wantProblems)
			}
		}
		expect("without consent", 72*time.Hour, 0, 0)
		setting.Store(&Setting{Mode: "notify", TimeZone: "UTC"})
		expect("in three days", 72*time.Hour, 3, 1)
		isOffline.Store(true)
		expect("in three hours offline", 3*time.Hour, 3, 1)
		time.Sleep(outage.Patience)
		synctest.Wait()
		requests.Store(0)
		results, _ := s.observe(t.Context())
		if len(results) != 2 || results[1].Reason != checkFailed.Code {
			t.Errorf("after days without a successful check: got %+v", results)
		}
		setting.Store(nil)
		expect("after turning it off", 72*time.Hour, 0, 0)
	})
}

// offlineBoard is a board whose downloads never succeed. TestInstallsAtNight has a real one, which cannot
// run in virtual time.
type offlineBoard struct {
	Rollouts
	node      rollout.Node
	plan      *rollout.Plan
	downloads chan time.Time
}

func (b *offlineBoard) Status(context.Context) rollout.Node { return b.node }

func (b *offlineBoard) Overview(context.Context) (rollout.Overview, error) {
	return rollout.Overview{Nodes: []rollout.Node{b.node}, Plan: b.plan}, nil
}

func (b *offlineBoard) Download(context.Context, string) error {
	b.downloads <- time.Now()
	return nil
}

func TestChoosesTheNight(t *testing.T) {
	// Virtual time starts at midnight UTC on 1 January, which is 09:00 in Tokyo.
	tokyo := time.FixedZone("", 9*60*60)
	at := func(day, hour int) time.Time { return time.Date(2000, 1, day, hour, 0, 0, 0, tokyo) }
	planned := func(start time.Time) func(context.Context, time.Time, time.Time) (bool, error) {
		return func(_ context.Context, from, to time.Time) (bool, error) {
			return !start.Before(from) && !start.After(to), nil
		}
	}
	const first, second = "2 02:00", "3 02:00"
	for _, tc := range []struct {
		name   string
		change func(*Options, *Setting, *offlineBoard)
		want   []string // the day and the time of each download
	}{
		{"idle", func(*Options, *Setting, *offlineBoard) {}, []string{first, second}},
		{"notify only", func(_ *Options, s *Setting, _ *offlineBoard) { s.Mode = "notify" }, nil},
		{"same version", func(_ *Options, _ *Setting, b *offlineBoard) { b.node.System.Version = "2.0" }, nil},
		{"downgrade", func(_ *Options, _ *Setting, b *offlineBoard) { b.node.System.Version = "2.1" }, nil},
		{"no bundle for the board", func(_ *Options, _ *Setting, b *offlineBoard) { b.node.System.Board = "pi5" }, nil},
		{"rolled back", func(_ *Options, _ *Setting, b *offlineBoard) { b.node.System.RolledBack = "1.5 2.0" }, nil},
		{"on trial", func(_ *Options, _ *Setting, b *offlineBoard) { b.node.System.Trial = true }, nil},
		{"failed to write the slot", func(_ *Options, _ *Setting, b *offlineBoard) {
			b.node.System.Last = &update.Attempt{Version: "2.0", State: update.Failed}
		}, nil},
		{"unconfirmed clock", func(o *Options, _ *Setting, _ *offlineBoard) {
			o.Clock = func() (time.Time, bool) { return time.Now(), false }
		}, nil},
		{"clock jumps a day ahead after a stream until 01:00", func(o *Options, _ *Setting, _ *offlineBoard) {
			o.Streaming = func() bool { return !time.Now().After(at(2, 1)) }
			o.Clock = func() (time.Time, bool) {
				if o.Streaming() {
					return time.Now().AddDate(0, 0, -1), false
				}
				return time.Now(), true
			}
		}, []string{"2 03:00", second}},
		{"clock was a year ahead at the start", func(o *Options, _ *Setting, _ *offlineBoard) {
			o.Clock = func() (time.Time, bool) {
				if time.Now().Before(at(1, 10)) {
					return time.Now().AddDate(1, 0, 0), false
				}
				return time.Now(), true
			}
		}, []string{first, second}},
		{"canceled on a node whose clock was a year ahead", func(_ *Options, _ *Setting, b *offlineBoard) {
			b.plan = &rollout.Plan{State: rollout.Canceled, Started: at(1, 23).AddDate(1, 0, 0)}
		}, []string{first, second}},
		{"older node in the cluster", func(o *Options, _ *Setting, _ *offlineBoard) { o.Upgraded = func() bool { return false } }, nil},
		{"always on the air", func(o *Options, _ *Setting, _ *offlineBoard) { o.Streaming = func() bool { return true } }, nil},
		{"stream until 01:00", func(o *Options, _ *Setting, _ *offlineBoard) {
			o.Streaming = func() bool { return !time.Now().After(at(2, 1)) }
		}, []string{"2 03:00", second}},
		{"start at 04:00", func(o *Options, _ *Setting, _ *offlineBoard) { o.IsPlanned = planned(at(2, 4)) }, []string{second}},
		{"start at 09:00", func(o *Options, _ *Setting, _ *offlineBoard) { o.IsPlanned = planned(at(2, 9)) }, []string{first, second}},
		{"unreadable plans", func(o *Options, _ *Setting, _ *offlineBoard) {
			o.IsPlanned = func(context.Context, time.Time, time.Time) (bool, error) { return false, errors.New("failed") }
		}, nil},
		{"canceled that evening", func(_ *Options, _ *Setting, b *offlineBoard) {
			b.plan = &rollout.Plan{State: rollout.Canceled, Started: at(1, 23)}
		}, []string{second}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				setting := &Setting{Mode: modeInstall, TimeZone: "Asia/Tokyo"}
				board := &offlineBoard{
					node:      rollout.Node{Status: rollout.Ready, System: update.Status{Board: "pi", Version: "1.0"}},
					downloads: make(chan time.Time, 3000),
				}
				o := Options{
					Fetch: func(context.Context) (*Manifest, error) {
						return &Manifest{Version: "2.0", Bundles: map[string]Bundle{"pi": {SHA256: "00"}}}, nil
					},
					Setting:   func(context.Context) (*Setting, error) { return setting, nil },
					Rollouts:  board,
					Clock:     func() (time.Time, bool) { return time.Now(), true },
					Streaming: func() bool { return false },
					IsPlanned: planned(time.Time{}),
					Upgraded:  func() bool { return true },
				}
				tc.change(&o, setting, board)
				ctx, cancel := context.WithTimeout(t.Context(), 48*time.Hour)
				defer cancel()
				New(o).Run(ctx)
				close(board.downloads)
				var got []string
				for moment := range board.downloads {
					got = append(got, moment.In(tokyo).Format("2 15:04"))
				}
				if !slices.Equal(got, tc.want) {
					t.Errorf("downloaded at %q, want %q", got, tc.want)
				}
			})
		})
	}
}

// The page must not promise an automatic update that install refuses.
func TestReportsRollbackOfUpdatedBoard(t *testing.T) {
	other := rollout.Node{Status: rollout.Ready, System: update.Status{Version: "2.0", RolledBack: "2.0"}}
	s := New(Options{Version: "1.0", Rollouts: &offlineBoard{node: other}})
	release, err := s.describe(t.Context(), &Manifest{Version: "2.0"})
	if err != nil || release == nil || !release.Failed {
		t.Errorf("got %+v and %v", release, err)
	}
}
