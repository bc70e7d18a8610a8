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

	"shoal/cluster/state"
)

// Connection settings. Small computers have little memory, so caches are small (a negative cache_size
// is in KiB) and nothing is memory-mapped. The WAL is checkpointed at 4,000 pages (16 MB).
var (
	writerPragmas = []string{
		"busy_timeout(5000)", "journal_mode(wal)", "synchronous(normal)", "wal_autocheckpoint(4000)", "foreign_keys(1)",
		"cache_size(-8000)", "mmap_size(0)", "temp_store(memory)",
	}
	readerPragmas = []string{"busy_timeout(5000)", "query_only(1)", "cache_size(-1000)", "mmap_size(0)", "temp_store(memory)"}
	copierPragmas = []string{"busy_timeout(5000)", "cache_size(-1000)", "mmap_size(0)", "temp_store(memory)"}
)

// exclusiveVFS makes SQLite keep the WAL index in process memory instead of in a mapped file
// (unix-excl in sqlite.org/vfs.html). No other process may then open the database, which the data
// directory's lock already ensures.
//
// A mapped WAL index is dangerous on a hung disk, and even readers write to the index. A write to a
// mapped page is not a system call, so the Go scheduler cannot detach the blocked thread. The next
// garbage collection would wait for that thread and freeze the whole node.
const exclusiveVFS = "vfs=unix-excl"

// dsn returns the data source name for a database with the given settings.
func dsn(path string, pragmas []string, extra ...string) string {
	// _dqs=0 makes a double-quoted string literal an error, so that a misspelled name is not read as text.
	q := url.Values{"_pragma": pragmas, "_dqs": {"0"}, "_error_rc": {"1"}}
	for _, param := range extra {
		k, v, _ := strings.Cut(param, "=")
		q.Set(k, v)
	}
	return (&url.URL{Scheme: "file", OmitHost: true, Path: path, RawQuery: q.Encode()}).String()
}

// connector is a driver.Connector that avoids registering the driver globally.
type connector struct {
	driver *sqlite.Driver
	dsn    string
}

func (c connector) Connect(context.Context) (driver.Conn, error) { return c.driver.Open(c.dsn) }
func (c connector) Driver() driver.Driver                        { return c.driver }

// openPool opens a pool of at most n connections.
func openPool(n int, c driver.Connector) *sql.DB {
	db := sql.OpenDB(c)
	db.SetMaxOpenConns(n)
	db.SetMaxIdleConns(n)
	return db
}

// fillPool opens n connections and their files in advance. SQLite opens its files for writing even
// for a reader, and that blocks while the disk hangs. If connections were opened on demand, a hung
// disk would therefore block the reads that viewers need.
func fillPool(db *sql.DB, n int) error {
	ctx := context.Background()
	for range n {
		conn, err := db.Conn(ctx)
		if err != nil {
			return err
		}
		defer conn.Close() // only at the end, so that each round opens another
		// Any read makes the connection open its files.
		if _, err := conn.ExecContext(ctx, `PRAGMA schema_version`); err != nil {
			return err
		}
	}
	return nil
}

// writer is the only connection that modifies the database. It observes every row change to
// maintain the checksum. It is guarded by Machine.writeMu.
type writer struct {
	db   *sql.DB
	conn *sql.Conn

	layout      layout   // the tables and columns that the checksum covers
	rowSum      stateSum // the checksum: the sum of all rows' hashes
	permissions permissions
	err         error              // the pre-update hook's first error
	changes     *state.ChangedRows // set while a command is tried

	hasher               hasher
	oldValues, newValues []any // reusable buffers for a row's values before and after a change
}

// permissions determines which statements the authorizer allows.
type permissions int

const (
	allowAll       permissions = iota // the machine's own statements
	allowMigration                    // migration steps may change rows and definitions
	allowCommand                      // commands may change rows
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
		h.RegisterPreUpdateHook(w.onPreUpdate)
		return a.RegisterAuthorizer(w.authorize)
	})
	// _txlock=immediate takes the write lock when a transaction begins. _defensive=1 turns on SQLite's
	// defensive mode, which rejects statements that could corrupt the file.
	w.db = openPool(1, connector{d, dsn(path, writerPragmas, exclusiveVFS, "_txlock=immediate", "_defensive=1")})
	// Pin one connection, so that the pool cannot silently replace it with a connection that the
	// checksum does not track.
	if w.conn, err = w.db.Conn(context.Background()); err != nil {
		_ = w.db.Close()
		return nil, err
	}
	return w, nil
}

// close checkpoints the WAL, if there is disk space, and closes the database.
func (w *writer) close() error { return errors.Join(w.conn.Close(), w.db.Close()) }

