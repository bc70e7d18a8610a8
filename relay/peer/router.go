package peer

import (
	"sync"
	"time"

	"shoal/internal/media"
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
	// Index returns a number that changes whenever the replicated state does.
	Index func() uint64

	mu      sync.Mutex
	updated time.Time
	index   uint64
	routes  map[media.LiveID][]string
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

func (r *Router) route(id media.LiveID) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := r.Index(); i != r.index || time.Since(r.updated) > routeTTL {
		r.index, r.updated, r.routes = i, time.Now(), map[media.LiveID][]string{}
		online := r.Online()
		for stream, owner := range r.Owners() {
			r.routes[stream] = Route(stream, r.Self, owner, online)
		}
	}
	return r.routes[id]
}
