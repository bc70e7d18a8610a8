package pool

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/relay/fanout"
	"shoal/relay/volunteer/link"
)

// Relays pass a stream on to each other along a tree whose root is this node, so that the node does
// not have to send a copy to each. The node sends the other relays only digests (hashes) with which
// they verify the media. A slot is room for one child. A complaint is a relay's report that a
// parent has failed to supply it.

const (
	planInterval = time.Second
	// rootSlots is how many relays the node feeds directly. It leaves bandwidth worth about one
	// copy of the stream for sending digests to the other relays.
	rootSlots = 3
	// maxComplaints is the threshold for distrusting a relay. A relay gets no children while at
	// least this many relays report it as a failed parent, provided that all of its current
	// children are among them. If a relay itself reports this many failed parents, its reports are
	// ignored, because the fault is probably its own. Such a relay is still assigned parents, and
	// the node feeds it until one of those parents works.
	maxComplaints = 3
)

// candidate holds the planner's information about a relay.
type candidate struct {
	id      string
	address netip.AddrPort // as the node sees it
	rtt     time.Duration  // round-trip time to the node
	report  *link.Report
}

func (c *candidate) peer() link.Peer {
	return link.Peer{ID: c.id, Addresses: []string{c.address.String()}}
}

// reportsFailure reports whether c lists another relay as a failed parent.
func (c *candidate) reportsFailure(other string) bool { return slices.Contains(c.report.Failed, other) }

// canFeed reports whether c can be the parent of the given relay. Their addresses must have the
// same family and scope, and the child must not have reported c as failed.
func (c *candidate) canFeed(child *candidate) bool {
	a, b := c.address.Addr(), child.address.Addr()
	sameScope := a.Is4() == b.Is4() && a.IsPrivate() == b.IsPrivate() && a.IsLoopback() == b.IsLoopback()
	return sameScope && !child.reportsFailure(c.id)
}

// position is a relay's place in a stream's tree.
type position struct {
	parent   *link.Peer // nil if the node is the parent
	depth    int
	children []link.Peer
}

// trees holds the positions by stream and relay.
type trees map[media.LiveID]map[string]position

// candidates returns the relays that follow this node's directives, sorted by ID.
func candidates(sessions []*session) (all []candidate) {
	for _, s := range sessions {
		from, usesQUIC := s.conn.RemoteAddr().(*net.UDPAddr) // a relay on TCP cannot be in a tree
		if report := s.report.Load(); usesQUIC && report.Primary {
			address := netip.AddrPortFrom(from.AddrPort().Addr().Unmap().WithZone(""), from.AddrPort().Port())
			all = append(all, candidate{id: s.id, address: address, rtt: s.conn.ConnectionStats().MinRTT, report: report})
		}
	}
	slices.SortFunc(all, func(a, b candidate) int { return cmp.Compare(a.id, b.id) })
	return all
}

// next replans the trees, using t as the previous plan. Each stream's tree holds the relays that
// receive the stream.
func (t trees) next(streams []link.Stream, all []candidate) trees {
	next := trees{}
	for _, s := range streams {
		if positions := planTree(s.ID, all, t[s.ID]); len(positions) > 1 { // one relay needs no tree
			next[s.ID] = positions
		}
	}
	return next
}

// planTree returns the position of each relay that receives a stream. Relays keep their previous
// parents where possible.
func planTree(stream media.LiveID, allRelays []candidate, previousTree map[string]position) map[string]position {
	r := receiversOf(stream, allRelays)
	r.removeDistrustedSlots(previousTree)
	parents := fanout.Replan(r.members, r.rtt, r.previousParents(previousTree))
	return positionsOf(r.relays, parents)
}

// nodeIndex is the index that stands for this node among the receivers.
const nodeIndex = 0

// receivers lists this node and the relays that receive one stream.
type receivers struct {
	relays  []candidate
	members []fanout.Member // the same machines, as package fanout sees them
	index   map[string]int  // each relay's index in both lists, by ID
}

func receiversOf(stream media.LiveID, allRelays []candidate) *receivers {
	r := &receivers{
		relays:  []candidate{nodeIndex: {}},
		members: []fanout.Member{nodeIndex: {Slots: rootSlots}},
		index:   map[string]int{},
	}
	for _, c := range allRelays {
		i := slices.IndexFunc(c.report.Places, func(p link.Place) bool { return p.Stream == stream })
		if i < 0 {
			continue
		}
		r.index[c.id] = len(r.relays)
		r.relays = append(r.relays, c)
		r.members = append(r.members, fanout.Member{Slots: c.report.Places[i].Slots})
	}
	return r
}

// complaints counts the complaints about each relay, by ID.
func (r *receivers) complaints() map[string]int {
	complaints := map[string]int{}
	for _, c := range r.relays[nodeIndex+1:] {
		if len(c.report.Failed) >= maxComplaints {
			continue // this relay complains so often that the fault is probably its own
		}
		for _, id := range c.report.Failed {
			complaints[id]++
		}
	}
	return complaints
}

// removeDistrustedSlots gives a relay with many complaints no children, unless one of its current
// children is satisfied.
func (r *receivers) removeDistrustedSlots(previousTree map[string]position) {
	complaints := r.complaints()
	for id, i := range r.index {
		isSatisfied := func(child link.Peer) bool {
			childIndex, receives := r.index[child.ID]
			return receives && !r.relays[childIndex].reportsFailure(id)
		}
		if complaints[id] >= maxComplaints && !slices.ContainsFunc(previousTree[id].children, isSatisfied) {
			r.members[i].Slots = 0
		}
	}
}

// previousParents returns the index of each receiver's previous parent. It is fanout.None for a new
// relay, or if the parent no longer receives the stream.
func (r *receivers) previousParents(previousTree map[string]position) []int {
	previous := slices.Repeat([]int{fanout.None}, len(r.relays))
	for id, i := range r.index {
		p, placed := previousTree[id]
		if !placed {
			continue
		}
		if p.parent == nil {
			previous[i] = nodeIndex
		} else if parentIndex, receives := r.index[p.parent.ID]; receives {
			previous[i] = parentIndex
		}
	}
	return previous
}

// rtt implements fanout.RTT. The time between two relays is unknown until they are linked, but it
// rarely exceeds the sum of their round-trip times to the node.
func (r *receivers) rtt(parent, child int) (time.Duration, bool) {
	canFeed := parent == nodeIndex || r.relays[parent].canFeed(&r.relays[child])
	return r.relays[parent].rtt + r.relays[child].rtt, canFeed
}

// positionsOf converts the index of each relay's parent to the relays' positions, by ID.
func positionsOf(relays []candidate, parents []int) map[string]position {
	positions := map[string]position{}
	for i := 1; i < len(relays); i++ {
		pos := positions[relays[i].id]
		for at := i; at > nodeIndex; at = parents[at] {
			pos.depth++
		}
		if parents[i] > nodeIndex {
			pos.parent = new(relays[parents[i]].peer())
			parent := positions[pos.parent.ID]
			parent.children = append(parent.children, relays[i].peer())
			positions[pos.parent.ID] = parent
		}
		positions[relays[i].id] = pos
	}
	return positions
}

// directiveFor adds a relay's positions to a directive.
func (t trees) directiveFor(id string, d link.Directive) *link.Directive {
	d.Streams = slices.Clone(d.Streams)
	for i := range d.Streams {
		s, p := &d.Streams[i], t[d.Streams[i].ID][id]
		s.Parent, s.Depth, s.Children = p.parent, p.depth, p.children
	}
	return &d
}
