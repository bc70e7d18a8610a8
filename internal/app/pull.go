package app

import (
	"context"
	"time"

	"shoal/federation/notices"
	"shoal/ingest/pull"
	"shoal/internal/sys/retry"
)

// unlistInterval is the interval between checks for pulled streams that must become unlisted. It also
// bounds each check.
const unlistInterval = 5 * time.Second

// attachPullUnlisting unlists the streams that are pulled from other servers, so that they are
// not federated. It must be called before the
// instance's domain is recorded. The returned channel is closed once the node may send activities.
func (n *services) attachPullUnlisting(ctx context.Context) (<-chan struct{}, error) {
	ready := make(chan struct{})
	if n.cfg.FederationURL() == "" {
		close(ready)
		return ready, nil
	}
	domain, _, err := n.follows.Domain(ctx)
	if err != nil {
		return nil, err
	}
	// These changes bypass the offline queue, because all nodes must know of them.
	unlister := pull.Unlister{
		Catalog:    n.committedCatalog,
		Settings:   n.committedSettings,
		OnUnlisted: n.ownerNotifier(notices.PullUnlisted),
	}
	isReady := false
	unlist := func(ctx context.Context) {
		timeoutCtx, cancel := context.WithTimeout(ctx, unlistInterval)
		defer cancel()
		neverFederated := domain == "" && !isReady // no domain is recorded, and nothing was sent yet
		err := unlister.Unlist(timeoutCtx, neverFederated)
		switch {
		case err == nil && !isReady:
			isReady = true
			close(ready)
		case err != nil && ctx.Err() == nil:
			n.log.Warn("failed to unlist pulled streams; retrying", "error", err)
		}
	}
	unlist(ctx) // before the first request is served
	// A URL can also be saved later, on a node of the cluster that does not federate yet.
	n.serve(task("pulled streams", func(ctx context.Context) {
		for range retry.Every(ctx, unlistInterval) {
			unlist(ctx)
		}
	}))
	return ready, nil
}

// runFederation runs the federation service once no pulled stream would be announced.
func (n *services) runFederation(ctx context.Context) error {
	select {
	case <-n.pullsUnlisted:
		return n.federation.Run(ctx)
	case <-ctx.Done():
		return nil
	}
}
