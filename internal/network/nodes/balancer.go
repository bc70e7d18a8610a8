package nodes

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"shoal/internal/network/rendezvous"
)

const (
	// arrivalTimeout is how long an assigned viewer counts if its node does not report it.
	arrivalTimeout = 10 * time.Second
	maxArrivals    = 4096 // per node

	// A node is overloaded from overloadThreshold on, if another has less load by at least
	// loadMargin.
	overloadThreshold = 0.9
	loadMargin        = 0.5
	// One in shedOneIn viewers leaves an overloaded node each time they ask. Load is a one-minute
	// average, so if all left at once, all would come back.
	shedOneIn = 4

	// A swarm is the viewers on one node who share a stream peer to peer. swarmSize is how many a
	// node gets before the next node starts a swarm. Each swarm takes at least one copy of the
	// stream from its node, which at this size is 2% of what its viewers receive. Any node can also
	// serve that many alone, if none of them uploads.
	swarmSize = 50
)

// Balancer assigns viewers to nodes. Nodes report their viewers with a delay, so it also counts
// those that it has just assigned. The zero value is ready for concurrent use.
type Balancer struct {
	mu                 sync.Mutex
	arrivals           map[string]*arrivals // by node
	overloadedRequests int                  // by viewers of overloaded nodes
}

// arrivals tracks the viewers who were assigned to one node, until its reported count includes
// them.
type arrivals struct {
	assigned []time.Time // not reported yet, oldest first
	reported int
}

// Assignment describes a viewer who needs a node.
type Assignment struct {
	// Routes are the nodes that the viewer can reach.
	Routes []Route
	// Site is that of the node at which the viewer arrived. Its nodes are preferred.
	Site string
	// Holders are the IDs of the nodes that store the recording. They are preferred above all.
	Holders []string
	// Current is the ID of the node that the viewer already uses, or "".
	Current string
	// Swarm is the UUID of the stream that the viewer shares with others, or "". Only viewers of
	// the same node can share, so such viewers are kept together.
	Swarm string
}

// Assign returns the ID of the node with the fewest viewers per core among the preferred nodes, or
// "" if none is online. A current viewer stays unless its node is draining or overloaded.
//
// A viewer who shares joins the largest swarm that has room instead, and leaves its own if all of
// its viewers fit there.
func (b *Balancer) Assign(a Assignment) string {
	routes := slices.DeleteFunc(slices.Clone(a.Routes), func(route Route) bool { return !route.Alive })
	if len(routes) == 0 {
		return ""
	}
	leastLoad := slices.MinFunc(routes, func(x, y Route) int { return cmp.Compare(x.Load, y.Load) }).Load
	overloaded := func(route Route) bool { return route.Load >= overloadThreshold && route.Load >= leastLoad+loadMargin }
	// penalty has one bit for each drawback, with the most serious as the highest.
	penalty := func(route Route) (p int) {
		for _, bad := range []bool{route.Full, route.Draining, overloaded(route), !slices.Contains(a.Holders, route.Node), route.Site != a.Site} {
			if p *= 2; bad {
				p++
			}
		}
		return p
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	density, room := map[string]float64{}, map[string]int{}
	for _, route := range routes {
		pending := b.pending(route, now)
		density[route.Node] = float64(route.Viewers+pending+1) / float64(max(1, route.Cores))
		room[route.Node] = swarmSize - route.heldStream(a.Swarm).Viewers - pending
	}
	swarmRank := swarmOrder(a.Swarm, routes, room)
	best := slices.MinFunc(routes, func(x, y Route) int {
		return cmp.Or(cmp.Compare(penalty(x), penalty(y)), cmp.Compare(swarmRank[y.Node], swarmRank[x.Node]), cmp.Compare(density[x.Node], density[y.Node]))
	})
	if i := slices.IndexFunc(routes, func(route Route) bool { return route.Node == a.Current }); i >= 0 {
		own, other := routes[i].heldStream(a.Swarm), best.heldStream(a.Swarm)
		merges := swarmRank[best.Node] > swarmRank[a.Current] && other.Delivery.Mesh > 0 && own.Viewers+other.Viewers <= swarmSize
		leaves := routes[i].Draining || merges
		if overloaded(routes[i]) {
			b.overloadedRequests++
			leaves = leaves || b.overloadedRequests%shedOneIn == 0
		}
		if !leaves || best.Full || best.Draining || overloaded(best) {
			return a.Current
		}
	}
	if q := b.arrivals[best.Node]; len(q.assigned) < maxArrivals {
		q.assigned = append(q.assigned, now)
	}
	return best.Node
}

// swarmOrder numbers the nodes whose swarms have room, with the highest number for the largest
// swarm. Ties are broken by hashing, so that all nodes agree before any has reported a viewer.
func swarmOrder(stream string, routes []Route, room map[string]int) map[string]int {
	if stream == "" {
		return nil
	}
	var open []string
	peers := map[string]int{}
	for _, route := range routes {
		if room[route.Node] > 0 {
			open, peers[route.Node] = append(open, route.Node), route.heldStream(stream).Delivery.Mesh
		}
	}
	open = rendezvous.Rank(stream, open)
	slices.SortStableFunc(open, func(x, y string) int { return cmp.Compare(peers[y], peers[x]) })
	order := map[string]int{}
	for i, node := range open {
		order[node] = len(open) - i
	}
	return order
}

// pending returns how many viewers were assigned to a node but are not in its count yet.
func (b *Balancer) pending(route Route, now time.Time) int {
	q := b.arrivals[route.Node]
	if q == nil {
		if b.arrivals == nil {
			b.arrivals = map[string]*arrivals{}
		}
		q = &arrivals{reported: route.Viewers}
		b.arrivals[route.Node] = q
	}
	expired, _ := slices.BinarySearchFunc(q.assigned, now.Add(-arrivalTimeout), time.Time.Compare)
	arrived := min(route.Viewers-q.reported, len(q.assigned))
	q.assigned, q.reported = q.assigned[max(expired, arrived):], route.Viewers
	return len(q.assigned)
}
