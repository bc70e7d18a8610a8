package app

import (
	"context"

	"shoal/federation/links"
	"shoal/internal/media"
	"shoal/relay"
	"shoal/relay/hls"
)

var _ hls.PublishedGate = gate{}

// Published implements hls.PublishedGate.
func (g gate) Published(id media.LiveID) bool {
	v, ok := g.Video(string(id))
	return ok && links.OnAir(v)
}

// listedSegments returns the length of a running stream's classic playlist, pulling the stream from
// another node if necessary. It returns false if this node cannot get the stream.
func (n *Node) listedSegments(ctx context.Context, uuid string) (int, bool) {
	if !n.agent.Standalone() && !n.agent.Carries() {
		return 0, false
	}
	stream, err := n.source.Find(ctx, relay.Request{Stream: media.LiveID(uuid)})
	if err != nil {
		return 0, false
	}
	if w := stream.Window(media.Main); w != nil && !w.Ended {
		return len(w.Classic()), true
	}
	return 0, true
}
