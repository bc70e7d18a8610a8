package app

import (
	"shoal/internal/network/nodes"
	"shoal/relay/hls"
	"shoal/relay/vod"
)

// attachHLS serves live streams, replays and downloads.
func attachHLS(n *Node) error {
	recorded := shelf{n.library, n.lives, n.copies, back{n.catalog}, n.agent.ID()}
	replays, err := vod.New(recorded, n.source.Lives, n.source.Gate, n.log, n.metrics)
	if err != nil {
		return err
	}
	n.replays = replays
	replays.PassOn(n.copies)
	if n.hls, err = hls.New(n.source.Lives, n.source.Gate, replays, n.cfg.HLS, n.metrics); err != nil {
		return err
	}
	n.hls.Steer(pathways(n.board, n.cfg.PublicURL))
	replays.Steer(pathways(n.board, n.cfg.PublicURL))
	n.hls.Limit(n.source.Capacity)
	replays.Limit(n.source.Capacity, min(n.cfg.Limits.MemoryBytes()/64, 64<<20))
	n.mux.Handle(hls.Prefix, n.hls)
	n.mux.Handle(vod.DownloadPrefix, replays)
	return nil
}

// pathways returns a function that lists the nodes for HLS content steering. If this node has no
// URL of its own, it uses the instance's public URL, whose scheme shows whether pages use HTTPS.
func pathways(board *nodes.Board, public string) func() []hls.Pathway {
	return func() []hls.Pathway {
		all, site := board.Ways(), ""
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
