package streammon

import (
	"flag"
	"log/slog"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

func register(reg *state.Registry) {
	catalogtest.Register(reg)
	Register(reg)
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, register, fsmtest.Script{Name: "status-1", Run: script})
}

func TestProblemLog(t *testing.T) { script(t, fsmtest.New(t, register)) }

// script follows a broadcast that begins without quorum, and whose node loses power.
func script(t *testing.T, db *fsmtest.State) {
	apply := func(commands ...state.Command) {
		for _, c := range commands {
			_, err := db.Propose(t.Context(), c)
			assert.NoError(t, err)
		}
	}
	o := Options{Proposer: db, Reader: db, DataDir: t.TempDir(), Log: slog.Default()}
	log := openProblemLog(o)
	step := func(state broadcast.State, losses int, wantWrites uint64) {
		t.Helper()
		s := broadcast.Status{Live: broadcast.Live{ID: "live"}, State: state, Session: "s"}
		if losses > 0 {
			s.Vitals.History = []vitals.Problem{{Finding: vitals.Finding{Code: vitals.SourceLost}, Count: losses}}
		}
		var open []broadcast.Status
		if state.IsOpen() {
			open = append(open, s)
		}
		before := db.Index()
		log.update(open, func(media.LiveID) (broadcast.Status, bool) { return s, true })
		if log.save(t.Context()); db.Index()-before != wantWrites {
			t.Errorf("%d writes, want %d", db.Index()-before, wantWrites)
		}
	}
	step(broadcast.Running, 1, 0)
	log = openProblemLog(o)
	apply(catalogtest.User(1, "alice"), catalogtest.Video(1, "live", 1), catalogtest.Video(2, "replay", 1),
		catalogtest.SQLCommand{SQL: `INSERT INTO session VALUES (1, 's', 1, 1, 0, 1, 0, '', '')`})
	step(broadcast.Running, 0, 1) // the earlier process's report
	step(broadcast.Running, 0, 0)
	step(broadcast.Running, 1, 1)
	step(broadcast.Running, 2, 0)
	step(broadcast.Ended, 3, 1)
	step(broadcast.Ended, 3, 0)
	if n := len(log.entries) + len(openProblemLog(o).entries); n > 0 {
		t.Errorf("%d saved reports are still kept", n)
	}

	apply(catalogtest.SQLCommand{SQL: `INSERT INTO recording VALUES ('s', 2, 1, 0, 0, 1, 0, 0, 0, 0, 1, 1); DELETE FROM video WHERE uuid = 'live'`})
	reports, err := log.reports(t.Context(), "s")
	if all := mergeReports(reports); err != nil || len(all) != 1 || all[0].Count != 4 || reports[0].Final == reports[1].Final {
		t.Errorf("got %+v, %v; want 4 losses and one final report", reports, err)
	}
	apply(catalogtest.SQLCommand{SQL: `DELETE FROM video`}, putReport{"s", "late", "{}"})
	if reports, err := log.reports(t.Context(), "s"); err != nil || len(reports) > 0 {
		t.Errorf("after the deletion: %+v, %v", reports, err)
	}
}

func TestReception(t *testing.T) {
	now := time.Now()
	r := reception{followedAt: now}
	for i, step := range []struct {
		flow *Flow
		want vitals.Reception
	}{
		{nil, vitals.Idle},
		{nil, vitals.Idle},
		{nil, vitals.Nothing},
		{&Flow{Backlog: time.Second}, vitals.Everything},
		{&Flow{DroppedGroups: 1}, vitals.Gaps},
		{&Flow{DroppedGroups: 2, Withheld: true}, vitals.AudioOnly},
		{&Flow{DroppedGroups: 3, Withheld: true, LowerQuality: true}, vitals.LowerQuality},
		{&Flow{DroppedGroups: 4}, vitals.LowerQuality},
		{&Flow{DroppedGroups: 4}, vitals.Everything},
		{&Flow{Backlog: time.Minute}, vitals.Gaps},
		{&Flow{Backlog: time.Minute, Stalled: true}, vitals.Nothing},
	} {
		now = now.Add(4 * time.Second)
		if got := r.update(step.flow, true, now); got != step.want {
			t.Errorf("step %d: %s, want %s", i, got, step.want)
		}
	}
}

func TestRecommend(t *testing.T) {
	for line, want := range map[int64]int64{200_000: 112_000, 1_900_000: 1_100_000, 5_000_000: 3_000_000, maxTestRate: maxRecommended} {
		if got := recommend(line); got != want {
			t.Errorf("recommend(%d) = %d, want %d", line, got, want)
		}
	}
}
