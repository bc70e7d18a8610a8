package state

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// Row is a row of a query's result.
type Row interface{ Scan(dst ...any) error }

// ScanColumn scans a row that has one column. It can be the scan function of List or One.
func ScanColumn[T any](r Row) (v T, err error) {
	err = r.Scan(&v)
	return v, err
}

// Get runs f on a consistent view of the state and returns its result. The value is zero if there
// is an error. The value is also zero if r is a TableReader whose table does not exist yet, because
// such a reader does not call f.
func Get[T any](ctx context.Context, r Reader, f func(Querier) (T, error)) (T, error) {
	return Find(ctx, r, nil, f)
}

// Find is like Get, but returns errMissing if r does not call f.
func Find[T any](ctx context.Context, r Reader, errMissing error, f func(Querier) (T, error)) (T, error) {
	var v, zero T
	if err := r.Read(ctx, func(q Querier) (err error) {
		errMissing = nil // r has called f, so "not found" does not apply
		v, err = f(q)
		return err
	}); err != nil {
		return zero, err
	}
	return v, errMissing
}

// Each runs a query and calls the given function for each row. The description parameter names the
// data in error messages, for example "comments".
func Each(ctx context.Context, q Querier, description string, row func(Row) error, query string, args ...any) error {
	rows, err := q.QueryContext(ctx, query, args...)
	if err == nil {
		defer func() { _ = rows.Close() }()
		for err == nil && rows.Next() {
			err = row(rows)
		}
		err = cmp.Or(err, rows.Err())
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", description, err)
	}
	return nil
}

// List is like Each, but scans all rows. It returns nil if there are none.
func List[T any](ctx context.Context, q Querier, description string, scan func(Row) (T, error), query string, args ...any) ([]T, error) {
	var all []T
	if err := Each(ctx, q, description, func(r Row) error {
		v, err := scan(r)
		all = append(all, v)
		return err
	}, query, args...); err != nil {
		return nil, err
	}
	return all, nil
}

// One is like List for the first row. If the query returns no row, One returns the zero value and
// the given "not found" error, which may be nil.
func One[T any](
	ctx context.Context,
	q Querier,
	description string,
	errMissing error,
	scan func(Row) (T, error),
	query string,
	args ...any,
) (T, error) {
	v, err := scan(q.QueryRowContext(ctx, query, args...))
	if err != nil {
		var zero T
		return zero, RowError(err, description, errMissing)
	}
	return v, nil
}

// Value runs a query that always returns one value, such as a count.
func Value[T any](ctx context.Context, q Querier, description, query string, args ...any) (T, error) {
	v, err := ScanColumn[T](q.QueryRowContext(ctx, query, args...))
	if err != nil {
		err = fmt.Errorf("read %s: %w", description, err)
	}
	return v, err
}

// RowError translates the error from scanning a single row. It replaces sql.ErrNoRows with the
// given "not found" error, and wraps other errors in the same way as Each.
func RowError(err error, description string, errMissing error) error {
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return errMissing
	case err != nil:
		return fmt.Errorf("read %s: %w", description, err)
	}
	return nil
}

// Millis converts a time to its stored form: Unix milliseconds, or 0 for the zero time.
func Millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

// Time is the inverse of Millis.
func Time(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms).UTC()
}
