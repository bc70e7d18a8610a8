package attendance

import (
	"context"
	"flag"
	"log/slog"
	"maps"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/event/talks"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

func register(reg *state.Registry) {
	catalogtest.Register(reg, catalog.RegisterWithheld, talks.Register)
	Register(reg)
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, register, fsmtest.Script{Name: "attendance-1", Run: script}, fsmtest.Script{Name: "attendance-2", Run: watchTimeScript})
}

func TestRecorder(t *testing.T) { script(t, fsmtest.New(t, register)) }

func script(t *testing.T, db *fsmtest.State) {
	ctx := t.Context()
	apply := func(commands ...state.Command) {
		for _, c := range commands {
			_, err := db.Propose(ctx, c)
			assert.NoError(t, err)
		}
	}
	apply(catalogtest.User(1, "alice"), catalogtest.Video(1, "live", 1), catalogtest.Video(2, "replay", 1),
		catalogtest.SQLCommand{SQL: `INSERT INTO session VALUES (1, 's', 1, 1, 0, 1, 0, '', '')`})
	open := []catalog.Session{{UUID: "s", Video: "live"}}
	var viewers, leader int
	var nodes []*Recorder
	for i := range 2 {
		nodes = append(nodes, New(Options{
			Proposer: db, Reader: db, Log: slog.Default(),
			Sessions: func(context.Context) ([]catalog.Session, error) { return open, nil },
			Viewers:  func(string) int { return viewers }, IsLeader: func() bool { return leader == i },
		}))
	}
	now := time.Unix(0, 0).Add(48 * time.Hour)
	first := minuteOf(now)
	run := func(d time.Duration, n int, wantWrites uint64) {
		t.Helper()
		before := db.Index()
		viewers = n
		for end := now.Add(d); now.Before(end); now = now.Add(sampleInterval) {
			for _, r := range nodes {
				r.sample(ctx, now)
				r.flush(ctx, now)
			}
		}
		if got := db.Index() - before; got != wantWrites {
			t.Errorf("%v with %d viewers: %d writes, want %d", d, n, got, wantWrites)
		}
	}
	stored := func(want Counts) {
		t.Helper()
		if got, err := loadCounts(ctx, db, "s", 0); err != nil || !maps.Equal(got, want) {
			t.Errorf("stored %v (%v), want %v", got, err, want)
		}
	}
	run(30*time.Second, 9, 0)
	run(90*time.Second, 4, 0)
	run(58*time.Minute, 0, 1)
	stored(Counts{first: 9, first + 1: 4})
	if n := len(nodes[1].unsaved); n > 0 {
		t.Errorf("the follower still keeps %d batches", n)
	}

	run(time.Minute, 300, 0)
	nodes, leader = nodes[1:], 1 // the leader dies before it saves
	open = nil
	apply(catalogtest.SQLCommand{SQL: `UPDATE session SET end_at = 2, replay = 'replay'; INSERT INTO recording VALUES ('s', 2, 1, 0, 0, 1, 0, 0, 0, 0, 1, 1)`})
	run(time.Minute, 300, 1)
	run(time.Hour, 300, 0)
	apply(catalogtest.SQLCommand{SQL: `DELETE FROM video WHERE uuid = 'live'`})
	stored(Counts{first: 9, first + 1: 4, first + 60: 300})
	apply(catalogtest.SQLCommand{SQL: `DELETE FROM video`})
	stored(Counts{})
}
