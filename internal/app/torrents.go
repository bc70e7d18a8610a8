package app

import (
	"shoal/federation/rest"
	"shoal/internal/catalog"
	"shoal/relay/vod"
)

// mountTorrents serves the torrents that the REST API links to.
func (n *Node) mountTorrents(api *rest.API) {
	torrents := n.replays.Torrents(vod.TorrentOptions{
		Origin: api.Origin,
		Public: func(uuid string) bool {
			v, ok := n.library.Video(uuid)
			return ok && v.Privacy == catalog.Public
		},
	})
	n.mux.Handle("GET "+vod.TorrentPrefix, torrents)
	n.mux.Handle("GET "+vod.TorrentDownloadPrefix, torrents)
}
