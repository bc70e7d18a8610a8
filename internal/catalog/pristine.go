package catalog

import (
	"context"

	"shoal/cluster/state"
)

// IsPristine reports whether the catalog is still in its initial state, with at most one user and no
// videos other than untouched recovered ones. Such a catalog can be discarded without loss.
func (c *Catalog) IsPristine(ctx context.Context) (bool, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (pristine bool, err error) {
		videos := `SELECT 1 FROM video`
		if ok, err := state.HasTable(ctx, q, "recovered_video"); err != nil {
			return false, err
		} else if ok {
			// Editing any recovered video empties the table recovered_video, so the videos in it
			// are untouched. One that has a session was broadcast on this site, and counts anyway.
			videos += ` WHERE id NOT IN recovered_video OR id IN (SELECT video_id FROM session)`
		}
		err = q.QueryRowContext(ctx, `SELECT NOT EXISTS (`+videos+`) AND (SELECT count(*) FROM user) <= 1`).Scan(&pristine)
		return pristine, err
	})
}
