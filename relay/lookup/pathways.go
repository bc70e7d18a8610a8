package lookup

import (
	"shoal/internal/network/nodes"
	"shoal/relay/hls"
)

// Pathways returns a function that lists the nodes for HLS content steering. The nodes come from
// the table of node statuses (nodes.Board). If this node has no URL of its own, the function uses
// the instance's public URL. Steering needs that URL's scheme to know whether pages are served over
// HTTPS.
func Pathways(board *nodes.Board, public string) func() []hls.Pathway {
	return func() []hls.Pathway {
		all, site := board.Routes(), ""
		for _, w := range all {
			if w.Self {
				site = w.Site
			}
		}
		out := make([]hls.Pathway, len(all))
		for i, w := range all {
			out[i] = hls.Pathway{
				ID: w.Short, Node: w.Node, URL: w.URL, Own: w.Self, Near: w.Self || w.Site == site && site != "",
				Up: w.Alive && !w.Draining, Leaving: w.Alive && w.Draining, Load: w.Load, Full: w.Full,
			}
			if w.Self && w.URL == "" {
				out[i].URL = public
			}
		}
		return out
	}
}
