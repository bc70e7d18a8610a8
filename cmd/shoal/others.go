package main

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"shoal/cluster"
	"shoal/cluster/ca"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/federation/rest"
	"shoal/internal/live"
	"shoal/internal/live/audience"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/network/control"
	"shoal/internal/network/nodes"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/copies"
	"shoal/relay/hls"
	"shoal/relay/peer"
)

// whereabouts remembers for a moment where the lives are that are on the air: it is asked for every request.
type whereabouts struct {
	lives *broadcast.Lives
	fleet *fleet
	index func() uint64

	mu    sync.Mutex
	at    time.Time
	state uint64
	nodes map[media.LiveID][]string
}

// fresh is how long it is remembered while the state stays the same.
const fresh = 500 * time.Millisecond

// ways are the nodes to take a live from, the best first.
func (w *whereabouts) ways(id media.LiveID) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := w.index(); i != w.state || time.Since(w.at) > fresh {
		w.state, w.at, w.nodes = i, time.Now(), map[media.LiveID][]string{}
		living := w.fleet.living()
		for _, s := range w.lives.Running() {
			if s.Node != "" {
				w.nodes[s.ID] = peer.Route(s.ID, w.fleet.id, s.Node, living)
			}
		}
	}
	return w.nodes[id]
}

// source is the first of them.
func (w *whereabouts) source(id media.LiveID) (string, bool) {
	if all := w.ways(id); len(all) > 0 {
		return all[0], true
	}
	return "", false
}

// others are the rest.
func (w *whereabouts) others(id media.LiveID) []string {
	all := w.ways(id)
	return all[min(1, len(all)):]
}

// hub are the lives that can be watched here: those of this node, and those that it can have come.
type hub struct{ *peer.Relay }

var _ hls.Follower = hub{}

// pathways are the nodes between which viewers are spread. A node without an address of its own is reached by the instance's,
// public, which tells whether pages come by https.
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
				Up: w.Alive && !w.Draining, Leaving: w.Alive && w.Draining, Load: w.Load,
			}
			if w.Self && w.URL == "" {
				out[i].URL = public
			}
		}
		return out
	}
}

// places are where pages may have media from: the nodes.
func places(board *nodes.Board) func() []string {
	return func() []string {
		var all []string
		for _, w := range board.Ways() {
			if w.URL != "" {
				all = append(all, w.URL)
			}
		}
		return all
	}
}

// ways are the nodes that encoders may reach.
func ways(board *nodes.Board) func() []rest.Way {
	return func() []rest.Way {
		var all []rest.Way
		for _, w := range board.Ways() {
			if w.Alive && !w.Draining {
				all = append(all, rest.Way{Node: w.Node, Self: w.Self, Site: w.Site, URL: w.URL, RTMP: w.RTMP})
			}
		}
		return all
	}
}

// held are the lives in this node's memory.
func held(h *live.Hub, relay *peer.Relay, watched *audience.Audience) func() []nodes.Held {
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
			})
		}
		return all
	}
}

// shelves are the nodes that keep recordings.
func (f *fleet) shelves(ctx context.Context) ([]copies.Node, error) {
	all, err := f.members.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	out := make([]copies.Node, len(all))
	for i, n := range all {
		out[i] = copies.Node{ID: n.ID, Media: n.Role == members.Media, Draining: n.Draining}
	}
	return out, nil
}

// storage deletes on all nodes.
type storage struct {
	*blob.Store
	copies *copies.Copies
}

// Remove implements rest.Storage.
func (s storage) Remove(session string) error { return s.copies.Remove(session) }

// RemovePosters implements rest.Storage.
func (s storage) RemovePosters(video string) error { return s.copies.RemovePosters(video) }

// office lets admins do what the command line can.
type office struct{ console }

var _ rest.Cluster = office{}

