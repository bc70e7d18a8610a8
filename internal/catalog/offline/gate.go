package offline

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"shoal/internal/network/carrier"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/effect"
)

// Changes that were queued without quorum may restrict or delete media. Nodes outside the venue do
// not know of them until the queue is committed. The gate therefore keeps media inside the venue
// until then.

// gateTimeout is how long a request for media waits for the queue to be committed.
const gateTimeout = 10 * time.Second

// gate tracks the connections that carry media out of the venue.
type gate struct {
	mu    sync.Mutex
	conns map[net.Conn]bool
}

// add tracks a connection until remove is called.
func (g *gate) add(c net.Conn) (remove func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.conns == nil {
		g.conns = map[net.Conn]bool{}
	}
	g.conns[c] = true
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.conns, c)
	}
}

// resetAll closes the connections, and discards what they have not delivered.
func (g *gate) resetAll() {
	g.mu.Lock()
	conns := g.conns
	g.conns = nil
	g.mu.Unlock()
	for c := range conns {
		if s, ok := c.(carrier.Stream); ok {
			s.Reset(0) // 0 is the error code that the other node receives
		}
		_ = c.Close()
	}
}

// Gated wraps the handler of a service that sends media to other nodes. A node outside the venue is
// served only once the queue is committed, and is disconnected if a user withdraws media meanwhile.
func (q *Queue) Gated(serve func(node string, c net.Conn)) func(node string, c net.Conn) {
	return func(node string, c net.Conn) {
		if q.InVenue(node) {
			serve(node, c)
			return
		}
		untrack := q.gate.add(c)
		defer untrack()
		ctx, cancel := context.WithTimeout(context.Background(), gateTimeout)
		err := q.commitVideos(ctx)
		cancel()
		if err != nil {
			_ = c.Close()
			return
		}
		serve(node, c)
	}
}

// GatedOpen wraps the function with which this node connects to others in order to send them media.
// It connects to a node outside the venue only once the queue is committed.
func (q *Queue) GatedOpen(open rpc.Open) rpc.Open {
	return func(ctx context.Context, node, service string) (net.Conn, error) {
		if !q.InVenue(node) {
			if err := q.commitVideos(ctx); err != nil {
				return nil, err
			}
		}
		return open(ctx, node, service)
	}
}

// withholdsMedia reports whether the queue has changes that other nodes must learn of before they
// get any media. Outside a venue, an event continues on all nodes that can reach each other, so only
// withdrawals count.
func (q *Queue) withholdsMedia() bool {
	if q.Enabled() { // this node is in a venue
		return q.ChangesVideos()
	}
	return slices.ContainsFunc(q.entries(), func(e entry) bool {
		r, _ := ruleOf(e.command)
		limitsAudience := e.Basis != nil && len(e.Basis.Limits) > 0
		return e.Video != "" && (limitsAudience || r.withdraws == effect.Always || r.subject == effect.Trim)
	})
}

// ChangesVideos reports whether this board or another has queued changes to streams or replays.
func (q *Queue) ChangesVideos() bool {
	pending := q.store.pending.Load()
	return pending.Batch.lastVideoChange() > 0 || len(pending.Copies) > 0
}

// commitVideos commits the queue if it withholds media.
func (q *Queue) commitVideos(ctx context.Context) error {
	// More changes can be queued during a commit, so repeat until none are left.
	for q.withholdsMedia() {
		const evenIfEmpty = false
		if err := q.commit(ctx, evenIfEmpty); err != nil {
			return err
		}
	}
	return nil
}
