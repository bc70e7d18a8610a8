package peer

import (
	"cmp"
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/internal/network/rendezvous"
	"shoal/relay/fanout"
)

// maxLocalRTT is the longest round-trip time within a local network. A slower link between two
// private addresses is assumed to be a VPN.
const maxLocalRTT = 10 * time.Millisecond

// graph holds the nodes that may carry one stream, with its ingest node first.
type graph []nodes.Vertex

// treeRoute returns the upstream nodes for the node named self, best first.
//
// The first entry is the node's parent in the stream's tree. The second is the parent that the node
// would get if the first parent failed. The last is the owner, which is the ingest node. Duplicates
// are removed. The result is nil if the tree does not reach the node.
func treeRoute(live media.LiveID, self, owner, standby string, all []nodes.Vertex) []string {
	g := newGraph(live, owner, all)
	parent, ok := g.parent(self, standby)
	if !ok {
		return nil
	}
	route := []string{parent}
	if parent != owner {
		g = slices.DeleteFunc(g, func(v nodes.Vertex) bool { return v.ID == parent })
		if next, ok := g.parent(self, standby); ok {
			route = append(route, next)
		}
	}
	return slices.Compact(append(route, owner))
}

// newGraph builds the graph for one stream. It orders the nodes differently for each stream, so
// that the relaying work is spread over the nodes. It omits unreachable nodes unless they are
// behind NAT. A node behind NAT may be reachable from other nodes even if this node cannot reach
// it.
func newGraph(live media.LiveID, owner string, all []nodes.Vertex) (g graph) {
	byID := map[string]nodes.Vertex{}
	var others []string
	for _, v := range all {
		// Connectivity is a node's report of its links. A node without one counts as unreachable.
		byID[v.ID] = v
		if v.ID != owner && (v.Connectivity != nil || graph(all).isBehindNAT(v.ID)) {
			others = append(others, v.ID)
		}
	}
	root := byID[owner]
	root.ID = owner
	g = append(g, root)
	for _, id := range rendezvous.Rank(string(live), others) {
		g = append(g, byID[id])
	}
	return g
}

// parent returns self's parent in the planned tree, or false if the tree does not reach self.
func (g graph) parent(self, standby string) (string, bool) {
	index := slices.IndexFunc(g, func(v nodes.Vertex) bool { return v.ID == self })
	if index < 0 {
		return "", false
	}
	parent := fanout.Plan(g.members(standby), g.rtt)[index]
	if parent == fanout.None {
		return "", false
	}
	return g[parent].ID, true
}

// members describes the nodes to the planner. Slots is how many copies of the stream a node can send
// outside its LAN, and Spare is how many more it accepts if no node has a free slot. The planner
// places the stream's standby node before the other nodes.
func (g graph) members(standby string) []fanout.Member {
	var bitRate int64
	if g[0].Connectivity != nil {
		bitRate = g[0].Ingest // what the ingest node receives; 0 stands for no limit
	}
	members, behindNAT := make([]fanout.Member, len(g)), make([]bool, len(g))
	for i, v := range g {
		behindNAT[i] = g.isBehindNAT(v.ID)
	}
	for i, v := range g {
		m := fanout.Member{Network: v.Site, Spare: fanout.MaxChildren, Early: v.ID == standby}
		if behindNAT[i] {
			// A node behind NAT gets no slots.
			m.Network = cmp.Or(v.Site, g.privateNetwork(i, behindNAT))
		} else if v.Connectivity != nil && (i == 0 || !v.Draining) {
			// A draining node gets no slots, unless it is the ingest node (index 0).
			// Half of the uplink is reserved for the node's own viewers.
			m.Slots = fanout.Slots(v.Uplink/2, bitRate)
		}
		if v.Connectivity == nil {
			m.Spare = 0 // the node has not reported its connectivity, so it must not feed others
		}
		members[i] = m
	}
	members[0].Slots = max(members[0].Slots, 1) // the ingest node must send at least one copy
	return members
}

// isBehindNAT reports whether any node sees the given node as being behind NAT.
func (g graph) isBehindNAT(id string) bool {
	return slices.ContainsFunc(g, func(v nodes.Vertex) bool {
		link, _ := v.Neighbor(id)
		return link.BehindNAT
	})
}

// privateNetwork names the LAN of a node behind NAT, given the node's index in g. If any node on
// that LAN has a site configured, the name is that site. Otherwise it is the lowest node ID on the
// LAN.
func (g graph) privateNetwork(index int, behindNAT []bool) string {
	site, id := "", g[index].ID
	for i, v := range g {
		outbound, linked := g[index].Neighbor(v.ID)
		inbound, _ := v.Neighbor(g[index].ID)
		// Two nodes share a LAN if they reach each other quickly and without NAT in between.
		onSameLAN := linked && !outbound.BehindNAT && !inbound.BehindNAT && max(outbound.RTT, inbound.RTT) <= maxLocalRTT
		if behindNAT[i] && onSameLAN {
			// max prefers any site to "". Both choices give the same result on every node.
			site, id = max(site, v.Site), min(id, v.ID)
		}
	}
	return cmp.Or(site, id)
}

// rtt implements fanout.RTT. Two nodes are linked if each lists the other as a neighbor. If one
// node has not reported its connectivity, the other node's entry is enough.
func (g graph) rtt(parent, child int) (time.Duration, bool) {
	outbound, hasOutbound := g[parent].Neighbor(g[child].ID)
	inbound, hasInbound := g[child].Neighbor(g[parent].ID)
	// Connectivity is nil for a node that has not reported its neighbors.
	confirmed := (hasOutbound || g[parent].Connectivity == nil) && (hasInbound || g[child].Connectivity == nil)
	return max(outbound.RTT, inbound.RTT), confirmed && (hasOutbound || hasInbound)
}
