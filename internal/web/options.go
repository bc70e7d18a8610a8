package web

import (
	"context"
	"log/slog"
	"net/http"

	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/plugins"
	"shoal/internal/event/collections"
)

// API is the part of rest.API that a Handler uses.
type API interface {
	http.Handler
	// Origin returns the instance's URL.
	Origin(*http.Request) (string, error)
}

// Options holds the dependencies of a Handler. All fields but Pages and Log are optional.
type Options struct {
	Pages Pages
	Log   *slog.Logger
	// Demo adds the pages of "shoal demo".
	Demo bool

	// API makes the watch and embed pages include the replies that their scripts would otherwise have
	// to request before playing.
	API API
	// Index returns the version of the replicated state, which shows when cached replies are outdated.
	// API needs it.
	Index func() uint64
	// Hall returns a watch page's Hall. It is used only together with API.
	Hall func(*http.Request) Hall
	// PushPath lets a player's page open its media connection while its scripts load. It returns the
	// path of a video's moq-lite endpoint, or "" unless anyone who knows ref may watch it now.
	PushPath func(ctx context.Context, ref string) string

	// Brand returns the brand for each page. It needs API, for the URLs in link previews.
	Brand func(context.Context) Brand
	// Plugins adds the theme's stylesheets to pages, after the UI's own and before Brand.Stylesheet.
	Plugins *plugins.Store
	// Listings lets the header link to the program and the archive while they have anything for a guest.
	Listings *collections.Store
	// Metadata supplies a page's metadata for clients that run no scripts. It returns HTML elements
	// for the page's head, title first, or "" to keep the default. It must escape user content. It is
	// called for every request of such a page, so it must be cheap.
	Metadata func(r *http.Request, kind Kind, ref string) string

	// MediaURLs lets players load media from the nodes at the returned URLs, such as
	// "https://node2.example.org:8443". Invalid URLs are ignored. It is called for every response and
	// must not do I/O.
	MediaURLs func() []string
	// ServerURLs lets a page's player connect to other nodes over any transport. It returns those
	// nodes' URLs for the page's request.
	ServerURLs func(*http.Request) []string
	// RemoteMediaURLs lets the pages that play a remote video, and no others, load media from the
	// origins of the returned URLs. It must return no URLs for a local video. It is called for every
	// request of such a page, so it must be cheap.
	RemoteMediaURLs func(ctx context.Context, ref string) []string
	// Playlists lets the page of an embedded playlist load the media of its videos; see RemoteMediaURLs.
	Playlists *playlists.Playlists
	// WebTransportOrigin lets pages connect to the origin that it returns for the page's request. An
	// empty result allows nothing.
	WebTransportOrigin func(*http.Request) string
}
