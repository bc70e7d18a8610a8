package app

import (
	"shoal/relay/hls"
	"shoal/relay/lookup"
	"shoal/relay/vod"
)

// attachHLS serves live streams, replays and downloads.
func attachHLS(n *Node) error {
	recorded := lookup.Recordings{Self: n.agent.ID(), Library: n.library, Catalog: n.catalog, Lives: n.lives, Replicas: n.copies}
	replays, err := vod.New(recorded, n.source.Lives, n.source.Gate, n.log, n.metrics)
	if err != nil {
		return err
	}
	n.replays = replays
	replays.PassOn(n.copies)
	if n.hls, err = hls.New(n.source.Lives, n.source.Gate, replays, n.cfg.HLS, n.metrics); err != nil {
		return err
	}
	n.hls.Steer(lookup.Pathways(n.board, n.cfg.PublicURL))
	replays.Steer(lookup.Pathways(n.board, n.cfg.PublicURL))
	n.hls.Limit(n.source.Capacity)
	replays.Limit(n.source.Capacity, min(n.cfg.Limits.MemoryBytes()/64, 64<<20))
	n.mux.Handle(hls.Prefix, n.hls)
	n.mux.Handle(vod.DownloadPrefix, replays)
	return nil
}
