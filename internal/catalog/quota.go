package catalog

import (
	"context"

	"shoal/cluster/state"
)

// QuotaLeft returns how many more bytes a user's total quota allows. It is negative if the quota is exceeded.
func (c *Catalog) QuotaLeft(ctx context.Context, user int64) (bytes int64, isLimited bool, err error) {
	if user == 0 { // the instance's own account has no user, and no quota
		return 0, false, nil
	}
	u, err := state.Get(ctx, c.reader, func(q state.Querier) (User, error) { return userByID(ctx, q, user) })
	if err != nil {
		return 0, false, err
	}
	if u.Quota == Unlimited {
		return 0, false, nil
	}
	used, _, err := c.UsedBytes(ctx, user)
	return u.Quota - used, true, err
}
