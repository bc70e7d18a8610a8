package fsm

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"shoal/cluster/state"
)

// metaTable holds the current checkpoint in one row. The "sum" column is the stateSum, which does
// not cover this table. The "seal" column is the row's own checksum (see checkpoint.checksum). The
// "synced" column is written only to force a sync of the WAL (see Machine.sync).
const metaTable = `CREATE TABLE meta (id INTEGER PRIMARY KEY CHECK (id = 1), applied INTEGER NOT NULL, time INTEGER NOT NULL,
	sum BLOB NOT NULL, seal BLOB NOT NULL, synced INTEGER NOT NULL) STRICT`

// baseTables are the tables of a new database: the machine's own tables and the counter table for
// Tx.NextID.
var baseTables = []string{
	metaTable,
	state.CounterTable,
	// The schema version of each package.
	`CREATE TABLE schema (package TEXT PRIMARY KEY, version INTEGER NOT NULL) STRICT, WITHOUT ROWID`,
	// The names of the derived tables. Those are computed from other tables, so the checksum of the
	// state leaves them out.
	`CREATE TABLE derived (name TEXT PRIMARY KEY) STRICT, WITHOUT ROWID`,
}

// activeTable holds one row with the version of the Raft commands that the cluster uses, and the
// version of the program that last upgraded the state. The first Upgrade command creates the table.
// It cannot be one of baseTables: table definitions are part of the checksum, so a new database would
// no longer have the same checksum as one that an older program created.
const activeTable = `CREATE TABLE IF NOT EXISTS active (one INTEGER PRIMARY KEY CHECK (one = 1), commands INTEGER NOT NULL,
	program TEXT NOT NULL) STRICT`

// layout lists the tables and columns that the checksum covers. It is immutable.
type layout map[string]*table

// table is a table that the checksum covers.
type table struct {
	name    string
	columns []int  // SQLite's column numbers, excluding generated columns
	query   string // selects those columns from all rows
}

// readLayout reads the layout from the database's schema.
func readLayout(ctx context.Context, q state.Querier) (layout, error) {
	// List the columns (c) of all ordinary tables (t), except meta, SQLite's own tables and derived
	// tables. cid is the column's number, and hidden = 0 leaves out generated columns.
	rows, err := q.QueryContext(ctx, `SELECT t.name, c.cid, c.name FROM pragma_table_list AS t, pragma_table_xinfo(t.name) AS c
		WHERE t.schema = 'main' AND t.type = 'table' AND c.hidden = 0 AND t.name <> 'meta' AND t.name NOT LIKE 'sqlite\_%' ESCAPE '\'
		AND t.name NOT IN (SELECT name FROM derived) ORDER BY t.name, c.cid`)
	if err != nil {
		return nil, fmt.Errorf("list tables: %w", err)
	}
	defer rows.Close()
	l := layout{}
	for rows.Next() {
		var name, column string
		var cid int
		if err := rows.Scan(&name, &cid, &column); err != nil {
			return nil, fmt.Errorf("list tables: %w", err)
		}
		if l[name] == nil {
			l[name] = &table{name: name}
		}
		l[name].columns = append(l[name].columns, cid)
		// A unary plus drops the column's declared type, so that the driver does not convert text
		// to a time.
		l[name].query += ", +" + quote(column)
	}
	if err := rows.Err(); err != nil {
		return nil, fmt.Errorf("list tables: %w", err)
	}
	for _, t := range l {
		t.query = "SELECT " + strings.TrimPrefix(t.query, ", ") + " FROM " + quote(t.name)
	}
	return l, nil
}

// quote quotes an SQL identifier.
func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// sumRows computes the checksum of all rows and table definitions.
func (l layout) sumRows(ctx context.Context, q state.Querier) (s stateSum, err error) {
	var h hasher
	for _, t := range l {
		if err := h.addRows(ctx, q, &s, t.name, t.query); err != nil {
			return s, err
		}
	}
	// Add the table definitions. Skip automatic indexes, which have no SQL text, and derived data,
	// which includes virtual tables and their shadow tables.
	err = h.addRows(ctx, q, &s, "sqlite_schema", `SELECT type, name, tbl_name, sql FROM sqlite_schema WHERE sql IS NOT NULL
		AND tbl_name NOT LIKE 'sqlite\_%' ESCAPE '\' AND tbl_name NOT IN (SELECT name FROM derived)
		AND tbl_name NOT IN (SELECT name FROM pragma_table_list WHERE schema = 'main' AND type IN ('virtual', 'shadow'))`)
	return s, err
}

// hasher hashes rows, reusing one buffer.
type hasher struct {
	buffer []byte
}

func (h *hasher) row(table string, values []any) (hash [sha256.Size]byte, err error) {
	if h.buffer, err = appendRow(h.buffer[:0], table, values); err != nil {
		return hash, err
	}
	return sha256.Sum256(h.buffer), nil
}

// addRows adds all rows of a query to s.
func (h *hasher) addRows(ctx context.Context, q state.Querier, s *stateSum, name, query string) error {
	rows, err := q.QueryContext(ctx, query)
	if err != nil {
		return fmt.Errorf("scan table %s: %w", name, err)
	}
	defer rows.Close()
	columns, err := rows.Columns()
	if err != nil {
		return fmt.Errorf("scan table %s: %w", name, err)
	}
	values, dst := make([]any, len(columns)), make([]any, len(columns))
	for i := range values {
		dst[i] = &values[i]
	}
	for rows.Next() {
		if err := rows.Scan(dst...); err != nil {
			return fmt.Errorf("scan table %s: %w", name, err)
		}
		hash, err := h.row(name, values)
		if err != nil {
			return err
		}
		s.add(hash)
	}
	if err := rows.Err(); err != nil {
		return fmt.Errorf("scan table %s: %w", name, err)
	}
	return nil
}
