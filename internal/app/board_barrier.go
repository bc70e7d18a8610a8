package app

import (
	"context"
	"slices"
)

// boardBarrier implements peer.Barrier. A board commits its offline queue before its media leaves the
// venue, but only the leader is sure to have applied that queue by then.
type boardBarrier struct{ n *database }

func (b boardBarrier) CatchUp(ctx context.Context, source string) error {
	boards := b.n.venueNodes()
	leavesVenue := slices.Contains(boards, source) && !slices.Contains(boards, b.n.agent.ID())
	// Without quorum there is nobody to ask, and the stream must continue.
	if !leavesVenue || b.n.cluster.Leads() || !b.n.cluster.Quorum() {
		return nil
	}
	return b.n.cluster.Consistent(ctx)
}
