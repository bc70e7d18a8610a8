package state

import (
	"context"
	"fmt"
)

// Row is a row of a query's result.
type Row interface{ Scan(into ...any) error }

// List runs a query and reads all of its rows, nil if there are none. What is read is named in errors: "the comments".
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

// HasTable says whether a table is there: in a cluster that is upgraded it comes when all nodes know it.
func HasTable(ctx context.Context, q Querier, name string) (there bool, err error) {
	if err := q.QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?)`, name).Scan(&there); err != nil {
		return false, fmt.Errorf("look up table %s: %w", name, err)
	}
	return there, nil
}
