package expiry

import (
	"flag"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/sys/clock"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

// register has only the columns that expiry reads, because it may not import the tables' packages.
func register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "stems", Steps: []string{`
CREATE TABLE notice (id INTEGER PRIMARY KEY, at INTEGER NOT NULL) STRICT;
CREATE TABLE moderation_request (id INTEGER PRIMARY KEY, state INTEGER NOT NULL, created INTEGER NOT NULL) STRICT;
CREATE TABLE moderation_log (id INTEGER PRIMARY KEY, at INTEGER NOT NULL) STRICT;`}})
	reg.Add(catalogtest.SQLCommand{})
	Register(reg)
}

// rows are dated 1970 and 2096.
var rows = catalogtest.SQLCommand{SQL: `
INSERT INTO notice VALUES (1, 1000), (2, 4000000000000);
INSERT INTO moderation_request VALUES (1, 3, 1000), (2, 1, 1000);
INSERT INTO moderation_log VALUES (1, 1000);`}

// TestCorpus replays what earlier versions have written. A released script is never changed.
func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, register, fsmtest.Script{Name: "expiry-1", Run: func(t *testing.T, s *fsmtest.State) {
		for _, c := range []state.Command{rows, remove{"notice", 1}, remove{"moderation_request", 2}, remove{"moderation_log", 1}} {
			if _, err := s.Propose(t.Context(), c); err != nil {
				t.Error(err)
			}
		}
	}})
}

func TestExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := fsmtest.New(t, register), t.Context()
		_, err := s.Propose(ctx, rows)
		assert.NoError(t, err)
		ages := clock.OpenAges(filepath.Join(t.TempDir(), "ages"), new(clock.Clock))
		j := &Job{Proposer: s, Reader: s, IsLeader: func() bool { return true }, Ages: ages}
		for _, tt := range []struct {
			after time.Duration
			want  string // notices, requests and log entries
		}{{0, "221"}, {89 * day, "221"}, {2 * day, "011"}, {5 * 365 * day, "010"}} {
			time.Sleep(tt.after)
			assert.NoError(t, j.expire(ctx))
			var got string
			err := s.Read(ctx, func(q state.Querier) error {
				return q.QueryRowContext(ctx, `SELECT (SELECT count(*) FROM notice) || (SELECT count(*) FROM moderation_request)
					|| (SELECT count(*) FROM moderation_log)`).Scan(&got)
			})
			if err != nil || got != tt.want {
				t.Errorf("after another %v: %s rows, %v; want %s", tt.after, got, err, tt.want)
			}
		}
	})
}
