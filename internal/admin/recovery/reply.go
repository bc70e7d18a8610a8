package recovery

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"shoal/internal/network/httpd"
	"shoal/internal/sys/effect/watch"
)

// syncTimeout limits the wait for the disk's list. A withdrawal succeeds even if that disk hangs.
const syncTimeout = 5 * time.Second

// SyncBeforeReply delays the reply to a withdrawal (a request that takes content or access away)
// until the list of restrictions on the disk includes it.
func (s *Scheduler) SyncBeforeReply(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || r.Method == http.MethodHead {
			next.ServeHTTP(w, r)
			return
		}
		ctx, proposed := watch.Withdrawals(r.Context())
		held := &heldReply{ResponseWriter: w, proposed: proposed, sync: func() { s.SyncDisk(ctx) }}
		next.ServeHTTP(held, r.WithContext(ctx))
		held.await()
	})
}

// PrepareBackup must be called before a backup is written. It brings the list of restrictions up to
// date, because a later list finds what was withdrawn by comparison with the previous one.
func (s *Scheduler) PrepareBackup(ctx context.Context) {
	for _, k := range s.keepers {
		k.needed.Store(true) // once a backup exists, each location needs a list
	}
	s.SyncDisk(ctx)
}

// SyncDisk updates the list of restrictions in each location. A keeper is the goroutine that writes
// one location's list. SyncDisk waits until the disk's keeper has tried to write it. It does not
// wait for the bucket's keeper, because the bucket may be far away.
func (s *Scheduler) SyncDisk(ctx context.Context) {
	// The first keeper is the disk's. The second, if there is one, is the bucket's. A request is a
	// channel, which the keeper closes after its next update.
	for _, k := range s.keepers[1:] {
		select {
		case k.requests <- make(chan struct{}):
		default:
		}
	}
	k := s.keepers[0]
	if !k.isNeeded() || !k.running.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	done := make(chan struct{})
	select {
	case k.requests <- done:
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// heldReply calls sync before it sends anything that follows a withdrawal.
type heldReply struct {
	http.ResponseWriter
	proposed *atomic.Bool
	sync     func()
}

var _ httpd.ResponseWrapper = (*heldReply)(nil)

// await calls sync if the handler has proposed a withdrawal since the last call.
func (h *heldReply) await() {
	if h.proposed.Swap(false) {
		h.sync()
	}
}

func (h *heldReply) WriteHeader(status int) {
	h.await()
	h.ResponseWriter.WriteHeader(status)
}

func (h *heldReply) Write(p []byte) (int, error) {
	h.await()
	return h.ResponseWriter.Write(p)
}

// Unwrap supports http.ResponseController.
func (h *heldReply) Unwrap() http.ResponseWriter { return h.ResponseWriter }
