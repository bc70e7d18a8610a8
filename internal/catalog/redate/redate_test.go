package redate

import (
	"context"
	"flag"
	"log/slog"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/attendance"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/stations"
	"shoal/internal/sys/clock"
)

const day = 24 * time.Hour

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

func register(reg *state.Registry) {
	catalogtest.Register(reg, attendance.Register, stations.RegisterListening)
	Register(reg)
}

// TestCorpus replays what earlier versions have written. A released script is never changed.
func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, register, fsmtest.Script{Name: "redate-1", Run: script}, fsmtest.Script{Name: "redate-2", Run: listenersScript})
}

func TestShift(t *testing.T) { script(t, fsmtest.New(t, register)) }

// script has an old broadcast, one that ended under a wrong clock, and one that began before and still runs.
func script(t *testing.T, s *fsmtest.State) {
	const minute = 60_000
	propose := func(commands ...state.Command) {
		t.Helper()
		for _, c := range commands {
			if _, err := s.Propose(t.Context(), c); err != nil {
				t.Fatalf("%s: %v", c.Kind(), err)
			}
		}
	}
	check := func(query, want string) {
		t.Helper()
		var got string
		err := s.Read(t.Context(), func(q state.Querier) error { return q.QueryRowContext(t.Context(), query).Scan(&got) })
		if err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", query, got, err, want)
		}
	}
	propose(catalogtest.User(1, "alice"), catalogtest.Video(1, "old", 1), catalogtest.Video(2, "new", 1), catalogtest.Video(3, "live", 1),
		catalogtest.SQLCommand{SQL: `
UPDATE video SET published = 60000 * CASE id WHEN 1 THEN 2 WHEN 2 THEN 12 ELSE 5 END;
UPDATE video SET name = 'Radio - 1970-01-01 00:10 UTC' WHERE id = 2;
INSERT INTO session VALUES (1, 'a', 3, 60000, 120000, 1, 0, 'old', ''), (2, 'b', 3, 600000, 720000, 1, 0, 'new', ''), (3, 'c', 3, 300000, 0, 1, 0, '', '');
INSERT INTO session_continuation (session, previous, previous_bytes, first, first_start, segment) VALUES ('c', 'a', 0, 'a', 60000, 1);
INSERT INTO attendance VALUES ('a', 1, 1), ('b', 10, 2), ('b', 11, 3), ('b', 12, 4);
INSERT INTO token VALUES (1, 1, 'a', 'b', 120000, 180000, 60000), (2, 1, 'c', 'd', 660000, 720000, 600000);`})

	propose(shift{From: 10 * minute, To: 20 * minute, By: 2 * minute})
	check(`SELECT group_concat((published / 60000) || ' ' || name ORDER BY id) FROM video`, "2 Video,14 Radio - 1970-01-01 00:12 UTC,7 Video")
	check(`SELECT group_concat((start_at / 60000) || '-' || (end_at / 60000) ORDER BY id) FROM session`, "1-2,12-14,7-0")
	check(`SELECT first_start / 60000 FROM session_continuation`, "3")
	check(`SELECT group_concat(minute || '=' || viewers ORDER BY minute) FROM attendance`, "1=1,12=2,13=3,14=4")
	check(`SELECT group_concat(access_expires / 60000 ORDER BY id) FROM token`, "2,13")

	past := fsmtest.Epoch.Add(-time.Hour)
	propose(shift{From: 12 * minute, To: math.MaxInt64, By: -2 * minute, Now: past.UnixMilli()})
	check(`SELECT group_concat((published / 60000) || ' ' || name ORDER BY id) FROM video`, "2 Video,12 Radio - 1970-01-01 00:10 UTC,5 Video")
	if got := s.Machine().Time(); !got.Equal(past) {
		t.Errorf("the cluster's time is %v, want %v", got, past)
	}
}

// node is a cluster as one node sees it. Its offsets are from the true time.
type node struct {
	*Watcher
	t             *testing.T
	system, state time.Duration
	synchronized  bool
	follows       bool
	err           error
	dates         []int64
}

func trueTime() time.Time { return time.Unix(0, time.Now().UnixNano()).Add(30 * 365 * day) }

func (n *node) Now() time.Time                   { return trueTime().Add(max(n.system, n.state)) }
func (n *node) Leads() bool                      { return !n.follows }
func (n *node) Consistent(context.Context) error { return nil }

