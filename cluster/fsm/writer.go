package fsm

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"
)

// Connection settings. Boards have little memory, so caches are small (a negative cache_size is in
// KiB) and nothing is memory-mapped. The WAL is checkpointed at 4,000 pages (16 MB).
var (
	writerPragmas = []string{
		"busy_timeout(5000)", "journal_mode(wal)", "synchronous(normal)", "wal_autocheckpoint(4000)", "foreign_keys(1)",
		"cache_size(-8000)", "mmap_size(0)", "temp_store(memory)",
	}
	readerPragmas = []string{"busy_timeout(5000)", "query_only(1)", "cache_size(-1000)", "mmap_size(0)", "temp_store(memory)"}
	copierPragmas = []string{"busy_timeout(5000)", "cache_size(-1000)", "mmap_size(0)", "temp_store(memory)"}
)

// owned makes SQLite keep the WAL index in process memory instead of in a mapped file (unix-excl in
// sqlite.org/vfs.html). No other process may then open the database, which the data directory's
// lock already ensures.
//
// Even readers write to the WAL index. On a hung disk, a write to a mapped page is not a system
// call, so it would block a Go scheduler processor, and then the whole node at the next garbage
// collection.
const owned = "vfs=unix-excl"

// dsn returns the data source name for a database with the given settings.
func dsn(path string, pragmas []string, more ...string) string {
	q := url.Values{"_pragma": pragmas, "_dqs": {"0"}, "_error_rc": {"1"}}
	for _, m := range more {
		k, v, _ := strings.Cut(m, "=")
		q.Set(k, v)
	}
	return (&url.URL{Scheme: "file", OmitHost: true, Path: path, RawQuery: q.Encode()}).String()
}

// opener is a driver.Connector that avoids registering the driver globally.
type opener struct {
	driver *sqlite.Driver
	dsn    string
}

func (o opener) Connect(context.Context) (driver.Conn, error) { return o.driver.Open(o.dsn) }
func (o opener) Driver() driver.Driver                        { return o.driver }

// pool opens a pool of at most n connections.
func pool(n int, d *sqlite.Driver, dsn string) *sql.DB {
	db := sql.OpenDB(opener{d, dsn})
	db.SetMaxOpenConns(n)
	db.SetMaxIdleConns(n)
	return db
}

// writer is the only connection that modifies the database. It observes every row change to
// maintain the checksum. It is guarded by Machine.work.
type writer struct {
	db   *sql.DB
	conn *sql.Conn

	layout layout
	sum    sum
	rights rights
	err    error // the pre-update hook's first error

	hasher   hasher
	old, new []any
}

// rights determines which statements the authorizer allows.
type rights int

const (
	anything      rights = iota // the machine's own statements
	stepRights                  // migration steps may change rows and definitions
	commandRights               // commands may change rows
)

// openWriter opens the writer, and creates the file with mode 0600 if it is missing.
func openWriter(path string) (*writer, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := f.Close(); err != nil {
		return nil, err
	}
	w := &writer{}
	d := newDriver()
	d.RegisterConnectionHook(func(c sqlite.ExecQuerierContext, _ string) error {
		h, ok := c.(sqlite.HookRegisterer)
		a, ok2 := c.(sqlite.AuthorizerRegisterer)
		if !ok || !ok2 {
			return errors.New("this SQLite build does not support hooks")
		}
		h.RegisterPreUpdateHook(w.changing)
		return a.RegisterAuthorizer(w.authorize)
	})
	w.db = pool(1, d, dsn(path, writerPragmas, owned, "_txlock=immediate", "_defensive=1"))
	// Pin one connection, so that the pool cannot silently replace it with one that the checksum
	// does not track.
	if w.conn, err = w.db.Conn(context.Background()); err != nil {
		_ = w.db.Close()
		return nil, err
	}
	return w, nil
}

// close checkpoints the WAL, if there is disk space, and closes the database.
func (w *writer) close() error { return errors.Join(w.conn.Close(), w.db.Close()) }

