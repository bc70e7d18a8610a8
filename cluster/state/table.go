package state

import (
	"context"
	"fmt"
)

// tableCache is a Querier that can answer HasTable without a query.
type tableCache interface {
	HasTable(ctx context.Context, name string) (bool, error)
}

// HasTable reports whether a table exists. During a rolling upgrade, a new table appears only once
// all nodes support it.
func HasTable(ctx context.Context, q Querier, name string) (exists bool, err error) {
	if cache, ok := q.(tableCache); ok {
		return cache.HasTable(ctx, name)
	}
	const query = `SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?)`
	if err := q.QueryRowContext(ctx, query, name).Scan(&exists); err != nil {
		return false, fmt.Errorf("look up table %s: %w", name, err)
	}
	return exists, nil
}

// RequireTable returns ErrNotYet if a table does not exist yet.
func (t *Tx) RequireTable(name string) error {
	ok, err := HasTable(context.Background(), t, name)
	if err != nil {
		return err
	}
	if ok {
		return nil
	}
	return ErrNotYet
}

// TableReader returns a Reader for a table that may not exist yet. While the table is missing, Read
// returns nil without calling its function.
func TableReader(r Reader, table string) Reader { return tableReader{r, table} }

type tableReader struct {
	Reader
	table string
}

func (r tableReader) Read(ctx context.Context, f func(Querier) error) error {
	return r.Reader.Read(ctx, func(q Querier) error {
		ok, err := HasTable(ctx, q, r.table)
		if err != nil {
			return err
		}
		if !ok {
			return nil
		}
		return f(q)
	})
}

func (r tableReader) NotifyChanges(ctx context.Context, c chan<- struct{}) bool {
	return NotifyChanges(ctx, r.Reader, c)
}

// RequireTable is like Tx.RequireTable, for use outside a command.
func RequireTable(ctx context.Context, r Reader, table string) error {
	// Read nothing. Find returns ErrNotYet if the TableReader skips the function, as it does while the
	// table is missing.
	_, err := Find(ctx, TableReader(r, table), ErrNotYet, func(Querier) (any, error) { return nil, nil })
	return err
}

// TableProposer returns a Proposer that returns ErrNotYet until r has the table. It is for commands
// that do not call Tx.RequireTable.
func TableProposer(p Proposer, r Reader, table string) Proposer {
	return tableProposer{next: p, reader: r, table: table}
}

type tableProposer struct {
	next   Proposer
	reader Reader
	table  string
}

func (p tableProposer) Propose(ctx context.Context, c Command) (any, error) {
	if err := RequireTable(ctx, p.reader, p.table); err != nil {
		return nil, err
	}
	return p.next.Propose(ctx, c)
}
