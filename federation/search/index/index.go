// Package index stores the videos, channels and playlists of remote instances in a SQLite file
// and searches them. The file is a cache outside the replicated state: it can be deleted and
// crawled again. docs/design/search.md explains the ranking.
package index

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"shoal/federation/search/sepia"
)

// Version identifies the schema and the rules for terms. A file of another version is rebuilt.
const Version = 2

// Readers is the number of searches that run at once.
const Readers = 3

// schema creates the tables. An item (a video, channel or playlist) has a row in each of four
// tables. The document table holds its JSON. The item table holds the few columns that ranking
// reads. The source table holds its crawl state, and is the only table written when a crawl finds
// the item unchanged. The text table holds its search terms.
//
// The popular table repeats the rows of the text table whose viewsBucket is at least popularBucket.
// Its posting lists (the IDs that match each term) are much shorter. The total table counts the
// items per instance and kind.
const schema = `
CREATE TABLE meta (name TEXT PRIMARY KEY, value TEXT NOT NULL);
CREATE TABLE instance (id INTEGER PRIMARY KEY, host TEXT NOT NULL UNIQUE, progress TEXT NOT NULL);
CREATE TABLE document (id INTEGER PRIMARY KEY, json BLOB NOT NULL);
CREATE TABLE item (id INTEGER PRIMARY KEY, document INTEGER, name TEXT, language TEXT,
	views INTEGER, likes INTEGER, duration INTEGER, created INTEGER, original INTEGER);
CREATE TABLE source (instance INTEGER, kind INTEGER, key TEXT, item INTEGER, document INTEGER,
	pass INTEGER, incomplete INTEGER, json_hash INTEGER, terms_hash INTEGER,
	PRIMARY KEY (instance, kind, key)) WITHOUT ROWID;
CREATE INDEX source_incomplete ON source (instance, item) WHERE incomplete;
CREATE TABLE total (instance INTEGER, kind INTEGER, n INTEGER, PRIMARY KEY (instance, kind)) WITHOUT ROWID;
CREATE VIRTUAL TABLE text USING ` + fullText + `;
CREATE VIRTUAL TABLE popular USING ` + fullText + `;
`

// fullText defines an FTS5 table that stores only which rows contain each term.
const fullText = `fts5 (terms, content = '', contentless_delete = 1, detail = none, tokenize = "ascii tokenchars '_'")`

// An item's ID consists of its kind, its age, its instance and a sequence number, from the highest
// bits down. Posting lists are sorted by ID, so a search reads the newest matches first and can
// stop early, and it filters by kind, date and instance without reading rows.
const (
	instanceShift = 14
	ageShift      = 28
	kindShift     = 60
	maxInstanceID = 1<<(ageShift-instanceShift) - 1
	// maxAge is the largest age. An item's age is maxAge minus the Unix time of its publication.
	maxAge = 1<<(kindShift-ageShift) - 1
)

// firstID returns the lowest possible ID of an item that was published in the same second as t.
func firstID(kind sepia.Kind, t time.Time) int64 {
	age := maxAge - min(max(t.Unix(), 0), maxAge)
	return int64(kind)<<kindShift | age<<ageShift
}

// Index is an open index. It is safe for concurrent use.
type Index struct{ writer, reader *sql.DB }

var errVersion = errors.New("unsupported index version")

// Open opens or creates the index in dir. It replaces a file that is damaged or of another version.
func Open(ctx context.Context, dir string) (*Index, error) {
	x, err := open(ctx, dir)
	if errors.Is(err, errVersion) || IsCorrupt(err) {
		if err = os.RemoveAll(dir); err == nil {
			x, err = open(ctx, dir)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("open search index: %w", err)
	}
	return x, nil
}

func open(ctx context.Context, dir string) (*Index, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	pool := func(size int, pragmas ...string) *sql.DB {
		query := url.Values{"_pragma": append(pragmas, "busy_timeout(5000)", "cache_size(-4000)", "temp_store(memory)")}
		dsn := url.URL{Scheme: "file", Path: filepath.Join(dir, "index.db"), RawQuery: query.Encode()}
		db, _ := sql.Open("sqlite", dsn.String()) // fails only for an unknown driver
		db.SetMaxOpenConns(size)
		db.SetMaxIdleConns(size)
		return db
	}
	x := &Index{
		writer: pool(1, "journal_mode(wal)", "synchronous(normal)", "journal_size_limit(16000000)"),
		reader: pool(Readers, "query_only(1)"),
	}
	err = x.write(ctx, func(tx *sql.Tx) error {
		var version int
		err := tx.QueryRowContext(ctx, `PRAGMA user_version`).Scan(&version)
		if err != nil {
			return err
		}
		if version == Version {
			return nil
		}
		if version != 0 { // a new file has version 0
			return errVersion
		}
		_, err = tx.ExecContext(ctx, schema+fmt.Sprintf(`PRAGMA user_version = %d`, Version))
		return err
	})
	if err != nil {
		return nil, errors.Join(err, x.Close())
	}
	return x, nil
}

// Close closes the file.
func (x *Index) Close() error { return errors.Join(x.reader.Close(), x.writer.Close()) }

// IsCorrupt reports whether err means that the file is damaged.
func IsCorrupt(err error) bool {
	e, ok := errors.AsType[*sqlite.Error](err)
	// The low byte is SQLite's primary result code. The higher bits only add detail.
	return ok && (e.Code()&0xff == sqlite3.SQLITE_CORRUPT || e.Code()&0xff == sqlite3.SQLITE_NOTADB)
}

// write runs f in a transaction. Transactions are short, so canceling ctx does not interrupt them.
func (x *Index) write(ctx context.Context, f func(*sql.Tx) error) error {
	tx, err := x.writer.BeginTx(context.WithoutCancel(ctx), nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	if err := f(tx); err != nil {
		return err
	}
	return tx.Commit()
}

type querier interface {
	QueryContext(context.Context, string, ...any) (*sql.Rows, error)
}

// forEachRow calls scan for every row of a query.
func forEachRow(ctx context.Context, q querier, scan func(*sql.Rows) error, query string, args ...any) error {
	rows, err := q.QueryContext(ctx, query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := scan(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}