// onPreUpdate is SQLite's pre-update hook, which runs before each change to a row. It updates the
// checksum, unless the table is not covered by the checksum or an earlier call has failed. A hook
// cannot return an error, so it leaves the error in w.err.
func (w *writer) onPreUpdate(d sqlite.SQLitePreUpdateData) {
	if w.err != nil {
		return
	}
	t := w.layout[d.TableName]
	if t == nil || d.DatabaseName != "main" {
		return
	}
	if w.changes != nil {
		w.recordChange(&d)
	}
	w.err = w.updateSum(t, &d)
}

// updateSum subtracts a row's old value from the checksum and adds its new value.
func (w *writer) updateSum(t *table, d *sqlite.SQLitePreUpdateData) error {
	n := d.Count()
	w.oldValues, w.newValues = slices.Grow(w.oldValues[:0], n)[:n], slices.Grow(w.newValues[:0], n)[:n]
	if d.Op != sqlite3.SQLITE_INSERT {
		if err := d.Old(w.oldValues...); err != nil {
			return fmt.Errorf("checksum table %s: %w", t.name, err)
		}
		hash, err := w.hasher.row(t.name, t.hashedValues(w.oldValues))
		if err != nil {
			return err
		}
		w.rowSum.sub(hash)
	}
	if d.Op != sqlite3.SQLITE_DELETE {
		if err := d.New(w.newValues...); err != nil {
			return fmt.Errorf("checksum table %s: %w", t.name, err)
		}
		hash, err := w.hasher.row(t.name, t.hashedValues(w.newValues))
		if err != nil {
			return err
		}
		w.rowSum.add(hash)
	}
	return nil
}

// hashedValues filters values in place, keeping the columns that the checksum covers.
func (t *table) hashedValues(values []any) []any {
	for i, column := range t.columns { // column numbers, in ascending order
		if column >= len(values) {
			// A migration has changed the table. It recomputes the layout and the checksum afterwards.
			return values
		}
		values[i] = values[column]
	}
	return values[:len(t.columns)]
}

// nondeterministicFuncs lists the SQL functions whose results depend on more than the state.
var nondeterministicFuncs = []string{
	"random", "randomblob", "changes", "total_changes", "last_insert_rowid", "date",
	"time", "datetime", "julianday", "unixepoch", "strftime",
	"timediff", "current_date", "current_time", "current_timestamp",
}

// internalTables lists the tables that only the machine may change.
var internalTables = []string{"meta", "schema", "derived", "active"}

// authorize is SQLite's authorizer, which checks statements when they are prepared. It keeps commands
// and migrations from controlling transactions, changing the machine's own tables, and doing anything
// whose result could differ between nodes. arg1 is the name of the table or pragma, and arg2 is the
// name of the function.
func (w *writer) authorize(action sqlite.AuthorizerActionCode, arg1, arg2, _, _ string) sqlite.AuthorizerReturnCode {
	if w.permissions == allowAll {
		return sqlite.AuthorizerOK
	}
	deny := false
	switch action {
	case sqlite.AuthTransaction, sqlite.AuthSavepoint, sqlite.AuthAttach, sqlite.AuthDetach, sqlite.AuthAnalyze:
		deny = true
	case sqlite.AuthPragma:
		// Allow only the pragmas that full-text search and ALTER TABLE use internally.
		deny = arg1 != "data_version" && arg1 != "quick_check"
	case sqlite.AuthInsert, sqlite.AuthUpdate, sqlite.AuthDelete:
		deny = slices.Contains(internalTables, arg1)
	case sqlite.AuthRead:
		deny = arg1 == "meta" // its contents depend on how entries were batched
	case sqlite.AuthFunction:
		deny = slices.Contains(nondeterministicFuncs, arg2)
	case sqlite.AuthCreateIndex, sqlite.AuthCreateTable, sqlite.AuthCreateTrigger,
		sqlite.AuthCreateView, sqlite.AuthCreateVTable, sqlite.AuthDropIndex,
		// AuthReindex is part of CREATE INDEX.
		sqlite.AuthDropTable, sqlite.AuthDropTrigger, sqlite.AuthDropView, sqlite.AuthDropVTable, sqlite.AuthAlterTable, sqlite.AuthReindex,
		sqlite.AuthCreateTempIndex, sqlite.AuthCreateTempTable, sqlite.AuthCreateTempTrigger, sqlite.AuthCreateTempView,
		sqlite.AuthDropTempIndex, sqlite.AuthDropTempTable, sqlite.AuthDropTempTrigger, sqlite.AuthDropTempView:
		deny = w.permissions != allowMigration
	}
	if deny {
		return sqlite.AuthorizerDeny
	}
	return sqlite.AuthorizerOK
}