func (n *node) Propose(_ context.Context, c state.Command) (any, error) {
	if n.err != nil {
		return nil, n.err
	}
	s, ok := c.(shift)
	if !ok {
		return nil, state.ErrNotYet // as in a cluster with an older node
	}
	for i, date := range n.dates {
		if s.From <= date && date <= s.To {
			n.dates[i] += s.By
		}
	}
	if n.state = max(n.system, n.state); s.Now != 0 {
		n.state = time.UnixMilli(s.Now).Sub(trueTime())
	}
	return nil, nil
}

func (n *node) run(d time.Duration) {
	for ; d > 0; d -= 20 * time.Second {
		time.Sleep(20 * time.Second)
		n.check(n.t.Context())
	}
}

func TestWatcher(t *testing.T) {
	const year1970 = -60 * 365 * day
	for name, tt := range map[string]struct {
		system, state time.Duration // at the start
		synchronized  bool
		then          func(n *node) // after two hours, in which something was dated
		// want holds the errors of that date, of one from an earlier process, and of the cluster's time.
		want [3]time.Duration
	}{
		"behind, then corrected": {system: -40 * day, state: -40 * day, then: func(n *node) { n.system = 0 }, want: [3]time.Duration{1: -40 * day}},
		"1970 after a day off":   {system: year1970, state: -day, then: func(n *node) { n.system = 0 }, want: [3]time.Duration{1: -day}},
		"another node is right":  {system: year1970, state: -day, then: func(n *node) { n.state = 0 }, want: [3]time.Duration{1: -day}},
		"corrected while the disk is full": {system: -day, state: -day, want: [3]time.Duration{1: -day}, then: func(n *node) {
			n.system, n.err = 0, state.ErrUnavailable
			n.run(time.Minute)
			n.err = nil
		}},
		"only the leader moves dates": {system: -day, state: -day, want: [3]time.Duration{-day, -day}, then: func(n *node) {
			n.system, n.follows = 0, true
			n.run(time.Minute)
			n.follows = false
		}},
		"a new leader catches up": {system: -day, state: -day, want: [3]time.Duration{-day, -day}, then: func(n *node) {
			n.follows = true
			n.run(time.Minute)
			n.state, n.follows = 0, false
		}},
		"confirmed dates stay": {synchronized: true, then: func(n *node) { n.system = 400 * day }, want: [3]time.Duration{2: 400 * day}},
		"wrong jump, undone": {then: func(n *node) {
			n.system = 400 * day
			n.run(time.Minute)
			n.system = 0
		}},
		"wrong step back":       {then: func(n *node) { n.system = -40 * day }},
		"another node is ahead": {synchronized: true, then: func(n *node) { n.state = 400 * day }},
		"ahead, then corrected": {system: 40 * day, then: func(n *node) { n.system, n.state = 0, 40*day }},
		"was ahead, time server": {state: 40 * day, then: func(n *node) {
			n.synchronized = true
			n.run(clock.ConfirmAfter)
		}},
		"was ahead, set by an admin": {state: 40 * day, then: func(n *node) {
			ctx, cancel := context.WithTimeout(n.t.Context(), time.Second)
			defer cancel()
			n.NotifyClockSet()
			_ = n.Run(ctx)
		}},
		"may be behind": {state: 40 * day, then: func(*node) {}, want: [3]time.Duration{40 * day, 40 * day, 40 * day}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &node{t: t, system: tt.system, state: tt.state, synchronized: tt.synchronized}
				stored, started := trueTime().Add(tt.state), trueTime()
				n.Watcher = New(n, &clock.Clock{
					Wall: func() time.Time { return trueTime().Add(n.system) }, Synchronized: func() *bool { return &n.synchronized },
				}, stored, slog.New(slog.DiscardHandler))
				n.run(time.Minute)
				n.dates = []int64{n.Now().UnixMilli(), stored.UnixMilli()}
				n.run(2 * time.Hour)
				tt.then(n)
				n.run(time.Minute)
				got := [3]time.Duration{
					time.UnixMilli(n.dates[0]).Sub(started.Add(time.Minute)), time.UnixMilli(n.dates[1]).Sub(started), n.Now().Sub(trueTime()),
				}
				if got != tt.want {
					t.Errorf("errors are %v, want %v", got, tt.want)
				}
			})
		})
	}
}
