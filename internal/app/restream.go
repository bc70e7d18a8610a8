package app

import (
	"cmp"
	"context"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/live/breaks"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/relay/restream"
)

// attachRestream forwards streams to other servers.
func (n *outputs) attachRestream() {
	f := restream.New(n.source.Lives, n.metrics)
	f.Capacity = n.source.Capacity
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

// breakMessage implements restream.Options.Break.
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

// jobTopology implements jobs.Topology.
type jobTopology struct {
	n        *streams
	upgraded func() bool // an ingest node before 0.4.0 would ignore the gateway
}

func (t jobTopology) OnlinePeers() []string { return t.n.agent.OnlinePeers() }

func (t jobTopology) Nodes() []string { return t.n.agent.Nodes() }

func (t jobTopology) Owner(id media.LiveID) string {
	if s, ok := t.n.lives.Get(id); ok && s.State.IsOpen() {
		return cmp.Or(s.Node, t.n.agent.ID())
	}
	return ""
}

// Gateway picks the node that sends the restreams of the ingest node (owner): one that is outside
// the owner's private network. It keeps the current gateway if it can. The choice is not settled
// while a connected node has yet to report its link to the owner.
func (t jobTopology) Gateway(owner, current string) (gateway string, settled bool) {
	all, _ := t.n.statusBoard.Topology()
	i := slices.IndexFunc(all, func(v nodes.Vertex) bool { return v.ID == owner })
	if i < 0 || !t.upgraded() {
		return current, true
	}
	settled = true
	for _, v := range all {
		isOutside, linked := t.n.statusBoard.Outside(v.ID, owner)
		linked = linked && v.Connectivity != nil
		isOutside = isOutside && linked
		switch {
		case v.Draining || v.ID == owner: // not a candidate
		// Keep the current gateway even while it is unreachable.
		case v.ID == current && (isOutside || !linked):
			return current, true
		case isOutside:
			gateway = cmp.Or(gateway, v.ID)
		case !linked && t.n.agent.Alive(v.ID):
			settled = false
		}
	}
	return gateway, settled
}
