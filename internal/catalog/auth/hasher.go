package auth

import (
	"context"
	"runtime/debug"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// maxConcurrent limits the concurrent hashes. Each takes 19 MiB and a core.
	maxConcurrent = 2
	// maxWaiting limits the queue of hashes. A board could not finish a longer queue before a
	// browser times out.
	maxWaiting = 32
	// busyRetryDelay is the retry delay given to clients when the queue is full.
	busyRetryDelay = 5 * time.Second
	// freeDelay is how long after the last hash its memory is returned to the operating system.
	freeDelay = time.Second
)

// hasher computes password hashes with limited concurrency. It is safe for concurrent use.
type hasher struct {
	slots          chan struct{}
	durationMetric prometheus.Histogram

	mu        sync.Mutex
	active    int // hashes running or queued
	freeTimer *time.Timer
}

func newHasher(durationMetric prometheus.Histogram) *hasher {
	return &hasher{slots: make(chan struct{}, maxConcurrent), durationMetric: durationMetric}
}

// hash waits for a free slot and computes a hash. It returns *ThrottledError if the queue is full,
// or the context's error if ctx ends first. A hash that has started always finishes.
func (h *hasher) hash(ctx context.Context, p argonParams, password string, salt []byte, size int) ([]byte, error) {
	if !h.acquire() {
		return nil, &ThrottledError{busyRetryDelay}
	}
	defer h.release()
	select {
	case h.slots <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	defer func() { <-h.slots }()
	start := time.Now()
	sum := p.compute(password, salt, size)
	h.durationMetric.Observe(time.Since(start).Seconds())
	return sum, nil
}

// acquire reserves a place in the queue. It returns false if the queue is full.
func (h *hasher) acquire() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.active == maxConcurrent+maxWaiting {
		return false
	}
	h.active++
	return true
}

// release ends a computation, and schedules a call to free if no other computation is active.
// Otherwise the runtime would hold on to the hash's memory, which a small board needs for other
// things.
func (h *hasher) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.active--; h.active > 0 {
		return
	}
	if h.freeTimer == nil {
		h.freeTimer = time.AfterFunc(freeDelay, h.free)
		return
	}
	h.freeTimer.Reset(freeDelay)
}

// free collects garbage and returns free memory to the operating system. If a hash is in progress,
// it does nothing, because release will schedule it again.
func (h *hasher) free() {
	h.mu.Lock()
	busy := h.active > 0
	h.mu.Unlock()
	if !busy {
		debug.FreeOSMemory()
	}
}
