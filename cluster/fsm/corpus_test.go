package fsm_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm"
	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// TestCorpus replays recordings of the machine's own commands and of every kind of table.
func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata/corpus", *fsm.Record, fsm.Zoo, fsmtest.Script{Name: "machine", Run: func(t *testing.T, s *fsmtest.State) {
		propose := func(c state.Command) {
			t.Helper()
			if _, err := s.Propose(t.Context(), c); err != nil && !errors.As(err, new(*state.Refusal)) {
				t.Fatalf("%+v: %v", c, err)
			}
			s.Advance(250 * time.Millisecond)
		}
		for i := range int64(12) {
			for _, what := range []string{"new", "upsert", "pair", "child", "loose", "count", "refuse", "replace", "cache", "retitle", "renumber"} {
				propose(fsm.Do(what, i, []string{"a", "grüße", "one two"}[i%3]))
			}
			if i%5 == 0 {
				s.SetNow(s.Now().Add(-time.Hour)) // a leader with another clock
			}
		}
		for _, what := range []string{"pairs", "repair", "unpair", "grand", "orphan", "looser", "remove"} {
			propose(fsm.Do(what, 3, "a"))
		}
		propose(fsm.Do("sql", 0, `INSERT INTO later (k, v) SELECT a || b, sum(n) FROM pair GROUP BY 1 ORDER BY 1`))
		check, err := s.Machine().CheckCommand(t.Context())
		assert.NoError(t, err)
		propose(check)
		propose(fsm.Raise{Package: "zoo", Version: 1}) // already at this version
	}}, fsmtest.Script{Name: "versions", Run: func(t *testing.T, s *fsmtest.State) {
		for _, c := range []state.Command{
			fsm.Do("new", 1, "one"), fsm.Upgrade{By: "a", Program: "v9", Commands: 1, Schemas: []fsm.Raise{{Package: "zoo", Version: 1}}}, fsm.Do("count", 1, "two"),
		} {
			_, err := s.Propose(t.Context(), c)
			assert.NoError(t, err)
		}
	}})
	// Only this corpus covers the machine's own commands.
	reg := state.NewRegistry()
	fsm.Register(reg)
	for _, kind := range reg.Kinds() {
		if !recorded(t, kind) {
			t.Errorf("no recording has %s: add a script", kind)
		}
	}
}

// recorded reports whether a command kind is in the corpus.
func recorded(t *testing.T, kind string) bool {
	t.Helper()
	files, err := filepath.Glob("testdata/corpus/*.jsonl")
	assert.NoError(t, err)
	for _, f := range files {
		text, err := os.ReadFile(f)
		assert.NoError(t, err)
		if strings.Contains(string(text), `{"k":"`+kind+`"`) {
			return true
		}
	}
	return false
}
