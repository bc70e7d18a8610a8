package fsmtest

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/hashicorp/raft"

	"shoal/cluster/fsm"
	"shoal/cluster/state"
)

// baseDB is a database that contains only the schemas. Creating the tables of dozens of packages
// takes longer than most tests, so each test starts from a copy. The zero value has no database.
type baseDB struct {
	database []byte
	entries  [][]byte // the log that produced the database
	results  []fsm.Result
}

// bases caches base databases, keyed by their schemas and versions.
var bases struct {
	sync.Mutex
	cache map[string]*baseDB
}

// migratedBase returns a base database with the schemas migrated to v.
func migratedBase(t testing.TB, reg *state.Registry, v state.Versions) *baseDB {
	t.Helper()
	key := fmt.Sprintf("%q %v", reg.Schemas(), v)
	bases.Lock()
	defer bases.Unlock()
	if b := bases.cache[key]; b != nil {
		return b
	}
	path := filepath.Join(t.TempDir(), "base.db")
	m, err := fsm.Open(path, reg, fsm.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	b := &baseDB{}
	if u, needed := m.Upgrade("", v); needed {
		entry, err := reg.Encode(u, Epoch)
		if err != nil {
			t.Fatal(err)
		}
		r := m.Apply(&raft.Log{Index: 1, Type: raft.LogCommand, Data: entry}).(fsm.Result)
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		b.entries, b.results = [][]byte{entry}, []fsm.Result{r}
	}
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	if b.database, err = os.ReadFile(path); err != nil {
		t.Fatal(err)
	}
	// Verify the database here, so that no test needs to verify its copy.
	if m, err = fsm.Open(path, reg, fsm.Options{}); err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	if bases.cache == nil {
		bases.cache = map[string]*baseDB{}
	}
	bases.cache[key] = b
	return b
}

// open opens a copy of the base in a temporary directory.
func (b *baseDB) open(t testing.TB, reg *state.Registry) *fsm.Machine {
	t.Helper()
	path := filepath.Join(t.TempDir(), "state.db")
	if b.database != nil {
		if err := os.WriteFile(path, b.database, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	m, err := fsm.Open(path, reg, fsm.Options{SkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	return m
}
