package cluster

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// slowWriteThreshold is how long a write may take before a warning is logged.
const slowWriteThreshold = 2 * time.Second

// watchdog detects hung disk writes, using timers that run only during a write. Raft sends
// heartbeats independently of its writes, so a leader with a frozen disk would otherwise lead
// forever (hashicorp/raft issues 503 and 666).
type watchdog struct {
	log    *slog.Logger
	stalls *prometheus.CounterVec // by target: log or state
	// isSlowExpected reports whether writes are slow for another reason, such as a full disk.
	isSlowExpected func(target string) bool
	// timeout is how long a write may run before it counts as stalled. The changed callback is
	// called whenever the result of the stalled method may have changed.
	timeout time.Duration
	changed func()

	slowWrites     atomic.Int32  // writes that have exceeded slowWriteThreshold and not returned
	stalledWrites  atomic.Int32  // stalled writes that have not returned
	finishedWrites atomic.Uint64 // number of writes that have returned
}

// stalled reports whether a write has been running for longer than timeout.
func (w *watchdog) stalled() bool { return w.stalledWrites.Load() > 0 }

// slow reports whether a write has been running for longer than slowWriteThreshold.
func (w *watchdog) slow() bool { return w.slowWrites.Load() > 0 }

// watch starts timing a write to the target, which is "log" or "state". The caller must call done
// when the write returns.
func (w *watchdog) watch(target string) (done func()) {
	start := time.Now()
	// The write's timers race with done, and each flag decides one race: the first to set the flag
	// wins. If the timer wins, it adds the write to slowWrites or stalledWrites, and done must
	// subtract it. If done wins, the timer does nothing.
	var slowDecided, stallDecided atomic.Bool
	warn := time.AfterFunc(slowWriteThreshold, func() {
		if w.isSlowExpected(target) || !slowDecided.CompareAndSwap(false, true) {
			return
		}
		w.slowWrites.Add(1)
		w.stalls.WithLabelValues(target).Inc()
		w.log.Warn("disk is not responding; changes are paused", "writing", target, "since", start)
	})
	stall := time.AfterFunc(w.timeout, func() {
		if w.isSlowExpected(target) || !stallDecided.CompareAndSwap(false, true) {
			return
		}
		w.stalledWrites.Add(1)
		w.changed()
	})
	return func() {
		w.finishedWrites.Add(1)
		warn.Stop()
		// If the stall timer has fired and was first to set the flag, take the write out of the count.
		if !stall.Stop() && !stallDecided.CompareAndSwap(false, true) {
			// The timer may increment the count after this decrement. That is harmless, because the
			// timer then calls w.changed again.
			w.stalledWrites.Add(-1)
			w.changed()
		}
		if !slowDecided.CompareAndSwap(false, true) {
			w.slowWrites.Add(-1)
			w.log.Info("disk is responding again", "writing", target, "after", time.Since(start))
		}
	}
}
