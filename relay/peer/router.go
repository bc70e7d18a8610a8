package peer

import (
	"sync"
	"time"

	"shoal/internal/media"
	"shoal/internal/network/nodes"
)

// routeTTL is how long routes are cached while the replicated state is unchanged.
const routeTTL = 500 * time.Millisecond

// Router chooses the upstream nodes of each live stream. It caches its answers, because it is
// consulted for every viewer request. It is safe for concurrent use.
type Router struct {
	Self string
	// Owners returns the ingest node of each running stream.
	Owners func() map[media.LiveID]string
	// Online returns the reachable nodes that carry media.
	Online func() []Node
	// Index returns a number that changes whenever the replicated state changes.
	Index func() uint64
	// Topology returns the links between the nodes, from which each stream's tree is planned. If
	// Topology is nil or returns false, the Router falls back to the Route function, as older
	// releases do.
	Topology func() ([]nodes.Vertex, bool)
	// Shadow returns a stream's standby node, or "" if it has none. It is required if Topology is
	// set.
	Shadow func(media.LiveID) string

	mu        sync.Mutex
	updatedAt time.Time
	index     uint64
	owners    map[media.LiveID]string
	routes    map[media.LiveID][]string
}

// Source returns the preferred upstream node, for Options.Source.
func (r *Router) Source(id media.LiveID) (string, bool) {
	if all := r.route(id); len(all) > 0 {
		return all[0], true
	}
	return "", false
}

// Others returns the fallback upstream nodes, for Options.Others.
func (r *Router) Others(id media.LiveID) []string {
	all := r.route(id)
	return all[min(1, len(all)):]
}

// route returns a stream's upstream nodes, best first, or nil if the stream has no ingest node.
func (r *Router) route(id media.LiveID) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := r.Index(); i != r.index || time.Since(r.updatedAt) > routeTTL {
		r.index, r.updatedAt, r.owners, r.routes = i, time.Now(), r.Owners(), map[media.LiveID][]string{}
	}
	if owner, ok := r.owners[id]; ok && r.routes[id] == nil {
		r.routes[id] = r.plan(id, owner)
	}
	return r.routes[id]
}

func (r *Router) plan(id media.LiveID, owner string) []string {
	if r.Topology != nil && owner != r.Self {
		if all, ok := r.Topology(); ok {
			if route := treeRoute(id, r.Self, owner, r.Shadow(id), all); route != nil {
				return route
			}
		}
	}
	return Route(id, r.Self, owner, r.Online())
}
