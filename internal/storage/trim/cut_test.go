package trim

import (
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/event/talks"
	"shoal/internal/testkit/assert"
)

func registerWithTalks(reg *state.Registry) {
	catalogtest.Register(reg, catalog.RegisterWithheld, talks.Register)
	Register(reg)
}

func registerWithCuts(reg *state.Registry) {
	registerWithTalks(reg)
	RegisterCuts(reg)
}

func TestMoveCutCommand(t *testing.T) {
	cutScript(t, fsmtest.New(t, registerWithTalks))
	cutScriptV2(t, fsmtest.New(t, registerWithCuts))
}

func TestCorpusOfCuts(t *testing.T) {
	fsmtest.CorpusOf(t, "testdata/cuts", *update, registerWithCuts, RegisterCuts,
		fsmtest.Script{Name: "cut-9", Run: cutScriptV2}, fsmtest.Script{Name: "split-9", Run: splitScriptV2})
}

func cutScript(t *testing.T, db *fsmtest.State) {
	changeDuringMove(t, db, func(c moveCut) state.Command { return c })
}

func cutScriptV2(t *testing.T, db *fsmtest.State) {
	changeDuringMove(t, db, func(c moveCut) state.Command {
		return moveCutV2{moveCut: c, Replacements: []catalog.Replacement{
			{Session: "s1", Successor: "n1", To: 4},
			{Session: "s1", Successor: "n2", From: 4, To: 5},
			{Session: "s2", Successor: "n2", From: 4, To: catalog.NoEndSegment},
		}}
	})
}

// changeDuringMove changes the replays while their recordings are being copied.
func changeDuringMove(t *testing.T, db *fsmtest.State, command func(moveCut) state.Command) {
	const a, b = "00000000-0000-4000-8000-000000000001", "00000000-0000-4000-8000-000000000002"
	apply := func(c state.Command, accepted bool) {
		t.Helper()
		if _, err := db.Propose(t.Context(), c); accepted && err != nil || !accepted && !state.IsRefusal(err) {
			t.Fatalf("got %v, want accepted = %v", err, accepted)
		}
	}
	apply(catalogtest.User(1, "alice"), true)
	apply(catalogtest.Video(1, a, 1), true)
	apply(catalogtest.Video(2, b, 1), true)
	apply(catalogtest.SQLCommand{SQL: `INSERT INTO recording SELECT 's' || id, id, 1, 0, 0, 100, 0, 0, 0, 0, 1, 1 FROM video;
		INSERT INTO session (id, uuid, video_id, start_at, end_at, save_replay, replay_privacy, replay, error) SELECT id, 's' || id, 1, 0, 1, 1, 1, uuid, '' FROM video;
		INSERT INTO talk_session (session, mark, saves, hidden_from, rewind_from) SELECT uuid, 1, 1, NULL, 0 FROM session;
		INSERT INTO talk_mark VALUES (1, 1, 0, 'talk', '', 0)`}, true)
	version, err := state.Get(t.Context(), db, func(q state.Querier) (string, error) { return cutVersion(t.Context(), q, a, b) })
	assert.NoError(t, err)
	cmd := command(moveCut{
		Version: version, From: a, To: b,
		Earlier: movedReplay{Video: a, OldSession: "s1", Trim: setTrim{Session: "n1", Section: "{}", Duration: 80}, Duration: 80},
		Later:   movedReplay{Video: b, OldSession: "s2", Trim: setTrim{Session: "n2", Section: "{}", Duration: 120}, Duration: 120, Captions: map[string][]byte{"en": {1}}},
	})
	apply(catalogtest.SQLCommand{SQL: `UPDATE video SET privacy = 3 WHERE id = 1`}, true)
	apply(cmd, false)
	apply(catalogtest.SQLCommand{SQL: `UPDATE video SET privacy = 5; INSERT INTO video_password (video_id, position, hash) SELECT id, 0, uuid FROM video`}, true)
	apply(cmd, false)
	apply(catalogtest.SQLCommand{SQL: `UPDATE video_password SET hash = 'same'`}, true)
	apply(cmd, true)
	apply(cmd, false)
}
