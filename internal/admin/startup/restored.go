package startup

import (
	"context"

	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/federation/follows"
	"shoal/internal/admin/recovery"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/storage/replica"
)

// PrepareRestored adapts a restored database to its new cluster. It forgets the replicas of
// recordings on the old cluster's nodes, ends the open broadcasts, sets root's password if asked to,
// and marks the grants and the instance's domain as unconfirmed.
func PrepareRestored(ctx context.Context, p state.Proposer, r state.Reader, removed []members.Node) error {
	for _, n := range removed {
		if err := replica.Forget(ctx, p, n.ID); err != nil {
			return err
		}
	}
	restored := catalog.New(p, r)
	if err := KeepUnsavedSessions(ctx, restored); err != nil {
		return err
	}
	if err := restored.EndRestoredSessions(ctx); err != nil {
		return err
	}
	if err := grants.RequireReview(ctx, siteconfig.New(p, r)); err != nil {
		return err
	}
	if err := recovery.SaveLogin(ctx, p, r); err != nil {
		return err
	}
	return follows.New(p, r).UnconfirmDomain(ctx)
}
