package app

import (
	"context"

	"shoal/federation/notices"
	"shoal/federation/search"
	"shoal/federation/webhooks"
	"shoal/ingest/capture"
	"shoal/ingest/fallback"
	"shoal/ingest/pull"
	"shoal/ingest/station"
	"shoal/internal/admin/alerts"
	"shoal/internal/admin/bucketconfig"
	"shoal/internal/admin/heartbeat"
	"shoal/internal/admin/updatecheck"
	"shoal/internal/api/cdn"
	"shoal/internal/catalog/apitokens"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/grants/accounts"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/event/calendar"
	"shoal/internal/event/controllink"
	"shoal/internal/event/crew"
	"shoal/internal/event/languages"
	"shoal/internal/event/livecaptions"
	"shoal/internal/live/soundout"
	"shoal/internal/media"
	"shoal/internal/network/acme"
	"shoal/internal/storage/publishing"
	"shoal/relay/restream"
	"shoal/relay/volunteer/pool"
)

// newGrants returns the registry of everything that gives access or sends data somewhere.
func (n *services) newGrants() *grants.Registry {
	return &grants.Registry{
		Kinds:      n.grantKinds(),
		Reader:     n.queue,
		Proposer:   n.cluster, // a revocation must reach every node, so it needs quorum
		Catalog:    n.catalog,
		Settings:   n.settings,
		SiteConfig: n.siteConfig,
		Review:     n.review,
		Notify:     n.reportEndedGrants,
		Log:        n.log,
	}
}

// attachKeyRollover replaces the ACME account keys when a node's access is revoked.
func (n *database) attachKeyRollover() *acme.Rollover {
	// All nodes share the account keys. So n.cluster is both the proposer and the reader, instead
	// of n.queue, which would include this node's uncommitted changes.
	rollover := acme.NewRollover(acme.Config{Directory: n.cfg.TLS.Directory, Roots: n.cfg.TLS.Roots}, n.cluster, n.cluster, n.log)
	n.serve(task("account keys", rollover.Run))
	return rollover
}

// grantKinds returns all kinds in the order of revocation; see docs/design/grants.md.
func (n *services) grantKinds() []*grants.Kind {
	cluster := n.admin()
	bucket := &bucketconfig.Service{Catalog: n.catalog, Replicas: n.replicas}
	return append([]*grants.Kind{
		cluster.SigningKeys(),
		cluster.JoinTokens(),
		restream.Grants,
		pull.Grants,
		pull.AudioGrants,
		capture.Grants,
		fallback.Grants,
		station.URLGrants,
		station.ScheduleGrants,
		calendar.Grants(n.controller.End),
		soundout.Grants,
		controllink.Link.Grants,
		livecaptions.Link.Grants,
		languages.Grants,
		languages.InputGrants,
		stations.PresenterGrants,
		accounts.StreamKeys,
		accounts.VideoPasswords,
		subscriptions.FeedGrants,
		webhooks.Grants,
		heartbeat.Grants,
		updatecheck.Grants,
		alerts.RecipientGrants,
		alerts.ServerGrants,
		bucket.Grants(),
		cdn.Grants,
		search.Grants,
		pool.Grants,
		publishing.Grants(n.restreamAccounts),
		n.hallCheck.Grants(),
		apitokens.Grants,
		crew.Grants(n.cluster.Now),
	}, accounts.Kinds...)
}

// reportEndedGrants implements grants.Registry.Notify.
func (n *database) reportEndedGrants(ctx context.Context, stream media.LiveID, verdict grants.Verdict) {
	kind := notices.LinksReplaced
	if verdict == grants.Suspended {
		kind = notices.Suspended
	}
	n.ownerNotifier(kind)(ctx, stream)
}
