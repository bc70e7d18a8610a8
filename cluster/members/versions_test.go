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
)

// future is a command that came with the second version of the set.
type future struct{}

func (future) Kind() string                 { return "members.test.future/1" }
func (future) Apply(*state.Tx) (any, error) { return nil, nil }

// ahead is a program that knows more than the state that it finds.
func ahead(r *state.Registry) {
	Register(r)
	r.Program = "v9"
	r.AddSince(2, future{})
	r.AddSchema(state.Schema{Package: "extra", Steps: []string{`CREATE TABLE extra (id INTEGER PRIMARY KEY) STRICT`}})
}

// of is a node whose program knows the commands up to a version, and, of the members' tables and those of the package extra, so
// many versions.
func of(id string, command, tables, extra int) Node {
	n := self(id)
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

// TestRaisedWhenAllCan holds that no member is left behind, and that none comes in that is.
func TestRaisedWhenAllCan(t *testing.T) {
	known := tables()
	s := fsmtest.NewAt(t, ahead, state.Versions{Commands: 1, Schemas: map[string]int{"members": known}})
	m, ctx := New(s, s), t.Context()
	raise := func(by string) error {
		u, behind := s.Machine().Upgrade(by, state.Versions{Commands: 2, Schemas: map[string]int{"members": known, "extra": 1}})
		if !behind {
			t.Fatal("there is nothing to raise")
		}
		_, err := s.Propose(ctx, u)
		return err
	}
	if err := m.Found(ctx, Authority{"c", []byte("cert"), []byte("sealed")}, of("1", 1, known, 0)); err != nil {
		t.Fatal(err)
	}
	must[time.Time](t)(m.CreateToken(ctx, "T", []byte("key"), Media, time.Hour, 5))
	enter := func(n Node) error { return m.Admit(ctx, "T", []byte("key"), []byte(n.ID), n) }
	silent := self("3")
	for _, n := range []Node{of("2", 1, known, 0), silent} {
		if err := enter(n); err != nil {
			t.Fatal(err)
		}
	}
	// Each lacks something else; 1 is known to have what it proposes.
	for _, step := range []Node{of("2", 2, known, 0), of("2", 2, known, 1), of("3", 1, known, 1), of("3", 2, known, 1)} {
		refused(t, raise("1"), ErrBehind)
		if _, err := s.Propose(ctx, future{}); !errors.Is(err, state.ErrNotYet) {
			t.Errorf("the new command: %v", err)
		}
		if err := m.Update(ctx, step); err != nil {
			t.Fatal(err)
		}
	}
	refused(t, raise("2"), ErrBehind) // 1 itself does not say so yet
	if err := raise("1"); err != nil {
		t.Fatal(err)
	}
	if v := s.Machine().Versions(); v.Commands != 2 || !maps.Equal(v.Schemas, map[string]int{"members": known, "extra": 1}) || v.Program != "v9" {
		t.Errorf("in force are %+v", v)
	}
	must[any](t)(s.Propose(ctx, future{}))

	for name, n := range map[string]Node{"commands": of("4", 1, known, 1), "tables": of("4", 2, known, 0), "both": of("4", 1, known-1, 0), "who says nothing": self("4")} {
		err := enter(n)
		refused(t, err, ErrTooOld)
		if err == nil || !strings.Contains(err.Error(), "Install Shoal v9 or later") {
			t.Errorf("%s: it is told %v", name, err)
		}
	}
	if err := enter(of("4", 3, known+1, 2)); err != nil {
		t.Errorf("a newer one: %v", err)
	}
	all := must[[]Node](t)(m.Nodes(ctx))
	if v := all[3].Can(); v.Commands != 3 || v.Schemas["extra"] != 2 || v.Program != "v1" {
		t.Errorf("it can %+v", v)
	}
	// The one that is gone for good keeps nobody back.
	if err := m.Remove(ctx, "4"); err != nil {
		t.Error(err)
	}
}

// upgrades has the state be raised, or not.
func upgrades(t *testing.T, s *fsmtest.State) {
	m, ctx := New(s, s), t.Context()
	if err := m.Found(ctx, Authority{"c", []byte("cert"), []byte("sealed")}, of("1", 1, 1, 0)); err != nil {
		t.Fatal(err)
	}
	must[time.Time](t)(m.CreateToken(ctx, "T", []byte("key"), Media, time.Hour, 5))
	if err := m.Admit(ctx, "T", []byte("key"), []byte("mine"), of("2", 2, 1, 0)); err != nil {
		t.Fatal(err)
	}
	_, err := s.Propose(ctx, fsm.Upgrade{By: "2", Program: "v2", Commands: 2}) // 1 cannot
	refused(t, err, ErrBehind)
	_, err = s.Propose(ctx, fsm.Upgrade{By: "1", Program: "v3", Commands: 1, Schemas: []fsm.Raise{{Package: "later", Version: 1}}})
	refused(t, err, ErrBehind)
	if v := must[any](t)(s.Propose(ctx, fsm.Upgrade{By: "1", Program: "v1", Commands: 1})); v != false {
		t.Errorf("raised: %v", v)
	}
}
