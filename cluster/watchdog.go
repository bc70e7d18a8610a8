package cluster

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// stallTime is how long a write may take before somebody should look at the disk.
const stallTime = 2 * time.Second

// watchdog notices writes that do not come back. It has no goroutine, only timers while a write is on its way. A leader whose
// disk is frozen would lead for ever, since raft sends heartbeats beside its writes (hashicorp/raft issues 503, 666).
type watchdog struct {
	log    *slog.Logger
	stalls *prometheus.CounterVec // by what is written
	// excused says whether a write waits for something else than the disk, such as room on it.
	excused func(what string) bool
	// patience is how long a write may take until it counts as stalled; changed is called when stalled may have changed.
	patience time.Duration
	changed  func()

	count    atomic.Int32  // writes that have stalled and have not come back
	finished atomic.Uint64 // all writes that have come back
}

// stalled says whether a write has not come back for the patience.
func (w *watchdog) stalled() bool { return w.count.Load() > 0 }

// watch is called before a write to what, and done when it is over.
func (w *watchdog) watch(what string) (done func()) {
	start := time.Now()
	var late, over, stalled atomic.Bool
	warn := time.AfterFunc(stallTime, func() {
		if w.excused(what) || over.Load() {
			return
		}
		late.Store(true)
		w.stalls.WithLabelValues(what).Inc()
		w.log.Warn("disk is not responding; changes are paused", "writing", what, "since", start)
	})
	stall := time.AfterFunc(w.patience, func() {
		if w.excused(what) || !stalled.CompareAndSwap(false, true) {
			return
		}
		w.count.Add(1)
		w.changed()
	})
	return func() {
		over.Store(true)
		w.finished.Add(1)
		warn.Stop()
		if !stall.Stop() && !stalled.CompareAndSwap(false, true) {
			// The count may go up only after this; it is looked at again then.
			w.count.Add(-1)
			w.changed()
		}
		if late.Load() {
			w.log.Info("disk is responding again", "writing", what, "after", time.Since(start))
		}
	}
}
