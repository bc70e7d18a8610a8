package state

import (
	"context"
	"fmt"
)

// Row is a row of a query's result.
type Row interface{ Scan(into ...any) error }

// List runs a query and scans all of its rows. It returns nil if there are none. Errors name the
// data with what, such as "comments".
func List[T any](ctx context.Context, q Querier, what string, scan func(Row) (T, error), query string, args ...any) ([]T, error) {
	rows, err := q.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", what, err)
	}
	defer func() { _ = rows.Close() }()
	var all []T
	for rows.Next() {
		v, err := scan(rows)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", what, err)
		}
		all = append(all, v)
	}
	if err := rows.Err(); err != nil {
		return nil, fmt.Errorf("read %s: %w", what, err)
	}
	return all, nil
}

// HasTable reports whether a table exists. During a rolling upgrade, a new table appears only once
// all nodes support it.
func HasTable(ctx context.Context, q Querier, name string) (there bool, err error) {
	if err := q.QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?)`, name).Scan(&there); err != nil {
		return false, fmt.Errorf("look up table %s: %w", name, err)
	}
	return there, nil
}
