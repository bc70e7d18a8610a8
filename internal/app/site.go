package app

import (
	"net/http"

	"shoal/federation/cards"
	"shoal/firmware/machine"
	"shoal/firmware/portal"
	"shoal/internal/catalog/branding"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/plugins"
	"shoal/internal/catalog/shortlinks"
	"shoal/internal/network/nodes"
	"shoal/internal/web"
)

// attachSite serves the web pages, the REST API, link previews and the federation's routes.
func attachSite(n *Node) error {
	api, err := n.mountAPI()
	if err != nil {
		return err
	}
	content := web.Catalog{Catalog: n.catalog}
	pages, err := web.New(content, n.log)
	if err != nil {
		return err
	}
	pages.AllowMediaFrom(places(n.board))
	pages.AllowServers(n.board.URLsFor)
	pages.AllowWebTransport(n.webTransportOrigin)
	pages.AllowMediaOf(content.MediaOf)
	pages.AddStylesheets(func(r *http.Request) []string {
		if !web.AllowsTheme(r.URL.Path) {
			return nil
		}
		return n.plugins.Stylesheets(r.Context())
	})
	n.mux.Handle(plugins.FilePattern, http.HandlerFunc(n.plugins.ServeFile))

	links := shortlinks.New(n.cluster, n.cluster)
	n.mountSetting(shortlinks.Routes{Store: links})
	n.mux.Handle(shortlinks.Pattern, links.Redirect(pages))

	brand := branding.NewSource(n.catalog, n.siteConfig)
	n.mountSetting(branding.LogoRoutes{Source: brand})
	n.mountSetting(branding.AppearanceRoutes(n.catalog))
	n.mux.Handle("GET "+branding.Prefix, brand)
	pages.UseBrand(content.Brand(brand), api.Origin)
	n.gallery.UseAccent(brand.Accent)
	n.federation.Icon = brand.Icon

	previews := cards.New(n.catalog, n.faces, api.Origin)
	lists := playlists.New(n.cluster, n.cluster)
	previews.DescribePlaylists(lists, n.catalog)
	pages.ListPlaylistsWith(lists.SharedVideos)
	pages.DescribeWith(func(r *http.Request, kind web.Kind, ref string) string {
		switch kind {
		case web.Video:
			return previews.Video(r, ref)
		case web.Playlist:
			return previews.Playlist(r, ref)
		case web.Channel:
			return previews.Channel(r, ref)
		}
		return previews.Account(r, ref)
	})
	n.mux.Handle(cards.OEmbed, previews)
	n.mux.Handle("GET "+web.PlaylistFrames, pages)
	n.mux.Handle("/", n.redirectToHTTPS(n.federation.Mount(&n.mux, api, n.redirectToWelcome(pages))))
	n.serve(untilCanceled("federation", n.federation.Run))
	return nil
}

// places returns a function that lists the nodes' URLs, from which pages may load media.
func places(board *nodes.Board) func() []string {
	return func() []string {
		var all []string
		for _, w := range board.Ways() {
			if w.URL != "" {
				all = append(all, w.URL)
			}
		}
		return all
	}
}

// captivePortal redirects the connectivity probes on an appliance's access point.
func (n *Node) captivePortal(next http.Handler) http.Handler {
	if n.helper == nil {
		return next
	}
	return portal.Redirect(n.cfg.PublicURL, machine.PortalPage(n.catalog), next)
}
