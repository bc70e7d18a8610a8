package replaylanguages

import (
	"flag"
	"log/slog"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/trim"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record the corpus")

func register(reg *state.Registry) {
	catalogtest.Register(reg)
	trim.Register(reg)
	Register(reg)
}

func TestCorpus(t *testing.T) {
	fsmtest.CorpusOf(t, "testdata", *update, register, Register, fsmtest.Script{Name: "languages-1", Run: script})
}

func TestDeletion(t *testing.T) { script(t, fsmtest.New(t, register)) }

func script(t *testing.T, db *fsmtest.State) {
	ctx, s := t.Context(), NewStore(db, db, slog.New(slog.DiscardHandler))
	propose := func(c state.Command) {
		t.Helper()
		_, err := db.Propose(ctx, c)
		assert.NoError(t, err)
	}
	number := func(query string) int64 {
		t.Helper()
		n, err := state.Get(ctx, db, func(q state.Querier) (int64, error) { return state.Value[int64](ctx, q, "number", query) })
		assert.NoError(t, err)
		return n
	}
	french, german := recording.LanguageID("fr"), recording.LanguageID("de")
	propose(catalogtest.User(7, "owner"))
	propose(catalogtest.Video(1, "v", 7))
	propose(catalogtest.SQLCommand{SQL: `INSERT INTO recording VALUES ('s', 1, 7, 0, 0, 5000, 1000, 0, 0, 0, 1, 1)`})

	for range 2 { // a repetition frees nothing more
		propose(deleteLanguage{Video: "v", Session: "s", Code: "fr", Bytes: 100})
	}
	if !s.IsDeleted("s", french) || s.IsDeleted("s", german) || s.IsDeleted("other", french) {
		t.Error("only French should be deleted, and only from its recording")
	}
	if bytes := number(`SELECT bytes FROM recording`); bytes != 900 {
		t.Errorf("the recording has %d bytes, want 900", bytes)
	}

	// A board has queued a deletion, and a cut was moved before it arrived.
	version := number(`SELECT modified FROM trim`)
	propose(deleteLanguage{Video: "v", Session: "replaced", Code: "de", Bytes: 100})
	if !s.IsDeleted("s", german) || !s.IsDeleted("replaced", german) {
		t.Error("German should be deleted from the video's old and new recording")
	}
	if number(`SELECT modified FROM trim`) <= version {
		t.Error("the recording's version has not changed")
	}
}
