package cluster

import (
	"context"
	"sync"
	"time"
)

const catchUpTimeout = 2 * time.Second

// catchUpGroup lets concurrent callers share one request to the leader.
type catchUpGroup struct {
	mu      sync.Mutex
	running chan struct{} // closed when the current round ends; nil if there is none
}

// CatchUp is a best-effort read barrier. Like Consistent, it waits until this node has applied the
// cluster's latest changes, but it reports no failure and returns at once if there is no quorum.
// Concurrent calls share one request to the leader, so CatchUp is safe to call on behalf of
// unauthenticated clients.
func (n *Node) CatchUp(ctx context.Context) {
	if n.isOnlyMember() || !n.Quorum() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	group := &n.catchUps
	// A round is one call to Consistent. If no round is running, the caller runs one and returns. A
	// round that is already running may have started before the change that the caller needs. The
	// caller waits for that round to end, and then runs or waits for a second round.
	for range 2 {
		group.mu.Lock()
		done := group.running
		if done == nil {
			done = make(chan struct{})
			group.running = done
			group.mu.Unlock()
			// Other callers rely on this round, so it must continue even if this caller
			// disconnects.
			roundCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), catchUpTimeout)
			_ = n.Consistent(roundCtx) // on failure the caller reads the state as it is
			cancel()
			group.mu.Lock()
			group.running = nil
			group.mu.Unlock()
			close(done)
			return
		}
		group.mu.Unlock()
		select {
		case <-done:
		case <-ctx.Done():
			return
		}
	}
}
