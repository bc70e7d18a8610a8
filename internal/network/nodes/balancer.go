package nodes

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"shoal/internal/network/rendezvous"
)

const (
	// arrivalTimeout is how long a newly assigned viewer is counted while waiting for the node to
	// report that viewer.
	arrivalTimeout = 10 * time.Second
	maxArrivals    = 4096 // per node

	// A node is overloaded if its load is at least overloadThreshold and exceeds another node's
	// load by at least loadMargin.
	overloadThreshold = 0.9
	loadMargin        = 0.5
	// Of the assignment requests from viewers of an overloaded node, one in shedOneIn moves its
	// viewer. Load is a one-minute average, so moving every viewer would overshoot, and they would
	// all move back.
	shedOneIn = 4

	// A swarm is the group of viewers on one node who share a stream peer to peer. swarmSize is the
	// number of such viewers that a node gets before the next node starts a swarm. Each swarm
	// downloads at least one copy of the stream from its node. At this size, that copy is 2% of the
	// data that the swarm's viewers receive. Any node can also serve a whole swarm directly if none
	// of its viewers uploads.
	swarmSize = 50
)

// Balancer assigns viewers to nodes. Nodes report their viewers with a delay, so the Balancer also
// counts the viewers that it has just assigned. The zero value is ready for concurrent use.
type Balancer struct {
	mu                 sync.Mutex
	arrivals           map[string]*arrivals // by node
	overloadedRequests int                  // counts requests from viewers of overloaded nodes
}

// arrivals tracks the viewers who were assigned to one node, until its reported count includes
// them.
type arrivals struct {
	assigned []time.Time // not reported yet, oldest first
	reported int         // the viewer count that the node last reported
}

// Assignment describes a viewer who needs a node.
type Assignment struct {
	// Routes are the nodes that the viewer can reach.
	Routes []Route
	// Site is the site of the node that received the viewer's request. Nodes at this site are
	// preferred.
	Site string
	// Holders are the IDs of the nodes that store the recording. This preference outranks Site.
	Holders []string
	// Current is the ID of the node that the viewer already uses, or "".
	Current string
	// Swarm is the UUID of the stream that the viewer shares peer to peer, or "". Only viewers of
	// the same node can share a stream, so such viewers are kept together.
	Swarm string
}

// Assign returns the ID of the node with the fewest viewers per core among the preferred nodes, or
// "" if none is online. A current viewer stays unless its node is draining or overloaded.
//
// A peer-to-peer viewer is instead assigned to the largest swarm that has room. Such a viewer
// leaves its current swarm if that whole swarm would fit into the larger swarm.
func (b *Balancer) Assign(a Assignment) string {
	routes := slices.DeleteFunc(slices.Clone(a.Routes), func(route Route) bool { return !route.Alive })
	if len(routes) == 0 {
		return ""
	}
	leastLoad := slices.MinFunc(routes, func(x, y Route) int { return cmp.Compare(x.Load, y.Load) }).Load

	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	viewersPerCore, freeSlots := map[string]float64{}, map[string]int{}
	for _, route := range routes {
		pending := b.pending(route, now)
		// The 1 is the viewer who is being assigned, so that among empty nodes, more cores win.
		viewersPerCore[route.Node] = float64(route.Viewers+pending+1) / float64(max(1, route.Cores))
		freeSlots[route.Node] = swarmSize - route.heldStream(a.Swarm).Viewers - pending
	}
	// Choose the node with the lowest penalty, then the highest swarm rank, then the fewest viewers
	// per core.
	swarmRank := swarmOrder(a.Swarm, routes, freeSlots)
	best := slices.MinFunc(routes, func(x, y Route) int {
		return cmp.Or(
			cmp.Compare(a.penalty(x, leastLoad), a.penalty(y, leastLoad)),
			cmp.Compare(swarmRank[y.Node], swarmRank[x.Node]),
			cmp.Compare(viewersPerCore[x.Node], viewersPerCore[y.Node]),
		)
	})
	// A viewer whose node is online stays there, unless there is a reason to leave and the best node
	// can take the viewer.
	if i := slices.IndexFunc(routes, func(route Route) bool { return route.Node == a.Current }); i >= 0 {
		current := routes[i]
		isShed := b.sheds(current, leastLoad)
		shouldLeave := current.Draining || isShed || canMergeSwarms(a.Swarm, current, best, swarmRank)
		bestHasRoom := !best.Full && !best.Draining && !isOverloaded(best, leastLoad)
		if !shouldLeave || !bestHasRoom {
			return a.Current
		}
	}
	// b.pending has created an entry in b.arrivals for every route.
	if queue := b.arrivals[best.Node]; len(queue.assigned) < maxArrivals {
		queue.assigned = append(queue.assigned, now)
	}
	return best.Node
}

