package app

import (
	"net/http"

	"shoal/federation/cards"
	"shoal/federation/rest"
	"shoal/internal/catalog"
	"shoal/internal/catalog/branding"
	"shoal/internal/catalog/plugins"
	"shoal/internal/catalog/shortlinks"
	"shoal/internal/network/nodes"
	"shoal/internal/sys/memo"
	"shoal/internal/web"
)

// site is the last build step. It adds the REST API and the web pages, and so holds all of a node's
// parts.
type site struct {
	*features
	api *rest.API
}

// newSite serves the web pages, the REST API, link previews and the federation's routes.
func newSite(n *features) (*site, error) {
	index, err := n.newSearchIndex()
	if err != nil {
		return nil, err
	}
	api, err := n.mountAPI(index)
	if err != nil {
		return nil, err
	}
	previews := n.newPreviews(api)
	pages, err := n.newPages(api, previews)
	if err != nil {
		return nil, err
	}
	n.mux.Handle(plugins.FilePattern, http.HandlerFunc(n.plugins.ServeFile))
	n.mount(shortlinks.Routes{Store: n.shortLinks})
	n.mux.Handle(shortlinks.Pattern, n.shortLinks.Handler(n.redirectToHTTPS(pages)))
	n.mount(branding.LogoRoutes{Source: n.brand})
	n.mount(branding.AppearanceRoutes(n.catalog))
	n.mux.Handle("GET "+branding.Prefix, n.brand)
	n.mux.Handle(cards.OEmbed, previews)
	n.mux.Handle("GET "+web.PlaylistEmbedPattern, pages)
	if demo := n.opts.Demo; demo != nil {
		n.mux.Handle(DemoPrefix, demo.Handler)
	}
	var root http.Handler = pages
	if n.firstBoot != nil {
		root = n.firstBoot.RedirectToWelcome(pages)
	}
	n.mux.Handle("/", n.redirectToHTTPS(n.federation.Mount(&n.mux, api, n.admission.Pace(root))))
	n.serve(untilCanceled("federation", n.runFederation))
	s := &site{features: n, api: api}
	s.attachPushState()
	s.attachSearch(index.Service)
	return s, nil
}

// newPreviews builds the link previews.
func (n *database) newPreviews(api *rest.API) *cards.Cards {
	previews := cards.New(n.catalog, n.avatars, api.Origin)
	previews.UseShortLinks(n.shortLinks)
	previews.DescribePlaylists(n.playlists, n.catalog)
	return previews
}

// newPages builds the web UI.
func (n *features) newPages(api *rest.API, previews *cards.Cards) (*web.Handler, error) {
	content := web.Catalog{Catalog: n.catalog}
	o := web.Options{
		Pages:           content,
		Log:             n.log,
		Demo:            n.opts.Demo != nil,
		API:             api,
		Index:           n.catalog.Index,
		Hall:            n.hall,
		PushPath:        n.playback.PushPath,
		Brand:           content.Brand(n.brand),
		Plugins:         n.plugins,
		Listings:        n.listings,
		Metadata:        pageMetadata(previews, n.catalog, api),
		MediaURLs:       nodeURLs(n.statusBoard),
		ServerURLs:      n.attachCDN(),
		RemoteMediaURLs: content.RemoteMediaURLs,
		Playlists:       n.playlists,
	}
	if n.webtransport != nil {
		o.WebTransportOrigin = n.webtransport.Origin
	}
	return web.New(o)
}

// pageMetadata returns web.Options.Metadata.
func pageMetadata(previews *cards.Cards, c *catalog.Catalog, api *rest.API) func(*http.Request, web.Kind, string) string {
	describeVideo := cacheMetadata(previews.Video, c, api)
	return func(r *http.Request, kind web.Kind, ref string) string {
		switch kind {
		case web.Video:
			return describeVideo(r, ref)
		case web.Playlist:
			return previews.Playlist(r, ref)
		case web.Channel:
			return previews.Channel(r, ref)
		}
		return previews.Account(r, ref)
	}
}

// cacheMetadata keeps the results of describe until the replicated state changes. They must depend
// only on that state, the origin and the reference.
func cacheMetadata(describe func(*http.Request, string) string, c *catalog.Catalog, api *rest.API) func(*http.Request, string) string {
	const cachedVideos = 32
	type key struct{ origin, ref string }
	cache := memo.New[key, string](cachedVideos)
	return func(r *http.Request, ref string) string {
		origin, err := api.Origin(r)
		if err != nil {
			return ""
		}
		head, _ := memo.Load(cache, c.Index(), key{origin: origin, ref: ref}, func() (string, error) {
			return describe(r, ref), r.Context().Err() // a canceled request may have found nothing
		})
		return head
	}
}

// nodeURLs returns a function that lists the nodes' URLs, from which pages may load media.
func nodeURLs(board *nodes.Board) func() []string {
	return func() []string {
		var all []string
		for _, route := range board.Routes() {
			if route.URL != "" {
				all = append(all, route.URL)
			}
		}
		return all
	}
}
