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
			all = append(all, candidate{s.id, address, s.conn.ConnectionStats().MinRTT, report})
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
	// Index 0 of relays and members stands for the node.
	relays, members, index := []candidate{{}}, []fanout.Member{{Slots: rootSlots}}, map[string]int{}
	complaints := map[string]int{}
	for _, c := range allRelays {
		if i := slices.IndexFunc(c.report.Places, func(p link.Place) bool { return p.Stream == stream }); i >= 0 {
			index[c.id] = len(relays)
			relays, members = append(relays, c), append(members, fanout.Member{Slots: c.report.Places[i].Slots})
			// Count the relay's complaints, unless it has so many that the fault is probably its own.
			for _, id := range c.report.Failed {
				if len(c.report.Failed) < maxComplaints {
					complaints[id]++
				}
			}
		}
	}
	previous := slices.Repeat([]int{fanout.None}, len(relays))
	for id, i := range index {
		p, placed := previousTree[id]
		if placed && p.parent == nil {
			previous[i] = 0 // the node
		} else if placed && index[p.parent.ID] != 0 { // the parent still receives the stream
			previous[i] = index[p.parent.ID]
		}
		// A relay with many complaints gets no children, unless one of its current children is satisfied.
		satisfied := func(child link.Peer) bool { return index[child.ID] != 0 && !relays[index[child.ID]].reportsFailure(id) }
		if complaints[id] >= maxComplaints && !slices.ContainsFunc(p.children, satisfied) {
			members[i].Slots = 0
		}
	}
	// The time between two relays is unknown until they are linked, but it rarely exceeds the sum
	// of their round-trip times to the node.
	rtt := func(parent, child int) (time.Duration, bool) {
		return relays[parent].rtt + relays[child].rtt, parent == 0 || relays[parent].canFeed(&relays[child])
	}
	parents := fanout.Replan(members, rtt, previous)

	positions := map[string]position{}
	for i := 1; i < len(relays); i++ {
		pos := positions[relays[i].id]
		for at := i; at > 0; at = parents[at] {
			pos.depth++
		}
		if parents[i] > 0 {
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
