package venue

import (
	"context"
	"slices"

	"shoal/cluster"
)

// Barrier implements peer.Barrier. A board commits its offline queue before its media leaves the
// venue, but only the leader is sure to have applied that queue by then.
type Barrier struct {
	Layout  Layout
	Cluster *cluster.Node
}

func (b Barrier) CatchUp(ctx context.Context, source string) error {
	boards := b.Layout.Boards()
	leavesVenue := slices.Contains(boards, source) && !slices.Contains(boards, b.Layout.Agent.ID())
	// Without quorum there is nobody to ask, and the stream must continue.
	if !leavesVenue || b.Cluster.Leads() || !b.Cluster.Quorum() {
		return nil
	}
	return b.Cluster.Consistent(ctx)
}
