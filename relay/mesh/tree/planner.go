// Package tree arranges the peers of the viewer mesh into distribution trees. A swarm is the group
// of peers that watch one rendition. In each tree, a root gets parts from the node (the server),
// and every peer pushes them to its children. The package has no I/O or clock.
//
// The node plans centrally because it already has a connection to every peer: it learns of a
// departure at once, and can rule out cycles and bound the depth without a distributed protocol.
package tree

import (
	"maps"
	"math"
	"slices"
	"time"

	"shoal/relay/mesh/wire"
)

const (
	// PlanInterval is how often the owner calls Plan.
	PlanInterval = 500 * time.Millisecond

	dropTTL = time.Minute // how long a dropped link is held against its two peers
	// relayDropTTL replaces dropTTL for the first dropped link between a viewer and a relay.
	// It is short because the relay may be the viewer's only possible parent. Each further drop
	// doubles the period, up to dropTTL.
	relayDropTTL  = 4 * time.Second
	maxFailures   = 6 // parents that a peer may lose before it gets no new links
	maxChildDrops = 3 // drops by children after which a peer loses all its children
)

// Planner holds the trees of one swarm. It is not safe for concurrent use. The zero value is empty.
type Planner struct {
	members  []*member // oldest first; Plan removes those that have left
	byID     map[wire.PeerID]*member
	networks map[string]*network
}

// member is a peer of the swarm. Its slot count is the number of children that it can feed, summed
// over all trees.
type member struct {
	id           wire.PeerID
	exclusionKey string
	offeredSlots int  // slots in the last report
	slots        int  // slots that may be used
	hasReceived  bool // has received parts from a peer
	isolated     bool // has lost maxFailures parents, and gets no new links
	isRelay      bool // a volunteer's server instead of a viewer; see SetRelay
	hasLeft      bool
	network      *network      // nil if unknown
	seeksLocal   bool          // prefers parents on its network
	rtt          time.Duration // round-trip time to the node, rounded to rttStep
	drops        map[wire.PeerID]drop
	vertices     [wire.Trees]vertex
	route        wire.Route // as last returned by Plan
	hasRoute     bool
}

// drop records that a link to another peer was closed.
type drop struct {
	at, ttl         time.Duration
	expired         bool // the TTL has passed; kept only to lengthen the next drop's TTL
	lostParent      bool // the other peer was this peer's parent
	reportedByChild bool // the other peer was a child, and reported the drop
}

func (d drop) hasExpiredBy(now time.Duration) bool { return now-d.at >= d.ttl }

// Change is a new route for a peer.
type Change struct {
	Peer  wire.PeerID
	Route wire.Route
}

// Join adds a peer as a root of every tree. Peers with the same non-empty exclusionKey are never
// linked.
func (p *Planner) Join(id wire.PeerID, exclusionKey string) {
	m := &member{id: id, exclusionKey: exclusionKey, rtt: unknownRTT, drops: map[wire.PeerID]drop{}}
	for tree := range m.vertices {
		m.vertices[tree] = vertex{member: m, tree: tree}
	}
	if p.byID == nil {
		p.byID = map[wire.PeerID]*member{}
	}
	p.members = append(p.members, m)
	p.byID[id] = m
}

// Leave removes a peer.
func (p *Planner) Leave(id wire.PeerID) {
	m := p.byID[id]
	if m == nil {
		return
	}
	for tree := range m.vertices {
		m.vertices[tree].detach()
		m.vertices[tree].trimChildren(0)
	}
	delete(p.byID, id)
	p.setNetwork(m, "") // removes the peer from its network
	m.hasLeft = true
}

// Len returns the number of peers.
func (p *Planner) Len() int { return len(p.byID) }

// Audience returns how many peers get a tree's parts through a peer, including itself.
func (p *Planner) Audience(id wire.PeerID, tree int) int {
	m := p.byID[id]
	if m == nil {
		return 0
	}
	return m.vertices[tree].size()
}

// Report records a peer's status.
func (p *Planner) Report(id wire.PeerID, r wire.Report) {
	if m := p.byID[id]; m != nil {
		m.offeredSlots = r.Slots
		m.hasReceived = m.hasReceived || r.Received > 0
	}
}

// Drop removes the links between two peers at the reporter's request, and reports whether they were
// linked.
func (p *Planner) Drop(now time.Duration, reporter, other wire.PeerID) bool {
	reporting, reported := p.byID[reporter], p.byID[other]
	if reporting == nil || reported == nil {
		return false
	}
	wasChild := reporting.leaveParent(reported)
	wasParent := reported.leaveParent(reporting)
	if !wasChild && !wasParent {
		return false
	}
	ttl := dropTTL
	if reporting.isRelay || reported.isRelay {
		// Double the TTL of the previous drop between the two, which is 0 if there was none.
		ttl = min(max(2*reporting.drops[other].ttl, relayDropTTL), dropTTL)
	}
	reporting.drops[other] = drop{at: now, ttl: ttl, lostParent: wasChild}
	// A child that has never received a part may be unreachable itself, so its report does not
	// count against the parent.
	reported.drops[reporter] = drop{at: now, ttl: ttl, lostParent: wasParent, reportedByChild: wasChild && reporting.hasReceived}
	return true
}

