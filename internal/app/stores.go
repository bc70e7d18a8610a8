package app

import (
	"log/slog"

	"shoal/cluster"
	"shoal/federation/follows"
	"shoal/federation/moderation"
	"shoal/federation/notices"
	"shoal/federation/webhooks"
	"shoal/internal/catalog"
	"shoal/internal/catalog/apitokens"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/plugins"
	"shoal/internal/catalog/podcasts"
	"shoal/internal/catalog/sharing"
	"shoal/internal/catalog/shortlinks"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/catalog/tracks"
	"shoal/internal/event/collections"
	"shoal/internal/event/eventname"
	"shoal/internal/event/talks"
	"shoal/internal/storage/publishing"
	"shoal/internal/storage/replaylanguages"
	"shoal/internal/storage/trim"
	"shoal/relay/restream"
)

// stores holds the stores that work on the replicated state. Code that needs one takes it from here, so
// that all parts see the same changes.
type stores struct {
	// These use the offline queue, and so include the changes that wait for quorum.
	settings   *streamconfig.Store // per-stream settings
	stations   *stations.Store
	talks      *talks.Store
	eventNames *eventname.Store
	listings   *collections.Store
	trims      *trim.Store
	shortLinks *shortlinks.Store
	publishing *publishing.Store
	podcasts   *podcasts.Store

	replayLanguages  *replaylanguages.Store
	restreamAccounts *restream.Accounts // keeps its targets in settings

	// These use committed state, because none of their commands can be queued.
	siteConfig *siteconfig.Store // instance-wide settings
	sharing    *sharing.Store    // keeps its setting in both siteConfig and the catalog
	apiTokens  *apitokens.Store
	avatars    *avatars.Store
	follows    *follows.Follows
	notices    *notices.Notices
	playlists  *playlists.Playlists
	plugins    *plugins.Store
	tracks     *tracks.Store
	webhooks   *webhooks.Store

	// These two bypass the queue on purpose. Unlisting a pulled stream must reach all nodes before any
	// of them federates, and package broadcast keeps its own journal of a language's open broadcasts.
	committedCatalog  *catalog.Catalog
	committedSettings *streamconfig.Store

	// The search index reads the blocked instances from committed state, as the federation does. The
	// federation builds its own stores; see queuedWrites.
	committedModeration *moderation.Moderation
}

func newStores(committed *cluster.Node, queue *offline.Queue, withQueue *offline.Store, log *slog.Logger) stores {
	settings := streamconfig.New(queue, queue, streamSettings()...)
	siteConfig := siteconfig.New(committed, committed, siteSettings()...)
	return stores{
		settings:   settings,
		stations:   stations.New(queue, queue),
		talks:      talks.New(queue, queue),
		eventNames: eventname.New(queue, queue),
		listings:   collections.New(queue),
		trims:      trim.NewStore(queue, queue),
		shortLinks: shortlinks.New(queue, queue),
		publishing: publishing.NewStore(queue, queue),
		podcasts:   podcasts.New(queue, queue),

		replayLanguages:  replaylanguages.NewStore(queue, queue, log),
		restreamAccounts: restream.NewAccounts(settings),

		siteConfig: siteConfig,
		sharing:    sharing.New(withQueue.Catalog, siteConfig),
		apiTokens:  apitokens.New(committed, committed, withQueue, committed.Now),
		avatars:    avatars.New(committed, committed),
		follows:    follows.New(committed, committed),
		notices:    notices.New(committed, committed, committed.Now),
		playlists:  playlists.New(committed, committed),
		plugins:    plugins.New(committed, committed),
		tracks:     tracks.New(committed, committed),
		webhooks:   webhooks.New(committed, committed),

		committedCatalog:  catalog.New(committed, committed),
		committedSettings: streamconfig.New(committed, committed, streamSettings()...),

		committedModeration: moderation.New(committed, committed),
	}
}
