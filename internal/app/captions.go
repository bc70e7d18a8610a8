package app

import (
	"context"
	"path/filepath"

	"shoal/internal/event/livecaptions"
	"shoal/internal/media"
	"shoal/internal/storage/captiontimes"
)

// memoryPerCaptionReader, in bytes, turns the memory budget into a limit on readers of live captions.
const memoryPerCaptionReader = 128 << 10

// attachCaptions sets up live captions. servePush runs them.
func (n *streams) attachCaptions() {
	times := captiontimes.Reader{Catalog: n.catalog, Replicas: n.replicas, Trims: n.trims}
	const maxReaders = 1 << 20 // however much memory there is
	n.captions = livecaptions.New(livecaptions.Options{
		Dir: filepath.Join(n.cfg.Data, "captions"), MaxReaders: int(min(n.cfg.Limits.MemoryBytes()/memoryPerCaptionReader, maxReaders)),
		Hub: n.hub, Lives: n.lives, Catalog: n.catalog, Library: n.library, Settings: n.settings, Talks: n.talks,
		Timeline: times.Timeline, Peers: n.agent.OnlinePeers, Open: n.queue.GatedOpen(n.agent.Open), Log: n.log,
		Delayed: n.delays.IsDelayed,
		// Follow pulls the stream from the node that receives it.
		Follow: func(ctx context.Context, id media.LiveID) { _, _ = n.relay.Follow(ctx, id) },
	})
	n.later.captions.Bind(n.captions)
	n.agent.Handle(livecaptions.ServiceName, n.captions.Serve)
	n.captions.Mount(n.mux.Handle)
	n.mount(livecaptions.Link.Routes)
}
