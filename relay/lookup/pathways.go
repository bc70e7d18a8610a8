package lookup

import (
	"shoal/internal/network/nodes"
	"shoal/relay/hls"
)

// Pathways returns a function that lists the nodes for HLS content steering. The nodes come from
// the table of node statuses (nodes.Board). If this node has no URL of its own, the function uses
// the instance's public URL. Steering needs that URL's scheme to know whether pages are served over
// HTTPS.
func Pathways(board *nodes.Board, publicURL string) func() []hls.Pathway {
	return func() []hls.Pathway {
		routes := board.Routes()
		site := "" // this node's site; empty if it has none
		for _, node := range routes {
			if node.Self {
				site = node.Site
			}
		}
		out := make([]hls.Pathway, len(routes))
		for i, node := range routes {
			isAtSameSite := site != "" && node.Site == site
			out[i] = hls.Pathway{
				ID:      node.Short,
				Node:    node.Node,
				URL:     node.URL,
				Own:     node.Self,
				Near:    node.Self || isAtSameSite,
				Up:      node.Alive && !node.Draining,
				Leaving: node.Alive && node.Draining,
				Load:    node.Load,
				Full:    node.Full,
			}
			if node.Self && node.URL == "" {
				out[i].URL = publicURL
			}
		}
		return out
	}
}
