package catalog

import (
	"context"

	"shoal/cluster/state"
)

// IsPristine reports whether the catalog is still in its initial state, with no videos and at most
// one user. Such a catalog can be discarded without loss.
func (c *Catalog) IsPristine(ctx context.Context) (bool, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (pristine bool, err error) {
		err = q.QueryRowContext(ctx, `SELECT NOT EXISTS (SELECT 1 FROM video) AND (SELECT count(*) FROM user) <= 1`).Scan(&pristine)
		return pristine, err
	})
}