// Tokens implements rest.Cluster.
func (o office) Tokens(ctx context.Context) ([]rest.JoinToken, error) {
	all, err := o.fleet.members.Tokens(ctx, o.fleet.creds.Now())
	if err != nil {
		return nil, err
	}
	out := make([]rest.JoinToken, len(all))
	for i, t := range all {
		out[i] = rest.JoinToken{ID: t.ID, Role: string(t.Role), Expires: t.Expires, Uses: t.Uses}
	}
	return out, nil
}

// CreateToken implements rest.Cluster.
func (o office) CreateToken(ctx context.Context, role string, ttl time.Duration, uses int) (rest.JoinToken, error) {
	t, err := o.Token(ctx, control.TokenRequest{Role: role, TTL: ttl, Uses: uses})
	if err != nil {
		return rest.JoinToken{}, err
	}
	k, err := ca.ParseToken(t.Token)
	return rest.JoinToken{ID: k.ID, Role: role, Expires: t.Expires, Uses: max(uses, 1), Text: t.Token}, err
}

// RevokeToken implements rest.Cluster.
func (o office) RevokeToken(ctx context.Context, id string) error {
	return o.fleet.members.RevokeToken(ctx, id)
}

// refusal makes a refusal of what the console says to a person.
func (o office) refusal(err error) error {
	var known *state.Refusal
	if err == nil || errors.As(err, &known) || errors.Is(err, state.ErrUnavailable) || errors.Is(err, state.ErrUnknownOutcome) {
		return err
	}
	return &state.Refusal{Code: "cluster", Text: err.Error()}
}

// Promote implements rest.Cluster.
func (o office) Promote(ctx context.Context, id string) error {
	return o.refusal(o.console.Promote(ctx, id))
}

// Drain implements rest.Cluster. A page does not wait until the node is empty: it shows what is left.
func (o office) Drain(ctx context.Context, id string, on bool) error { return o.mark(ctx, id, on) }

// Remove implements rest.Cluster.
func (o office) Remove(ctx context.Context, id string) error {
	return o.refusal(o.console.Remove(ctx, id))
}

// quorum is how raft stands, for the picture.
func quorum(n *cluster.Node) func() nodes.Quorum {
	return func() nodes.Quorum {
		q := nodes.Quorum{Leader: n.Leader(), Reached: n.Quorum(), Generation: n.Generation(), Commands: n.Versions().Commands}
		for _, s := range n.Servers() {
			q.Servers = append(q.Servers, nodes.Server(s))
		}
		return q
	}
}

// picture lists the members for the picture.
func (f *fleet) picture(ctx context.Context) ([]nodes.Member, error) {
	all, err := f.members.Nodes(ctx)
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

// wires are the links to the others, for the picture.
func (f *fleet) wires() []nodes.Link {
	var all []nodes.Link
	for _, s := range f.network.Status() {
		all = append(all, nodes.Link{
			ID: s.ID, Alive: s.Alive, Since: s.Since, LastHeard: s.LastHeard, Address: s.Address, RTT: s.RTT,
			SentBytes: s.SentBytes, ReceivedBytes: s.ReceivedBytes,
		})
	}
	return all
}

// running are the nodes that record a broadcast that is on the air.
func running(l *broadcast.Lives) func(session string) []string {
	return func(session string) []string {
		for _, s := range l.Running() {
			if s.Session == session {
				return []string{s.Node, s.Shadow}
			}
		}
		return nil
	}
}

var _ broadcast.Catcher = recordings{}

// Catch implements broadcast.Catcher.
func (r recordings) Catch(ctx context.Context, session, node string, before uint64) error {
	return r.copies.Catch(ctx, session, node, before)
}

// nobody is the network of a node that is set up to be alone.
type nobody struct{}

// Alive implements copies.Network.
func (nobody) Alive(string) bool { return false }

// Open implements copies.Network.
func (nobody) Open(context.Context, string, string) (net.Conn, error) { return nil, errAlone }