// isOverloaded reports whether a node is overloaded, given the lowest load of any online node.
func isOverloaded(route Route, leastLoad float64) bool {
	return route.Load >= overloadThreshold && route.Load >= leastLoad+loadMargin
}

// penalty sets one bit for each drawback of a route. More serious drawbacks use higher bits.
func (a *Assignment) penalty(route Route, leastLoad float64) (p int) {
	drawbacks := []bool{
		route.Full,
		route.Draining,
		isOverloaded(route, leastLoad),
		!slices.Contains(a.Holders, route.Node),
		route.Site != a.Site,
	}
	for _, bad := range drawbacks {
		p *= 2
		if bad {
			p++
		}
	}
	return p
}

// sheds counts a request from a viewer of an overloaded node, and reports whether it is the one in
// shedOneIn that moves its viewer. It returns false for other nodes. The caller must hold b.mu.
func (b *Balancer) sheds(current Route, leastLoad float64) bool {
	if !isOverloaded(current, leastLoad) {
		return false
	}
	b.overloadedRequests++
	return b.overloadedRequests%shedOneIn == 0
}

// canMergeSwarms reports whether a viewer should move in order to merge two swarms. The best node's
// swarm must rank higher, already have peers, and have room for all viewers of the current node.
func canMergeSwarms(stream string, current, best Route, swarmRank map[string]int) bool {
	currentSwarm, bestSwarm := current.heldStream(stream), best.heldStream(stream)
	hasPeers := bestSwarm.Delivery.Mesh > 0 // Mesh counts the viewers who share peer to peer
	fitsOneSwarm := currentSwarm.Viewers+bestSwarm.Viewers <= swarmSize
	return swarmRank[best.Node] > swarmRank[current.Node] && hasPeers && fitsOneSwarm
}

// swarmOrder numbers the nodes whose swarms have room, with the highest number for the largest
// swarm. The other nodes are left out, and so rank 0. Ties are broken by hashing, so that all nodes
// agree even before any node has reported a viewer.
func swarmOrder(stream string, routes []Route, freeSlots map[string]int) map[string]int {
	if stream == "" {
		return nil
	}
	var nodesWithRoom []string
	peerCounts := map[string]int{}
	for _, route := range routes {
		if freeSlots[route.Node] > 0 {
			nodesWithRoom = append(nodesWithRoom, route.Node)
			peerCounts[route.Node] = route.heldStream(stream).Delivery.Mesh
		}
	}
	nodesWithRoom = rendezvous.Rank(stream, nodesWithRoom)
	slices.SortStableFunc(nodesWithRoom, func(x, y string) int { return cmp.Compare(peerCounts[y], peerCounts[x]) })
	order := map[string]int{}
	for i, node := range nodesWithRoom {
		order[node] = len(nodesWithRoom) - i
	}
	return order
}

// pending returns how many viewers were assigned to a node but are not in its count yet.
func (b *Balancer) pending(route Route, now time.Time) int {
	queue := b.arrivals[route.Node]
	if queue == nil {
		if b.arrivals == nil {
			b.arrivals = map[string]*arrivals{}
		}
		queue = &arrivals{reported: route.Viewers}
		b.arrivals[route.Node] = queue
	}
	// Forget the oldest assignments: those that have timed out, or as many as the node's count has
	// grown by, whichever are more.
	expired, _ := slices.BinarySearchFunc(queue.assigned, now.Add(-arrivalTimeout), time.Time.Compare)
	arrived := min(route.Viewers-queue.reported, len(queue.assigned))
	queue.assigned, queue.reported = queue.assigned[max(expired, arrived):], route.Viewers
	return len(queue.assigned)
}