// Excuse is like Drop for a link that may have failed through the node's fault. It keeps the two peers
// apart only briefly, and counts against neither.
func (p *Planner) Excuse(now time.Duration, reporter, other wire.PeerID) bool {
	if !p.Drop(now, reporter, other) {
		return false
	}
	p.byID[reporter].drops[other] = drop{at: now, ttl: relayDropTTL}
	p.byID[other].drops[reporter] = drop{at: now, ttl: relayDropTTL}
	return true
}

// Plan repairs and improves the trees, and returns the routes that are new or have changed.
func (p *Planner) Plan(now time.Duration) []Change { return p.PlanLimited(now, math.MaxInt) }

// PlanLimited is like Plan, but moves at most maxMoves peers that have a parent. After a departure
// near a root, Plan replaces dozens of links at once, and a node with a slow uplink cannot relay
// their signaling in time.
func (p *Planner) PlanLimited(now time.Duration, maxMoves int) []Change {
	p.members = slices.DeleteFunc(p.members, func(m *member) bool { return m.hasLeft })
	for _, m := range p.members {
		m.applyDropLimits(now)
	}
	vertices := make([]*vertex, len(p.members))
	for tree := range wire.Trees {
		for i, m := range p.members {
			vertices[i] = &m.vertices[tree]
		}
		maxMoves -= arrange(now, vertices, maxMoves)
	}
	var changes []Change
	for _, m := range p.members {
		if changed := m.updateRoute(); changed || !m.hasRoute {
			m.hasRoute = true
			changes = append(changes, Change{m.id, m.route})
		}
	}
	return changes
}

func (m *member) leaveParent(parent *member) (removed bool) {
	for tree := range m.vertices {
		if v := &m.vertices[tree]; v.parent == &parent.vertices[tree] {
			v.detach()
			removed = true
		}
	}
	return removed
}

// applyDropLimits restricts a peer that has had too many dropped links recently. A peer that keeps
// losing parents gets no new links, and a peer that keeps losing children gets no slots.
func (m *member) applyDropLimits(now time.Duration) {
	m.expireDrops(now)
	lostParents, childDrops := m.countDrops(now)
	m.slots = m.offeredSlots
	m.isolated = lostParents >= maxFailures
	// A peer also loses its slots if too many children have dropped it. The limit is maxChildDrops,
	// or one in maxChildDrops of the peer's slots per tree if that is more, because a few of a
	// relay's many children always fail.
	childDropLimit := max(maxChildDrops, m.offeredSlots/(maxChildDrops*wire.Trees))
	if m.isolated || childDrops >= childDropLimit {
		m.slots = 0
	}
	// Stop preferring local parents after a failure. Peers that share an address cannot always
	// reach each other, for example behind carrier-grade NAT.
	m.seeksLocal = m.network != nil && m.network.size > 1 && lostParents == 0
}

// expireDrops marks the drops whose TTL has passed. An expired drop is remembered for another
// dropTTL, so that Drop can double its TTL next time.
func (m *member) expireDrops(now time.Duration) {
	maps.DeleteFunc(m.drops, func(_ wire.PeerID, d drop) bool { return now-d.at >= d.ttl+dropTTL })
	for id, d := range m.drops {
		if d.hasExpiredBy(now) {
			d.expired = true
			m.drops[id] = d
		}
	}
}

// countDrops counts the unexpired drops in which the peer lost a parent, and those that its
// children reported.
func (m *member) countDrops(now time.Duration) (lostParents, childDrops int) {
	for _, d := range m.drops {
		if d.hasExpiredBy(now) {
			continue
		}
		if d.lostParent {
			lostParents++
		}
		if d.reportedByChild {
			childDrops++
		}
	}
	return lostParents, childDrops
}

// updateRoute copies the member's current positions into m.route, and reports whether any changed.
func (m *member) updateRoute() (changed bool) {
	for tree := range m.vertices {
		v, previous := &m.vertices[tree], m.route[tree]
		position := wire.Position{Depth: v.depth()}
		if v.parent != nil {
			position.Parent = v.parent.id
		}
		sameChildren := slices.EqualFunc(v.children, previous.Children, func(c *vertex, id wire.PeerID) bool { return c.id == id })
		if sameChildren && position.Parent == previous.Parent && position.Depth == previous.Depth {
			continue
		}
		for _, child := range v.children {
			position.Children = append(position.Children, child.id)
		}
		m.route[tree], changed = position, true
	}
	return changed
}
