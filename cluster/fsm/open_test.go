package fsm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"modernc.org/sqlite"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func TestOpen(t *testing.T) {
	// This path needs escaping in a URI.
	k := &testMachine{t: t, path: filepath.Join(t.TempDir(), "a %41?b#c&d=e", "state.db"), next: 1}
	assert.NoError(t, os.Mkdir(filepath.Dir(k.path), 0o700))
	k.open(Options{})
	if k.Applied() != 0 || len(k.Versions().Schemas) != 0 {
		t.Errorf("a new state is at %d, %v", k.Applied(), k.Versions().Schemas)
	}
	k.must(Raise{"zoo", 2})
	k.must(do{What: "new", N: 1, Text: "there"})
	hash := k.hash()
	assert.NoError(t, k.Close())
	k.open(Options{})
	if k.Applied() != 2 || k.Versions().Schemas["zoo"] != 2 || k.hash() != hash {
		t.Errorf("after opening it again: %d, %v", k.Applied(), k.Versions().Schemas)
	}
	files, err := os.ReadDir(filepath.Dir(k.path))
	assert.NoError(t, err)
	for _, f := range files {
		info, err := f.Info()
		if err != nil || !strings.HasPrefix(f.Name(), "state.db") || info.Mode().Perm() != 0o600 {
			t.Errorf("unexpected file %v, %v", info, err)
		}
	}
}

// TestSettings checks the effective SQLite settings.
func TestSettings(t *testing.T) {
	k := newTestMachine(t)
	for pragma, want := range map[string][2]string{ // of the writer, of readers
		"journal_mode": {"wal", "wal"}, "synchronous": {"1", ""}, "cache_size": {"-8000", "-1000"}, "mmap_size": {"0", "0"}, "query_only": {"0", "1"},
		"busy_timeout": {"5000", "5000"}, "temp_store": {"2", "2"}, "foreign_keys": {"1", ""}, "wal_autocheckpoint": {"4000", ""},
	} {
		var got string
		if err := k.w.conn.QueryRowContext(t.Context(), "PRAGMA "+pragma).Scan(&got); err != nil || got != want[0] {
			t.Errorf("the writer's %s is %s, %v; want %s", pragma, got, err, want[0])
		}
		if want[1] != "" {
			if got := queryValue[string](t, k.Machine, "PRAGMA "+pragma); got != want[1] {
				t.Errorf("a reader's %s is %s; want %s", pragma, got, want[1])
			}
		}
	}
}

// TestRefuseToOpen covers incompatible and damaged databases.
func TestRefuseToOpen(t *testing.T) {
	older := func(r *state.Registry) {
		r.Add(do{})
		r.AddSchema(state.Schema{Package: "zoo", Steps: zooSchema.Steps[:1]})
	}
	for name, tc := range map[string]struct {
		spoil    string // a statement
		reg      func(*state.Registry)
		wantErr  error
		wantText string
	}{
		"newer tables":          {"", older, ErrTooNew, "schema zoo has version 2, but this binary supports up to 1"},
		"unknown package":       {"", func(*state.Registry) {}, ErrTooNew, "unknown schema zoo"},
		"newer form":            {"PRAGMA user_version = 9", zoo, ErrTooNew, "format version is 9"},
		"another program":       {"PRAGMA application_id = 1", zoo, ErrDamaged, "not a Shoal database"},
		"no index":              {"DELETE FROM meta", zoo, ErrDamaged, "index"},
		"another index":         {"UPDATE meta SET applied = applied + 1", zoo, ErrDamaged, "index"},
		"another clock":         {"UPDATE meta SET time = time + 1", zoo, ErrDamaged, "index"},
		"no table":              {"DROP TABLE meta", zoo, ErrDamaged, "meta"},
		"another value":         {"UPDATE item SET title = 'changed behind its back'", zoo, ErrDamaged, "data checksum"},
		"a lost row":            {"DELETE FROM item", zoo, ErrDamaged, "data checksum"},
		"another number":        {"UPDATE counter SET last = 1 + last", zoo, ErrDamaged, "data checksum"},
		"another version":       {"UPDATE schema SET version = 1", zoo, ErrDamaged, "data checksum"},
		"another index's":       {"DROP INDEX item_at", zoo, ErrDamaged, "data checksum"},
		"another trigger":       {"DROP TRIGGER item_u", zoo, ErrDamaged, "data checksum"},
		"nothing the sum minds": {"DELETE FROM cached", zoo, nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			k := newTestMachine(t)
			k.must(do{What: "new", N: 1, Text: "there"})
			k.must(do{What: "count", Text: "series"})
			k.must(do{What: "cache", N: 1})
			assert.NoError(t, k.Close())
			if tc.spoil != "" {
				tamper(t, k.path, tc.spoil)
			}
			before := describeFiles(t, k.path)
			reg := state.NewRegistry()
			Register(reg)
			tc.reg(reg)
			m, err := Open(k.path, reg, Options{})
			if tc.wantErr == nil {
				assert.NoError(t, err)
				m.Close()
				return
			}
			if !errors.Is(err, tc.wantErr) || !strings.Contains(err.Error(), tc.wantText) {
				t.Errorf("Open = %v", err)
			}
			if after := describeFiles(t, k.path); before != after {
				t.Errorf("the folder was %s, is %s", before, after)
			}
		})
	}
}

