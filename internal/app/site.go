package app

import (
	"context"
	"net/http"
	"strconv"

	"shoal/federation/cards"
	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
	"shoal/internal/network/nodes"
	"shoal/internal/web"
)

// attachSite serves the web pages, the REST API, link previews and the federation's routes.
func attachSite(n *Node) error {
	api, err := n.mountAPI()
	if err != nil {
		return err
	}
	pages, err := web.New(known{n.catalog}, n.log)
	if err != nil {
		return err
	}
	pages.AllowMediaFrom(places(n.board))
	pages.AllowServers(n.board.URLsFor)
	pages.AllowWebTransport(n.webTransportOrigin)
	pages.AllowMediaOf(known{n.catalog}.mediaOf)
	n.mountShortLinks(pages)
	pages.AddStylesheets(n.themeStylesheets)
	brand := n.mountBranding(pages)
	n.federation.Icon = func(ctx context.Context) string {
		if b := brand.Brand(ctx); b.Logo != nil {
			return b.IconPath
		}
		return ""
	}
	previews := cards.New(n.catalog, n.faces, api.Origin)
	lists := playlists.New(n.cluster, n.cluster)
	previews.DescribePlaylists(lists, n.catalog)
	pages.ListPlaylistsWith(sharedVideos(lists))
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

// sharedVideos lists the videos of a playlist that is not private.
func sharedVideos(lists *playlists.Playlists) func(context.Context, string, int, int) []string {
	return func(ctx context.Context, ref string, start, count int) (videos []string) {
		p, err := lists.Get(ctx, ref)
		if err != nil || !p.SharedAs(ref) {
			return nil
		}
		elements, _ := lists.Videos(ctx, p.ID, start, count) // the page reports errors itself
		for _, e := range elements {
			videos = append(videos, strconv.FormatInt(e.Video, 10))
		}
		return videos
	}
}

// known implements web.Pages with the catalog.
type known struct{ catalog *catalog.Catalog }

// mediaOf returns the URLs from which a remote video may load media. They include the video's own
// URL, because its playlist may not be known yet.
func (k known) mediaOf(ctx context.Context, ref string) []string {
	v, err := k.catalog.Video(ctx, ref)
	if err != nil || v.Remote == nil {
		return nil
	}
	return []string{v.Remote.URL, v.Remote.Playlist, v.Remote.File.URL}
}

// Exists implements web.Pages.
func (k known) Exists(ctx context.Context, kind web.Kind, ref string) bool {
	var err error
	switch kind {
	case web.Video:
		_, err = k.catalog.Video(ctx, ref)
	case web.Channel:
		_, err = k.catalog.Channel(ctx, ref)
	case web.Account:
		_, err = k.catalog.Account(ctx, ref)
	}
	return err == nil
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
