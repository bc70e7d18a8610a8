package attendance

import (
	"context"
	"log/slog"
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
