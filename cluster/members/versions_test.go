package members

import (
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm"
	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// future is a command of command set 2.
type future struct{}

func (future) Kind() string                 { return "members.test.future/1" }
func (future) Apply(*state.Tx) (any, error) { return nil, nil }

// registerNewer registers a binary that is newer than the state.
func registerNewer(r *state.Registry) {
	Register(r)
	r.Program = "v9"
	r.AddSince(2, future{})
	r.AddSchema(state.Schema{Package: "extra", Steps: []string{`CREATE TABLE extra (id INTEGER PRIMARY KEY) STRICT`}})
}

// nodeAt returns a node that supports the given versions of the command set, the members schema and
// the extra schema.
func nodeAt(id string, command, tables, extra int) Node {
	n := testNode(id)
	n.Command[1] = command
	n.Schemas = map[string]int{"members": tables}
	if extra > 0 {
		n.Schemas["extra"] = extra
	}
	return n
}

func tables() int {
	r := state.NewRegistry()
	Register(r)
	return r.Versions().Schemas["members"]
}

// TestUpgradeWaitsForAllMembers checks that an upgrade needs every member's support, and that older
// nodes cannot join afterwards.
func TestUpgradeWaitsForAllMembers(t *testing.T) {
	known := tables()
	s := fsmtest.NewAt(t, registerNewer, state.Versions{Commands: 1, Schemas: map[string]int{"members": known}})
	m, ctx := New(s, s), t.Context()
	raise := func(by string) error {
		u, behind := s.Machine().Upgrade(by, state.Versions{Commands: 2, Schemas: map[string]int{"members": known, "extra": 1}})
		if !behind {
			t.Fatal("no upgrade is pending")
		}
		_, err := s.Propose(ctx, u)
		return err
	}
	assert.NoError(t, m.CreateCluster(ctx, Authority{"c", []byte("cert"), []byte("sealed")}, nodeAt("1", 1, known, 0)))
	must[time.Time](t)(m.CreateToken(ctx, "T", []byte("key"), Media, time.Hour, 5))
	admit := func(n Node) error { return m.Admit(ctx, "T", []byte("key"), []byte(n.ID), n) }
	silent := testNode("3")
	for _, n := range []Node{nodeAt("2", 1, known, 0), silent} {
		assert.NoError(t, admit(n))
	}
	// Each node lacks something different. Node 1 implicitly supports what it proposes.
	for _, step := range []Node{nodeAt("2", 2, known, 0), nodeAt("2", 2, known, 1), nodeAt("3", 1, known, 1), nodeAt("3", 2, known, 1)} {
		wantRefusal(t, raise("1"), ErrBehind)
		if _, err := s.Propose(ctx, future{}); !errors.Is(err, state.ErrNotYet) {
			t.Errorf("the new command: %v", err)
		}
		assert.NoError(t, m.Update(ctx, step))
	}
	wantRefusal(t, raise("2"), ErrBehind) // node 1 has not announced its support yet
	assert.NoError(t, raise("1"))
	if v := s.Machine().Versions(); v.Commands != 2 || !maps.Equal(v.Schemas, map[string]int{"members": known, "extra": 1}) || v.Program != "v9" {
		t.Errorf("active versions = %+v", v)
	}
	must[any](t)(s.Propose(ctx, future{}))

	for name, n := range map[string]Node{"commands": nodeAt("4", 1, known, 1), "tables": nodeAt("4", 2, known, 0), "both": nodeAt("4", 1, known-1, 0), "no versions": testNode("4")} {
		err := admit(n)
		wantRefusal(t, err, ErrTooOld)
		if err == nil || !strings.Contains(err.Error(), "Install Shoal v9 or later") {
			t.Errorf("%s: got %v", name, err)
		}
	}
	if err := admit(nodeAt("4", 3, known+1, 2)); err != nil {
		t.Errorf("admit a newer node: %v", err)
	}
	all := must[[]Node](t)(m.Nodes(ctx))
	if v := all[3].SupportedVersions(); v.Commands != 3 || v.Schemas["extra"] != 2 || v.Program != "v1" {
		t.Errorf("supported versions = %+v", v)
	}
	// A removed node does not block an upgrade.
	if err := m.Remove(ctx, "4"); err != nil {
		t.Error(err)
	}
}

// upgradesScript proposes accepted and refused upgrades.
func upgradesScript(t *testing.T, s *fsmtest.State) {
	m, ctx := New(s, s), t.Context()
	assert.NoError(t, m.CreateCluster(ctx, Authority{"c", []byte("cert"), []byte("sealed")}, nodeAt("1", 1, 1, 0)))
	must[time.Time](t)(m.CreateToken(ctx, "T", []byte("key"), Media, time.Hour, 5))
	assert.NoError(t, m.Admit(ctx, "T", []byte("key"), []byte("mine"), nodeAt("2", 2, 1, 0)))
	_, err := s.Propose(ctx, fsm.Upgrade{By: "2", Program: "v2", Commands: 2}) // node 1 does not support it
	wantRefusal(t, err, ErrBehind)
	_, err = s.Propose(ctx, fsm.Upgrade{By: "1", Program: "v3", Commands: 1, Schemas: []fsm.Raise{{Package: "later", Version: 1}}})
	wantRefusal(t, err, ErrBehind)
	if v := must[any](t)(s.Propose(ctx, fsm.Upgrade{By: "1", Program: "v1", Commands: 1})); v != false {
		t.Errorf("raised: %v", v)
	}
}
