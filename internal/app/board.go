package app

import (
	"context"
	"time"

	"shoal/cluster"
	"shoal/internal/live"
	"shoal/internal/live/audience"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/relay/peer"
)

// setUpBoard builds the view of all nodes' load and health, for steering and the admin pages.
func (n *Node) setUpBoard(context.Context) error {
	o := nodes.Options{
		Self: n.agent.ID(), Name: n.agent.Name(), Version: n.opts.Version, URL: n.cfg.Cluster.URL, Started: n.started,
		RTMPPort: n.port("rtmp"), HTTPPort: n.port("http"), HTTPSPort: n.port("https"), HTTPAddr: n.boundAddr("http"),
		Disk:    func() (free, total int64, low bool) { d := n.store.Disk(); return d.Free, d.Total, d.Low },
		Full:    func() bool { return n.capacity.Status().Full },
		Held:    held(n.hub, n.relay, n.audience, n.delivery),
		Viewers: func() int { return n.audience.Total(time.Now()) },
		Told:    n.federation.RemoteViewers,
		Quorum:  quorum(n.cluster), Log: n.log,
	}
	if !n.agent.Standalone() {
		o.Members, o.Network, o.Links = n.picture, n.agent.Transport(), n.wires
		o.Claim = func(live string) (owner, shadow string, ok bool) {
			st, ok := n.lives.Get(media.LiveID(live))
			return st.Node, st.Shadow, ok
		}
	}
	n.board = nodes.New(o)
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

// quorum returns a function that reports the Raft status for the board.
func quorum(n *cluster.Node) func() nodes.Quorum {
	return func() nodes.Quorum {
		q := nodes.Quorum{Leader: n.Leader(), Reached: n.Quorum(), Generation: n.Generation(), Commands: n.Versions().Commands}
		for _, s := range n.Servers() {
			q.Servers = append(q.Servers, nodes.Server(s))
		}
		return q
	}
}

// picture lists the cluster's members for the board.
func (n *Node) picture(ctx context.Context) ([]nodes.Member, error) {
	all, err := n.agent.Members(ctx)
	if err != nil {
		return nil, err
	}
	out := make([]nodes.Member, len(all))
	for i, n := range all {
		out[i] = nodes.Member{
			ID: n.ID, Name: n.Name, Role: string(n.Role), Addresses: n.Addresses, Site: n.Site, URL: n.URL, RTMP: n.RTMP,
			Version: n.Version, Commands: n.Can().Commands, Draining: n.Draining, Joined: n.Joined,
		}
	}
	return out, nil
}

// wires lists the links to other nodes for the board.
func (n *Node) wires() []nodes.Link {
	var all []nodes.Link
	for _, s := range n.agent.Transport().Status() {
		all = append(all, nodes.Link{
			ID: s.ID, Alive: s.Alive, Since: s.Since, LastHeard: s.LastHeard, Address: s.Address, RTT: s.RTT,
			SentBytes: s.SentBytes, ReceivedBytes: s.ReceivedBytes,
		})
	}
	return all
}

// onlinePeers lists the IDs of the other media nodes that are online.
func (n *Node) onlinePeers() (ids []string) {
	online, _ := n.agent.MediaNodes()
	for _, m := range online {
		if m.ID != n.agent.ID() {
			ids = append(ids, m.ID)
		}
	}
	return ids
}
