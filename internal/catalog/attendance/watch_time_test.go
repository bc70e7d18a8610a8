package attendance

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

func TestWatchTime(t *testing.T) { watchTimeScript(t, fsmtest.New(t, register)) }

// watchTimeScript counts an unrecorded talk on the leader, and the next talk on an offline board.
func watchTimeScript(t *testing.T, db *fsmtest.State) {
	ctx := t.Context()
	for _, c := range []state.Command{
		catalogtest.User(1, "alice"),
		catalogtest.Video(1, "live", 1),
		catalogtest.SQLCommand{SQL: `INSERT INTO talk_program VALUES (1, 1, '[]');
			INSERT INTO session VALUES (1, 'a', 1, 1, 2, 0, 0, '', ''), (2, 'b', 1, 2, 0, 1, 0, '', '')`},
	} {
		_, err := db.Propose(ctx, c)
		assert.NoError(t, err)
	}
	var open []catalog.Session
	var viewers int
	var offline bool
	options := Options{
		Proposer:  db,
		Reader:    db,
		Sessions:  func(context.Context) ([]catalog.Session, error) { return open, nil },
		Viewers:   func(string) int { return viewers },
		IsLeader:  func() bool { return !offline },
		IsOffline: func() bool { return offline },
		Log:       slog.Default(),
	}
	r, now := New(options), db.Now().Truncate(time.Minute).Add(20*time.Second)
	run := func(session string, d time.Duration, n int) {
		open, viewers, r.index = []catalog.Session{{UUID: session}}, n, 0
		for range d / sampleInterval {
			now = now.Add(sampleInterval)
			r.sample(ctx, now)
			r.flush(ctx, now)
		}
	}
	check := func(session string, want Total) {
		t.Helper()
		if got, err := r.Total(ctx, session); got != want || err != nil {
			t.Errorf("talk %s: %+v (%v), want %+v", session, got, err, want)
		}
	}
	before := db.Index()
	run("a", 25*time.Minute, 2)
	run("a", 6*time.Second, 100) // a short peak in the minute that both talks share
	check("a", Total{Peak: 100, Watched: time.Hour})
	offline = true
	run("b", 20*time.Minute, 3)
	now = now.Add(time.Hour) // the board learns the time
	run("b", 20*time.Minute, 3)
	run("pause", time.Minute, 0)
	if writes := db.Index() - before; writes != 5 {
		t.Errorf("%d writes, want 3 for the first talk and 2 for the second", writes)
	}

	r = New(options)
	check("a", Total{Peak: 100, Watched: time.Hour})
	check("b", Total{Peak: 3, Watched: 2 * time.Hour})
}

// TestIntervalsAfterClockCorrection has a session from 1000:30 to 1004:20, in minutes since 1970. The
// clock was 900 minutes behind until minute 1003, and nobody watched in the first minute.
func TestIntervalsAfterClockCorrection(t *testing.T) {
	db := fsmtest.New(t, register)
	for _, c := range []state.Command{
		catalogtest.User(1, "alice"),
		catalogtest.Video(1, "live", 1),
		catalogtest.SQLCommand{SQL: `INSERT INTO session VALUES (1, 'a', 1, 1, 2, 0, 0, '', '');
			INSERT INTO attendance VALUES ('a', 1001, 1), ('a', 1002, 2), ('a', 1004, 3);
			INSERT INTO watch_time VALUES ('a', 101, 1, 60), ('a', 102, 2, 120), ('a', 1004, 3, 60)`},
	} {
		_, err := db.Propose(t.Context(), c)
		assert.NoError(t, err)
	}
	at := func(minute, second int64) time.Time { return time.Unix(minute*60+second, 0) }
	got, err := New(Options{Reader: db}).Intervals(t.Context(), "a", at(1000, 30), at(1004, 20))
	assert.NoError(t, err)
	slices.SortFunc(got, func(a, b Interval) int { return a.Start.Compare(b.Start) })
	want := []Interval{
		{Start: at(1001, 0), End: at(1002, 0), Total: Total{Peak: 1, Watched: time.Minute}},
		{Start: at(1002, 0), End: at(1003, 0), Total: Total{Peak: 2, Watched: 2 * time.Minute}},
		{Start: at(1004, 0), End: at(1004, 20), Total: Total{Peak: 3, Watched: time.Minute}},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
