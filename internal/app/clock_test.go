package app_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/assert"
)

const day = 24 * time.Hour

// wrongClock is a wall clock with an offset from the true time.
type wrongClock struct{ offset atomic.Int64 }

func (c *wrongClock) set(offset time.Duration) { c.offset.Store(int64(offset)) }

// now drops the monotonic reading of a wrong time, because Add would step that too.
func (c *wrongClock) now() time.Time {
	if offset := c.offset.Load(); offset != 0 {
		return time.Now().Round(0).Add(time.Duration(offset))
	}
	return time.Now()
}

// TestWrongClock records on a board that boots behind, and then steps its clock in every way.
func TestWrongClock(t *testing.T) {
	t.Parallel()
	for name, offset := range map[string]time.Duration{"40 days behind": -40 * day, "1970": -time.Since(time.Unix(100, 0))} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var clock wrongClock
			s := &station{T: t, cfg: apptest.Config(t, "--lives", "[{name: radio, key: secret, replay: true}]")}
			boot := func(offset time.Duration) {
				clock.set(offset)
				s.node = apptest.StartWithClock(t, s.cfg, clock.now)
				s.RecordingParts = s.node.RecordingParts()
			}
			limitAge := func(age time.Duration) {
				settings, err := s.Catalog.Settings(t.Context())
				assert.NoError(s, err)
				settings.Replays.MaxAge = age
				assert.NoError(s, s.Catalog.UpdateSettings(t.Context(), settings))
			}
			// replay has the limits applied, and returns the replay, or nil if there is none.
			replay := func() *catalog.Video {
				s.node.WakeRetention()
				time.Sleep(20 * time.Millisecond)
				_, all, err := s.Catalog.ReplayUsage(t.Context())
				assert.NoError(s, err)
				if len(all) == 0 {
					return nil
				}
				return &all[0]
			}
			boot(offset)
			s.id = s.cfg.Lives[0].ID()
			limitAge(30 * day)
			began := time.Now().Add(-2 * time.Minute)
			s.connect()
			s.send(10 * time.Second)
			s.session.Close(broadcast.CleanStop)
			s.await("the replay", func() bool { return replay() != nil })
			awaitDate := func(what string, offset time.Duration) {
				t.Helper()
				s.await(what, func() bool {
					v := replay()
					if v == nil {
						t.Fatalf("the replay was deleted before %s", what)
					}
					date := v.Published.Add(-offset)
					return date.After(began) && date.Before(time.Now().Add(time.Minute))
				})
			}

			clock.set(0)
			awaitDate("its true date", 0)
			// If this machine has a time server, the node trusts a plausible clock, and corrects the date later.
			date, _ := time.Parse("2006-01-02 15:04 UTC", strings.TrimPrefix(replay().Name, "radio - "))
			if replay().Name != "radio - #1" && date.Before(began) {
				t.Errorf("the replay is called %q", replay().Name)
			}
			clock.set(400 * day)
			awaitDate("a wrong jump", 400*day)
			clock.set(0)
			awaitDate("the step back", 0)

			s.node.Stop()
			boot(400 * day)
			awaitDate("a restart with a wrong jump", 0)
			limitAge(time.Second)
			s.await("the replay to expire", func() bool { return replay() == nil })
		})
	}
}

// TestClocksDisagree has a node in 1970 join, and then jump ahead of the leader.
func TestClocksDisagree(t *testing.T) {
	t.Parallel()
	client := &http.Client{}
	t.Cleanup(client.CloseIdleConnections)
	a := startRolloutNode(t, client, "a", nil, "--lives", "[{name: radio, key: secret, replay: true}]")
	s := &station{T: t, RecordingParts: a.node.RecordingParts(), id: a.cfg.Lives[0].ID()}
	b := startRolloutNode(t, client, "b", nil)
	b.clock.set(-time.Since(time.Unix(100, 0)))
	b.join(a)
	limitAge := func(age time.Duration) {
		eventually.NoError(b.t, "the settings", func() error {
			settings, err := b.node.RecordingParts().Catalog.Settings(t.Context())
			if err != nil {
				return err
			}
			settings.Replays.MaxAge = age
			return b.node.RecordingParts().Catalog.UpdateSettings(t.Context(), settings)
		})
	}
	replays := func(n *rolloutNode) int {
		n.node.WakeRetention()
		time.Sleep(20 * time.Millisecond)
		all, err := n.node.RecordingParts().Catalog.ReplayDates(t.Context())
		assert.NoError(s, err)
		return len(all)
	}
	limitAge(30 * day)
	s.connect()
	s.send(10 * time.Second)
	s.session.Close(broadcast.CleanStop)
	s.await("the replay", func() bool { return replays(b) == 1 })

	b.clock.set(100 * day)
	limitAge(31 * day) // the whole cluster's time jumps with this change
	for range 5 {
		if replays(a) != 1 || replays(b) != 1 {
			t.Fatal("the replay was deleted")
		}
	}
	limitAge(time.Millisecond)
	s.await("the replay to expire", func() bool { return replays(b) == 0 })
}
