package redate

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/attendance"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/stations"
	"shoal/internal/event/talks"
	"shoal/internal/sys/clock"
	"shoal/internal/testkit/assert"
)

func apply(t *testing.T, db *fsmtest.State, commands ...state.Command) {
	t.Helper()
	for _, c := range commands {
		if _, err := db.Propose(t.Context(), c); err != nil {
			t.Fatalf("%s: %v", c.Kind(), err)
		}
	}
}

func addStation(t *testing.T, db *fsmtest.State) {
	session := catalogtest.SQLCommand{SQL: `INSERT INTO session VALUES (1, 'a', 1, 1, 0, 1, 0, '', '')`}
	apply(t, db, catalogtest.User(1, "alice"), catalogtest.Video(1, "live", 1), session)
}

// listening lists the station's seconds and peak for each hour after start.
func listening(t *testing.T, db *fsmtest.State, start time.Time) string {
	t.Helper()
	hours, err := stations.New(db, db).Listening(t.Context(), 1, start, start.Add(100*day))
	assert.NoError(t, err)
	slices.SortFunc(hours, func(a, b stations.Listened) int { return a.Hour.Compare(b.Hour) })
	var lines []string
	for _, h := range hours {
		line := fmt.Sprintf("%.0fh %ds/%d %s", h.Hour.Sub(start).Hours(), h.Seconds, h.Peak, h.Show)
		if h.Estimated {
			line += "estimated"
		}
		lines = append(lines, strings.TrimSpace(line))
	}
	return strings.Join(lines, ", ")
}

// board is a cluster of one node, whose clock can be corrected.
type board struct {
	*fsmtest.State
	correction atomic.Int64
}

func (b *board) Now() time.Time                 { return trueTime().Add(time.Duration(b.correction.Load())) }
func (*board) Leads() bool                      { return true }
func (*board) Consistent(context.Context) error { return nil }

// A board is switched off at 20 past the hour, and boots with that time. It has three listeners for
// 25 minutes, some of them unsaved, before it learns that it was off for 100.5 hours.
func TestListenersFollowClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := fsmtest.New(t, func(reg *state.Registry) {
			catalogtest.Register(reg, catalog.RegisterWithheld, talks.Register)
			attendance.Register(reg)
			stations.RegisterListening(reg)
			Register(reg)
		})
		b := &board{State: db}
		start := b.Now()
		addStation(t, db)
		apply(t, db, catalogtest.SQLCommand{SQL: fmt.Sprintf(`INSERT INTO watch_time VALUES ('a', %d, 1, 60, 'Jazz')`, start.Unix()/60)})
		time.Sleep(20*time.Minute - time.Second)

		log := slog.New(slog.DiscardHandler)
		watcher := New(b, &clock.Clock{Wall: b.Now, Synchronized: func() *bool { return new(false) }}, start, log)
		var viewers atomic.Int64
		viewers.Store(3)
		recorder := attendance.New(attendance.Options{
			Proposer: db,
			Reader:   db,
			Sessions: func(context.Context) ([]catalog.Session, error) { return []catalog.Session{{UUID: "a"}}, nil },
			Viewers:  func(string) int { return int(viewers.Load()) },
			Show: func(_ context.Context, _ string, at time.Time) (string, bool, error) {
				if at.Sub(start) < time.Hour {
					return "Jazz", true, nil
				}
				return "News", true, nil
			},
			IsLeader: b.Leads,
			Now:      b.Now,
			Log:      log,
		})
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
		defer cancel()
		var running sync.WaitGroup
		running.Go(func() { _ = watcher.Run(ctx) })
		running.Go(func() { _ = recorder.Run(ctx) })
		time.Sleep(25*time.Minute + time.Second/2)
		viewers.Store(0)
		b.correction.Store(int64(100*time.Hour + 30*time.Minute))
		running.Wait()

		const want = "0h 60s/1 Jazz, 100h 1800s/3 Jazz, 101h 2700s/3 Jazz"
		if got := listening(t, db, start); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestShiftListeners(t *testing.T) { listenersScript(t, fsmtest.New(t, register)) }

// listenersScript has an estimated hour, two hours whose minutes have expired, and two minutes.
func listenersScript(t *testing.T, db *fsmtest.State) {
	const minute, hour = 60_000, 3_600_000
	addStation(t, db)
	apply(t, db, catalogtest.SQLCommand{SQL: `
		INSERT INTO listened VALUES (1, 1, '', 0, 100, 1), (1, 3, '', 0, 300, 3);
		INSERT INTO watch_time VALUES ('a', 240, 4, 40, ''), ('a', 290, 5, 50, '');
		INSERT INTO listening VALUES (1, 1, 9, 1), (1, 2, 2, 2), (1, 3, 9, 3), (1, 4, 9, 5)`})
	const unmoved = "1h 100s/1, 2h 120s/2 estimated, 3h 300s/3, 4h 90s/5"
	for _, step := range []struct {
		command state.Command
		want    string
	}{
		{shift{From: 2 * hour, To: 5 * hour, By: hour}, unmoved},
		{shiftV2{From: math.MaxInt64, To: 5 * hour, By: hour}, unmoved}, // all dates were confirmed
		{shiftV2{From: 90 * minute, To: 5 * hour, By: 40 * minute}, "1h 100s/1, 3h 120s/2 estimated, 4h 340s/4, 5h 50s/5"},
		{shiftV2{From: 5 * hour, To: math.MaxInt64, By: -50 * minute}, "1h 100s/1, 3h 120s/2 estimated, 4h 390s/5"},
		{shiftV2{From: 4 * hour, To: math.MaxInt64, By: -3 * hour}, "1h 490s/5, 3h 120s/2 estimated"},
	} {
		apply(t, db, step.command)
		if got := listening(t, db, time.Unix(0, 0)); got != step.want {
			t.Errorf("after %#v: got %s, want %s", step.command, got, step.want)
		}
	}
}
