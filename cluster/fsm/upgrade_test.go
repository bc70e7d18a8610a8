package fsm

import (
	"bytes"
	"errors"
	"io"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// grow is a command that version 2 adds.
type grow struct{ N int64 }

func (grow) Kind() string { return "zoo.grow/1" }

func (c grow) Apply(tx *state.Tx) (any, error) {
	return tx.Exec(`UPDATE item SET title = title || ?2 WHERE id = ?1`, c.N, tx.Versions().Commands)
}

// program returns the registry of version 1 or 2.
func program(version int) *state.Registry {
	r := state.NewRegistry()
	r.Program = map[int]string{1: "v1.0", 2: "v2.0"}[version]
	Register(r)
	r.Add(do{})
	s := zooSchema
	s.Steps = s.Steps[:version]
	r.AddSchema(s)
	if version == 2 {
		r.AddSince(2, grow{})
	}
	// The proposer "hasty" has not checked that all nodes support the upgrade.
	r.AddGuard(func(tx *state.Tx, to state.Versions, by string) error {
		if by == "hasty" && to.Commands > tx.Versions().Commands {
			return &state.Refusal{Code: "behind", Text: "Not yet."}
		}
		return nil
	})
	return r
}

// run opens a machine at a version, until end is called or the test ends.
func run(t *testing.T, path string, version int) (m *Machine, end func()) {
	t.Helper()
	m, err := Open(path, program(version), Options{})
	assert.NoError(t, err)
	t.Cleanup(func() { m.Close() })
	return m, func() {
		t.Helper()
		assert.NoError(t, m.Close())
	}
}

// script returns log entries as version 2 writes them.
func script(t *testing.T, commands ...state.Command) (logs []*raft.Log) {
	t.Helper()
	for i, c := range commands {
		logs = append(logs, entryOf(t, program(2), uint64(i+1), c, epoch.Add(time.Duration(i)*time.Second)))
	}
	return logs
}

// The upgrades to the two versions.
var (
	first  = Upgrade{Program: "v1.0", Commands: 1, Schemas: []Raise{{"zoo", 1}}}
	second = Upgrade{By: "b", Program: "v2.0", Commands: 2, Schemas: []Raise{{"zoo", 2}}}
)

func TestUpgrade(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state.db")
	m, end := run(t, path, 1)
	if v := m.Versions(); v.Commands != 1 || len(v.Schemas) != 0 {
		t.Errorf("a new state has %+v", v)
	}
	if u, behind := m.Upgrade("a", program(2).Versions()); !behind || !reflect.DeepEqual(u, Upgrade{By: "a", Program: "v1.0", Commands: 1, Schemas: []Raise{{"zoo", 1}}}) {
		t.Errorf("initial upgrade = %+v", u)
	}
	for i, r := range m.ApplyBatch(script(t, first, do{What: "new", N: 1, Text: "early"}, first)) {
		if r := r.(Result); r.Err != nil || i != 1 && r.Value != (i == 0) {
			t.Errorf("entry %d: %+v", i+1, r)
		}
	}
	if _, behind := m.Upgrade("a", program(2).Versions()); behind {
		t.Error("proposed an upgrade beyond the binary's version")
	}
	hashOf(t, m)
	end()

	m, end = run(t, path, 2)
	if v := m.Versions(); v.Commands != 1 || v.Schemas["zoo"] != 1 || v.Program != "v1.0" {
		t.Errorf("after the start of the new program: %+v", v)
	}
	if _, behind := m.Upgrade("b", program(1).Versions()); behind {
		t.Error("proposed an upgrade beyond the other nodes' version")
	}
	u, behind := m.Upgrade("b", program(2).Versions())
	if !behind || !reflect.DeepEqual(u, second) {
		t.Errorf("upgrade = %+v", u)
	}
	at := uint64(4)
	apply := func(c state.Command) Result {
		t.Helper()
		r := m.Apply(entryOf(t, program(2), at, c, epoch)).(Result)
		at++
		hashOf(t, m)
		return r
	}
	hasty := second
	hasty.By = "hasty"
	before := m.current.Load().rowSum
	if r := apply(hasty); !errors.Is(r.Err, &state.Refusal{Code: "behind"}) || m.Versions().Commands != 1 || m.current.Load().rowSum != before {
		t.Errorf("upgrade refused by a guard: %+v, %+v", r, m.Versions())
	}
	if r := apply(second); r.Value != true || r.Err != nil {
		t.Errorf("%+v", r)
	}
	if r := apply(grow{1}); r.Value != int64(1) || r.Err != nil {
		t.Errorf("the new command gave %+v", r)
	}
	if got := queryValue[string](t, m, `SELECT title FROM item`); got != "early2" { // commands see the active version
		t.Errorf("title = %q", got)
	}
	for _, c := range []Upgrade{second, first, {Commands: 0}} { // downgrades are ignored
		if r := apply(c); r.Value != false || r.Err != nil || m.Versions().Commands != 2 || m.Versions().Program != "v2.0" {
			t.Errorf("%+v gave %+v and %+v", c, r, m.Versions())
		}
	}
	for _, q := range []string{`UPDATE active SET commands = 1`, `DELETE FROM active`} {
		logs := []*raft.Log{entryOf(t, program(2), at, do{What: "sql", Text: q}, epoch)}
		other, end := run(t, filepath.Join(t.TempDir(), "other.db"), 2)
		other.ApplyBatch(script(t, second))
		if other.ApplyBatch(logs); other.Err() == nil {
			t.Errorf("a command was allowed to run %s", q)
		}
		end()
	}
	end()

	was := describeFiles(t, path)
	_, err := Open(path, program(1), Options{})
	if !errors.Is(err, ErrTooNew) || !strings.Contains(err.Error(), "Install Shoal v2.0 or later") {
		t.Errorf("Open with the old binary: %v", err)
	}
	if now := describeFiles(t, path); now != was {
		t.Errorf("the old binary changed the files to %s from %s", now, was)
	}
}

// TestEntryTooNew checks that an old binary stops before an unknown entry, and that the new one
// continues from there.
func TestEntryTooNew(t *testing.T) {
	item := do{What: "new", N: 1, Text: "early"}
	for name, c := range map[string]struct {
		entry    state.Command
		wantText string
	}{
		"the upgrade":   {second, "Install Shoal v2.0 or later"},
		"commands only": {Upgrade{Program: "v2.0", Commands: 2}, "Install Shoal v2.0 or later"},
		"schemas only":  {Upgrade{Commands: 1, Schemas: []Raise{{"zoo", 2}}}, "that the other nodes run"},
		"a command":     {grow{1}, "that the other nodes run"},
	} {
		t.Run(name, func(t *testing.T) {
			logs := script(t, first, item, c.entry, do{What: "new", N: 2, Text: "late"})
			path := filepath.Join(t.TempDir(), "state.db")
			m, end := run(t, path, 1)
			results := m.ApplyBatch(logs)
			if r := results[1].(Result); r.Err != nil || m.Applied() != 2 {
				t.Errorf("applied up to %d; the previous entry gave %+v", m.Applied(), r)
			}
			for _, r := range results[2:] {
				if err := r.(Result).Err; !errors.Is(err, state.ErrUnknownOutcome) {
					t.Errorf("an entry that is still in the log gave %v", err)
				}
			}
			if err := m.Err(); !errors.Is(err, state.ErrUnknownKind) || !strings.Contains(err.Error(), c.wantText) {
				t.Errorf("Err() = %v", err)
			}
			end()
			// The old binary stops at every start, and the new one resumes at the same entry.
			m, end = run(t, path, 1)
			if m.ApplyBatch(logs); m.Err() == nil || m.Applied() != 2 {
				t.Errorf("the second time: %v at %d", m.Err(), m.Applied())
			}
			end()
			m, _ = run(t, path, 2)
			fresh, _ := run(t, filepath.Join(t.TempDir(), "fresh.db"), 2)
			m.ApplyBatch(logs)
			fresh.ApplyBatch(logs)
			assert.NoError(t, errors.Join(m.Err(), fresh.Err()))
			if hashOf(t, m) != hashOf(t, fresh) {
				t.Error("the states differ")
			}
		})
	}
}

// TestRefusedUpgrade checks that an old binary does not stop at an upgrade that a guard refuses.
func TestRefusedUpgrade(t *testing.T) {
	hasty := second
	hasty.By = "hasty"
	logs := script(t, first, hasty, do{What: "new", N: 1, Text: "there"})
	old, _ := run(t, filepath.Join(t.TempDir(), "old.db"), 1)
	newer, _ := run(t, filepath.Join(t.TempDir(), "young.db"), 2)
	for _, m := range []*Machine{old, newer} {
		results := m.ApplyBatch(logs)
		if err := results[1].(Result).Err; !errors.Is(err, &state.Refusal{Code: "behind"}) || m.Err() != nil || m.Applied() != 3 {
			t.Errorf("%v, %v at %d", err, m.Err(), m.Applied())
		}
	}
	if hashOf(t, old) != hashOf(t, newer) {
		t.Error("the states differ")
	}
}

// TestCopyOfANewerState checks that an old binary refuses a newer snapshot, stops, and keeps its
// state.
func TestCopyOfANewerState(t *testing.T) {
	newer, _ := run(t, filepath.Join(t.TempDir(), "young.db"), 2)
	newer.ApplyBatch(script(t, first, second, do{What: "new", N: 1, Text: "there"}))
	var stream bytes.Buffer
	_, err := newer.WriteCopy(&stream)
	assert.NoError(t, err)
	path := filepath.Join(t.TempDir(), "old.db")
	old, end := run(t, path, 1)
	old.ApplyBatch(script(t, first))
	err = old.Restore(io.NopCloser(&stream))
	if !errors.Is(err, ErrTooNew) || !strings.Contains(err.Error(), "Install Shoal v2.0") || strings.Contains(err.Error(), incomingSuffix) {
		t.Errorf("Restore = %v, want ErrTooNew", err)
	}
	if !errors.Is(old.Err(), ErrTooNew) {
		t.Errorf("Err() = %v, want ErrTooNew", old.Err())
	}
	end()
	if old, _ = run(t, path, 1); old.Applied() != 1 {
		t.Errorf("index = %d", old.Applied())
	}
}