// tamper changes a database without going through the machine.
func tamper(t *testing.T, path, statement string) {
	t.Helper()
	db := openPool(1, connector{&sqlite.Driver{}, dsn(path, nil)})
	defer db.Close()
	_, err := db.Exec(statement)
	assert.NoError(t, err)
}

// describeFiles describes a database's files.
func describeFiles(t *testing.T, path string) (s string) {
	t.Helper()
	files, err := os.ReadDir(filepath.Dir(path))
	assert.NoError(t, err)
	for _, f := range files {
		b, err := os.ReadFile(filepath.Join(filepath.Dir(path), f.Name()))
		assert.NoError(t, err)
		if strings.HasSuffix(f.Name(), "-shm") || len(b) == 0 {
			continue // SQLite recreates this file on open
		}
		s += fmt.Sprintf("%s (%d bytes, %x) ", f.Name(), len(b), checksum(b))
	}
	return s
}

// TestInterruptedCreation opens the leftovers of a start that ended before the first commit.
func TestInterruptedCreation(t *testing.T) {
	for name, remains := range map[string]func(path string) error{
		"no file":    func(string) error { return nil },
		"empty file": func(path string) error { return os.WriteFile(path, nil, 0o600) },
		"empty database": func(path string) error {
			w, err := openWriter(path)
			if err != nil {
				return err
			}
			return w.close()
		},
		"copies": func(path string) error {
			return errors.Join(os.WriteFile(path+incomingSuffix, []byte("half"), 0o600), os.WriteFile(path+outgoingSuffix+"17", []byte("half"), 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "state.db")
			assert.NoError(t, remains(path))
			m := openAt(t, path)
			if r := m.Apply(entryOf(t, m.reg, 1, Raise{"zoo", 2}, epoch)).(Result); r.Err != nil {
				t.Error(r.Err)
			}
			hashOf(t, m)
			assert.NoError(t, m.Close())
			if s := describeFiles(t, path); strings.Contains(s, incomingSuffix) || strings.Contains(s, outgoingSuffix) {
				t.Errorf("leftover files: %s", s)
			}
		})
	}
}

func TestOpenInvalidPaths(t *testing.T) {
	folder := t.TempDir()
	if _, err := Open(filepath.Join(folder, "not there", "state.db"), zooRegistry(), Options{}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("missing folder: %v", err)
	}
	path := filepath.Join(folder, "state.db")
	assert.NoError(t, os.WriteFile(path+"-wal", []byte("of a file that is gone"), 0o600))
	if _, err := Open(path, zooRegistry(), Options{}); !errors.Is(err, ErrDamaged) {
		t.Errorf("only the WAL: %v", err)
	}
	assert.NoError(t, os.WriteFile(path, []byte("something else altogether"), 0o600))
	if _, err := Open(path, zooRegistry(), Options{}); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), path) {
		t.Errorf("another file: %v", err)
	}
}

// TestRead checks that a reader sees one snapshot while writes continue.
func TestRead(t *testing.T) {
	k := newTestMachine(t)
	k.must(do{What: "count", Text: "series"})
	ctx := context.Background()
	last := func(q state.Querier) (n int) {
		if err := q.QueryRowContext(ctx, `SELECT last FROM counter`).Scan(&n); err != nil {
			t.Error(err)
		}
		return n
	}
	err := k.Read(ctx, func(q state.Querier) error {
		index := k.Index()
		if last(q) != 1 {
			t.Error("the row is missing")
		}
		k.must(do{What: "count", Text: "series"})
		if last(q) != 1 {
			t.Error("the reader's snapshot changed")
		}
		if k.Index() != index+1 {
			t.Error("the index did not advance")
		}
		if _, err := q.QueryContext(ctx, `DELETE FROM counter RETURNING last`); err == nil {
			t.Error("a reader was able to write")
		}
		return nil
	})
	assert.NoError(t, err)
	errReader := errors.New("mine")
	if err := k.Read(ctx, func(q state.Querier) error {
		if last(q) != 2 {
			t.Error("a later read is stale")
		}
		return errReader
	}); err != errReader {
		t.Errorf("the reader's own error became %v", err)
	}
	ended, end := context.WithCancel(ctx)
	end()
	if err := k.Read(ended, func(state.Querier) error { t.Error("the callback ran with a cancelled context"); return nil }); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled context: %v", err)
	}
}
