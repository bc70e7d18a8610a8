package state

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// Command is a change to the replicated state. It must be a struct with only exported fields,
// because it is encoded as JSON.
type Command interface {
	// Kind returns the command's permanent name, "<package>.<noun>.<verb>/<version>", such as
	// "catalog.video.create/1".
	Kind() string
	// Apply makes the change and returns the result for the proposer. It must follow the rules in
	// the package comment.
	Apply(*Tx) (any, error)
}

// Container is a command that holds other commands, as encoded by Registry.Encode.
type Container interface {
	Command
	// Unpack decodes those commands. Registry.Decode calls it.
	Unpack(*Registry) error
}

// Refusal means that a command's precondition failed, for example because its target is gone, a
// name is taken or a limit is reached. It is a normal result, not a fault.
type Refusal struct {
	Code string // for programs, such as "name_taken"
	Text string // for users; safe to show, and says what to do
}

// Error returns r.Text.
func (r *Refusal) Error() string { return r.Text }

// Is reports whether target is a Refusal with the same code.
func (r *Refusal) Is(target error) bool {
	t, ok := target.(*Refusal)
	return ok && t.Code == r.Code
}

// IsRefusal reports whether err is or wraps a *Refusal.
func IsRefusal(err error) bool {
	_, ok := errors.AsType[*Refusal](err)
	return ok
}

// Tx is the transaction in which one command is applied.
type Tx struct {
	tx       *sql.Tx
	index    uint64
	now      time.Time
	versions Versions
}

// NewTx returns the Tx for one command. Only the state machine calls it. The arguments are the SQL
// transaction, the command's log index, the cluster's time and the active versions.
func NewTx(tx *sql.Tx, index uint64, now time.Time, v Versions) *Tx { return &Tx{tx, index, now, v} }

// Index returns the command's log index, which increases with every command.
func (t *Tx) Index() uint64 { return t.index }

// Now returns the cluster's time, in UTC and whole milliseconds. It is the proposer's clock, but at
// least a millisecond after the previous command.
func (t *Tx) Now() time.Time { return t.now }

// SetNow sets the cluster's time, provided that the command succeeds. This is the only way to move
// that time backward.
func (t *Tx) SetNow(now time.Time) { t.now = now }

// Versions returns the active versions. The caller must not modify the result.
func (t *Tx) Versions() Versions { return t.versions }

// Exec runs a statement and returns the number of rows that it changed.
func (t *Tx) Exec(query string, args ...any) (rows int64, err error) {
	r, err := t.tx.Exec(query, args...)
	if err != nil {
		return 0, fmt.Errorf("update database: %w", err)
	}
	if rows, err = r.RowsAffected(); err != nil {
		return 0, fmt.Errorf("update database: %w", err)
	}
	return rows, nil
}

// Change is like Exec, but returns the given refusal error if the statement changes no row.
func (t *Tx) Change(refusal error, query string, args ...any) error {
	rows, err := t.Exec(query, args...)
	if err == nil && rows == 0 {
		return refusal
	}
	return err
}

// Query runs a SELECT. The caller must close the rows.
func (t *Tx) Query(query string, args ...any) (*sql.Rows, error) { return t.tx.Query(query, args...) }

// QueryRow runs a SELECT that returns at most one row.
func (t *Tx) QueryRow(query string, args ...any) *sql.Row { return t.tx.QueryRow(query, args...) }

// QueryContext implements Querier, so that commands can share queries with readers. It ignores the
// context, because a command always runs to completion.
func (t *Tx) QueryContext(_ context.Context, query string, args ...any) (*sql.Rows, error) {
	return t.tx.Query(query, args...)
}

// QueryRowContext implements Querier. It ignores the context.
func (t *Tx) QueryRowContext(_ context.Context, query string, args ...any) *sql.Row {
	return t.tx.QueryRow(query, args...)
}

// NextID returns the next number in a series, starting at 1. Numbers are never reused, even after a
// deletion.
func (t *Tx) NextID(series string) (int64, error) {
	var id int64
	err := t.tx.QueryRow(`INSERT INTO counter (series, last) VALUES (?, 1)
		ON CONFLICT (series) DO UPDATE SET last = last + 1 RETURNING last`, series).Scan(&id)
	if err != nil {
		return 0, fmt.Errorf("increment counter %s: %w", series, err)
	}
	return id, nil
}

// CounterTable creates the table that NextID uses. It must exist before a Tx is used.
const CounterTable = `CREATE TABLE counter (series TEXT PRIMARY KEY, last INTEGER NOT NULL) STRICT, WITHOUT ROWID`
