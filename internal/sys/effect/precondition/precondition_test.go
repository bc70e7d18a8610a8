package precondition

import (
	"context"
	"errors"
	"flag"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/sys/effect"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

// put stores a value, and returns it.
type put struct{ Name, Value string }

func (put) Kind() string { return "test.value.put/1" }

func (c put) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`INSERT OR REPLACE INTO pair VALUES (?, ?)`, c.Name, c.Value)
	return c.Value, err
}

func (c *put) Declare() effect.Declaration {
	if c.Name == "audit" {
		return effect.Online(effect.Log, effect.Never)
	}
	return effect.Online(effect.Site, effect.Never)
}

func register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "test", Steps: []string{`CREATE TABLE pair (name TEXT PRIMARY KEY, value TEXT) STRICT`}})
	reg.Add(put{})
	Register(reg)
}

var errBlocked = errors.New("blocked")

func isNotBlocked(ctx context.Context, q state.Querier) ([]Rows, error) {
	isBlocked, err := state.Value[bool](ctx, q, "role", `SELECT EXISTS (SELECT 1 FROM pair WHERE name = 'role' AND value = 'blocked')`)
	if isBlocked {
		return nil, errBlocked
	}
	return []Rows{{Table: "pair", Columns: []string{"value"}, Where: "name", Value: "role"}, {Table: "future"}}, err
}

// racer proposes commands, and lets others land between the check and the commit.
type racer struct {
	*testing.T
	db      *fsmtest.State
	between []put // one for each attempt
}

func (r *racer) commit(ctx context.Context, c state.Command) (any, error) {
	if len(r.between) > 0 {
		r.other(r.between[0])
		r.between = r.between[1:]
	}
	return r.db.Propose(ctx, c)
}

func (r *racer) other(c put) {
	_, err := r.db.Propose(r.Context(), c)
	assert.NoError(r, err)
}

func (r *racer) expect(ctx context.Context, c put, want error) {
	r.Helper()
	reg := state.NewRegistry()
	register(reg)
	value, err := Proposer{Commit: r.commit, Reader: r.db, Registry: reg}.Propose(ctx, c)
	if !errors.Is(err, want) || err == nil && value != c.Value {
		r.Errorf("%+v returned %v, %v; want error %v", c, value, err, want)
	}
	isStored, err := state.Get(ctx, r.db, func(q state.Querier) (bool, error) {
		return state.Value[bool](ctx, q, "pair", `SELECT EXISTS (SELECT 1 FROM pair WHERE name = ? AND value = ?)`, c.Name, c.Value)
	})
	if err != nil || isStored != (want == nil) {
		r.Errorf("%+v: stored = %t, %v", c, isStored, err)
	}
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, register, fsmtest.Script{Name: "precondition-1", Run: checkRaces})
}

func TestRaces(t *testing.T) { checkRaces(t, fsmtest.New(t, register)) }

func checkRaces(t *testing.T, db *fsmtest.State) {
	r := &racer{T: t, db: db}
	ctx, release := Require(t.Context(), isNotBlocked)

	r.between = []put{{"role", "promoted"}, {"unrelated", "1"}}
	r.expect(ctx, put{"link", "first"}, nil)

	r.between = []put{{"role", "blocked"}}
	r.expect(ctx, put{"link", "second"}, errBlocked)
	r.expect(ctx, put{"audit", "first"}, nil)
	r.expect(Without(ctx), put{"link", "third"}, nil)

	release()
	r.expect(ctx, put{"link", "fourth"}, nil)
}

func TestOwnChangeReleasesCheck(t *testing.T) {
	for name, commandSet := range map[string]int{"upgraded": state.CommandSet060, "during an upgrade": state.CommandSet050} {
		t.Run(name, func(t *testing.T) {
			r := &racer{T: t, db: fsmtest.NewAt(t, register, state.Versions{Commands: commandSet, Schemas: map[string]int{"test": 1}})}
			own, _ := Require(t.Context(), isNotBlocked)
			other, _ := Require(t.Context(), isNotBlocked)
			r.expect(other, put{"link", "first"}, nil)
			r.expect(own, put{"role", "blocked"}, nil)
			r.expect(own, put{"link", "second"}, nil)
			r.expect(other, put{"link", "third"}, errBlocked)
		})
	}
}
