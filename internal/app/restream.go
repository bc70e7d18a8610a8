package app

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/live/breaks"
	"shoal/internal/media"
	"shoal/relay/restream"
)

// attachRestream forwards streams to other servers.
func (n *outputs) attachRestream() {
	f := restream.NewWithCapacity(n.source.Lives, n.source.Capacity, n.metrics)
	n.mount(f.Register(n.jobs, restream.Options{
		Radio: n.radioFeeds, Break: n.breakMessage, Sandbox: n.sandbox, Log: n.log,
		Privacy: n.privacyOf, Origins: n.origins, Uplink: n.uplink,
		// An older ingest node would speak RTMP to an Icecast server.
		Upgraded:          n.upgradedTo(state.CommandSet040),
		SupportsKeepFrame: n.upgradedTo(state.CommandSet050),
	}))
}

// privacyOf implements restream.Options.Privacy.
func (n *streams) privacyOf(id media.LiveID) catalog.Privacy {
	v, ok := n.library.Video(string(id))
	if !ok {
		return catalog.Private // the safest assumption for an unknown video
	}
	return v.Privacy
}

// breakMessage returns the message of a stream's break, and whether the stream is on a break. It
// implements restream.Options.Break.
func (n *streams) breakMessage(ctx context.Context, id media.LiveID) (string, bool) {
	// With a safety delay, go by the break that viewers currently see, and not by the source's
	// state.
	if p, ok := n.delays.Playout(id); ok {
		return p.BreakMessage, p.OnBreak && p.Interrupted
	}
	if !n.lives.IsPaused(id) {
		return "", false
	}
	return breaks.Message(ctx, n.settings, id), true
}
