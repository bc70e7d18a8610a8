package app

import (
	"context"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/audience"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/relay/peer"
)

// setUpBoard builds the view of all nodes' load and health, for steering and the admin pages.
func (n *Node) setUpBoard(context.Context) error {
	o := nodes.Options{
		Version: n.opts.Version, Started: n.started,
		RTMPPort: n.port("rtmp"), HTTPPort: n.port("http"), HTTPSPort: n.port("https"), HTTPAddr: n.boundAddr("http"),
		Disk:    func() (free, total int64, low bool) { d := n.store.Disk(); return d.Free, d.Total, d.Low },
		Full:    func() bool { return n.capacity.Status().Full },
		Held:    held(n.hub, n.relay, n.audience, n.delivery),
		Viewers: func() int { return n.audience.Total(time.Now()) },
		Told:    n.federation.RemoteViewers,
	}
	if !n.agent.Standalone() {
		o.Claim = func(live string) (owner, shadow string, ok bool) {
			st, ok := n.lives.Get(media.LiveID(live))
			return st.Node, st.Shadow, ok
		}
	}
	n.board = n.agent.NewBoard(o)
	return nil
}

// held returns a function that lists the streams in this node's memory.
func held(h *live.Hub, relay *peer.Relay, watched *audience.Audience, delivery func(media.LiveID) nodes.Delivery) func() []nodes.Held {
	return func() []nodes.Held {
		following := map[media.LiveID]string{}
		if relay != nil {
			following = relay.Following()
		}
		var all []nodes.Held
		for _, s := range h.Streams() {
			from, follows := following[s.ID()]
			if s.Info().Ended {
				continue
			}
			all = append(all, nodes.Held{
				Live: string(s.ID()), Owned: !follows, Followed: follows, From: from, Viewers: watched.Count(string(s.ID()), time.Now()),
				Delivery: delivery(s.ID()),
			})
		}
		return all
	}
}