// changing is SQLite's pre-update hook.
func (w *writer) changing(d sqlite.SQLitePreUpdateData) {
	t := w.layout[d.TableName]
	if t == nil || d.DatabaseName != "main" || w.err != nil {
		return
	}
	w.err = w.count(t, &d)
}

// count subtracts a row's old value from the checksum and adds its new value.
func (w *writer) count(t *table, d *sqlite.SQLitePreUpdateData) error {
	n := d.Count()
	w.old, w.new = slices.Grow(w.old[:0], n)[:n], slices.Grow(w.new[:0], n)[:n]
	if d.Op != sqlite3.SQLITE_INSERT {
		if err := d.Old(w.old...); err != nil {
			return fmt.Errorf("checksum table %s: %w", t.name, err)
		}
		hash, err := w.hasher.row(t.name, t.pick(w.old))
		if err != nil {
			return err
		}
		w.sum.sub(hash)
	}
	if d.Op != sqlite3.SQLITE_DELETE {
		if err := d.New(w.new...); err != nil {
			return fmt.Errorf("checksum table %s: %w", t.name, err)
		}
		hash, err := w.hasher.row(t.name, t.pick(w.new))
		if err != nil {
			return err
		}
		w.sum.add(hash)
	}
	return nil
}

// pick filters values in place, keeping the columns that the checksum covers.
func (t *table) pick(values []any) []any {
	for i, c := range t.columns {
		if c >= len(values) {
			return values
		}
		values[i] = values[c]
	}
	return values[:len(t.columns)]
}

// unsteady lists the SQL functions whose results depend on more than the state.
var unsteady = []string{
	"random", "randomblob", "changes", "total_changes", "last_insert_rowid", "date", "time", "datetime", "julianday", "unixepoch", "strftime",
	"timediff", "current_date", "current_time", "current_timestamp",
}

// own lists the tables that only the machine may change.
var own = []string{"meta", "schema", "derived", "active"}

// authorize is SQLite's authorizer, which checks statements when they are prepared.
func (w *writer) authorize(action sqlite.AuthorizerActionCode, arg1, arg2, _, _ string) sqlite.AuthorizerReturnCode {
	if w.rights == anything {
		return sqlite.AuthorizerOK
	}
	deny := false
	switch action {
	case sqlite.AuthTransaction, sqlite.AuthSavepoint, sqlite.AuthAttach, sqlite.AuthDetach, sqlite.AuthAnalyze:
		deny = true
	case sqlite.AuthPragma:
		// used by full-text search and ALTER TABLE
		deny = arg1 != "data_version" && arg1 != "quick_check"
	case sqlite.AuthInsert, sqlite.AuthUpdate, sqlite.AuthDelete:
		deny = slices.Contains(own, arg1)
	case sqlite.AuthRead:
		deny = arg1 == "meta" // it depends on the batching
	case sqlite.AuthFunction:
		deny = slices.Contains(unsteady, arg2)
	case sqlite.AuthCreateIndex, sqlite.AuthCreateTable, sqlite.AuthCreateTrigger, sqlite.AuthCreateView, sqlite.AuthCreateVTable, sqlite.AuthDropIndex,
		// part of CREATE INDEX
		sqlite.AuthDropTable, sqlite.AuthDropTrigger, sqlite.AuthDropView, sqlite.AuthDropVTable, sqlite.AuthAlterTable, sqlite.AuthReindex,
		sqlite.AuthCreateTempIndex, sqlite.AuthCreateTempTable, sqlite.AuthCreateTempTrigger, sqlite.AuthCreateTempView,
		sqlite.AuthDropTempIndex, sqlite.AuthDropTempTable, sqlite.AuthDropTempTrigger, sqlite.AuthDropTempView:
		deny = w.rights != stepRights
	}
	if deny {
		return sqlite.AuthorizerDeny
	}
	return sqlite.AuthorizerOK
}
