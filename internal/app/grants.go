package app

import (
	"context"

	"shoal/federation/notices"
	"shoal/internal/catalog/grants"
	"shoal/internal/media"
)

// newGrants returns the registry of everything that gives access or sends data somewhere.
func (n *services) newGrants() *grants.Registry {
	return &grants.Registry{
		Reader:     n.queue,
		Proposer:   n.cluster,
		Catalog:    n.catalog,
		Settings:   n.settings,
		SiteConfig: n.siteConfig,
		Notify:     n.reportEndedGrants,
		Log:        n.log,
	}
}

// reportEndedGrants implements grants.Registry.Notify.
func (n *database) reportEndedGrants(ctx context.Context, stream media.LiveID, verdict grants.Verdict) {
	kind := notices.LinksReplaced
	if verdict == grants.Suspended {
		kind = notices.Suspended
	}
	n.ownerNotifier(kind)(ctx, stream)
}
