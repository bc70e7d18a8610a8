package app

import (
	"context"

	"shoal/federation/notices"
	"shoal/ingest/pull"
)

// attachPullUnlisting unlists the streams that are pulled from other servers, so that they are
// not federated. It must be called before the instance's domain is recorded. The returned channel
// is closed once the node may send activities.
func (n *services) attachPullUnlisting(ctx context.Context) (<-chan struct{}, error) {
	if n.cfg.FederationURL() == "" {
		ready := make(chan struct{})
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
	job := pull.NewUnlistJob(unlister, domain != "", n.log)
	job.Check(ctx) // before the first request is served
	n.serve(task("pulled streams", job.Run))
	return job.Ready(), nil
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
