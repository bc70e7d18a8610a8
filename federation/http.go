package federation

import (
	"context"
	"net/http"

	"shoal/federation/assets"
	"shoal/federation/feeds"
	"shoal/federation/inbox"
	"shoal/federation/moderation"
	"shoal/federation/notices"
	"shoal/federation/rest"
	"shoal/federation/site"
	"shoal/internal/catalog"
	"shoal/internal/catalog/podcasts"
	"shoal/internal/live/listing"
)

// Mux registers HTTP handlers. *http.ServeMux implements it.
type Mux interface {
	Handle(pattern string, handler http.Handler)
}

// Suspended reports whether federation has stopped because followers know the instance by another
// domain.
func (s *Service) Suspended() bool { return s.suspendedReason != "" }

// ConfigureAPI fills in the REST API's options for comments, subscriptions, playlists, moderation,
// notifications and remote instances.
//
// Several options have older names. Remarks is the comment store, Stranded is the reason for a
// suspension, Elsewhere refreshes remote videos, Carried finds the playlist of a mirrored video,
// and Office is the moderation service.
func (s *Service) ConfigureAPI(apiOptions *rest.Options) {
	apiOptions.Remarks, apiOptions.Subscriptions, apiOptions.Playlists = s.comments, s.subscriptions, s.playlists
	apiOptions.Notices = notices.New(s.o.State, s.o.State, s.o.State.Now)
	apiOptions.Podcasts = podcasts.New(s.o.State, s.o.State)
	comments := commentAdapter{Store: s.comments}
	apiOptions.Moderator = rest.Moderator{
		Moderation: s.moderation, Comments: comments,
		Flags: &moderation.Flags{Moderation: s.moderation, Facts: s.o.Catalog, Comments: comments},
	}
	if !s.enabled() {
		return
	}
	// With federation, comments go through s.discussion, which stores them and also sends them to
	// remote instances.
	apiOptions.Remarks, apiOptions.Stranded = s.discussion, s.suspendedReason
	apiOptions.Follows, apiOptions.Flows, apiOptions.Deliveries = s.follows, s.flows, s.delivery
	apiOptions.Elsewhere, apiOptions.Finder, apiOptions.Assets = s.intake, s.intake, assets.New(s.client)
	apiOptions.Views, apiOptions.Mirrors, apiOptions.Carried = s.views, s.mirrors.Mirrors, s.edge.Path
	apiOptions.FindPlaylist, apiOptions.InboxStats, apiOptions.MirrorBytes = s.selections.Find, s.inbox.Stats, s.edge.CachedBytes
	apiOptions.Moderator.Office = s.moderationService()
}

// Mount registers the feeds and, if federation is active, the ActivityPub and mirror routes. It
// returns a wrapper around the pages handler. The wrapper serves the ActivityPub object when a
// client requests that format at a page's URL.
func (s *Service) Mount(mux Mux, api *rest.API, pages http.Handler) http.Handler {
	// Feeds leave out the videos whose media is unreachable or would not play correctly yet.
	var mediaMissing func(*catalog.Video) bool
	var webVideoSizes func(*catalog.Video) (main, audio int64, ok bool)
	if d, ok := api.Downloads.(Downloads); ok {
		webVideoSizes = d.WebVideoSizes
		mediaMissing = func(v *catalog.Video) bool { return d.MediaMissing(v) || d.awaitsSplit(v) }
	}
	mux.Handle(feeds.Pattern, feeds.New(feeds.Options{
		Facts:             listing.Catalog{Catalog: s.o.Catalog, Broadcasts: api.Broadcasts},
		Subscriptions:     s.subscriptions,
		Faces:             s.o.Faces.All,
		FaceFile:          s.o.Faces.File,
		Podcast:           api.Podcasts.Get,
		PodcastExclusions: s.o.PodcastExclusions,
		Icon:              s.Icon,
		Accent:            s.Accent,
		Origin:            api.Origin,
		Size:              api.Downloads.Size,
		Sizes:             s.o.FileSizes,
		WebVideoSizes:     webVideoSizes,
		MP3Size:           s.o.MP3Size,
		MediaMissing:      mediaMissing,
		Version:           s.o.Version,
		Mutes: func(ctx context.Context, user int64) (catalog.Muted, error) {
			accounts, hosts, err := s.moderation.Mutes(ctx, user)
			return catalog.Muted{Accounts: accounts, Hosts: hosts}, err
		},
	}))
	if !s.enabled() || s.Suspended() {
		return pages
	}
	mux.Handle(s.o.EdgePrefix, s.edge)
	for _, pattern := range inbox.Patterns {
		mux.Handle(pattern, s.inbox)
	}
	objects := site.New(site.Options{
		Publisher: s.publisher, Remarks: s.discussion, Facts: s.o.Catalog, Follows: s.follows,
		Open: s.moderation.Registers, Version: s.o.Version,
	})
	for _, pattern := range site.Patterns {
		mux.Handle(pattern, objects)
	}
	return objects.Pages(pages)
}
