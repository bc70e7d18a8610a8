package auth

import (
	"context"
	"runtime/debug"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// atOnce limits the concurrent hashes. Each takes 19 MiB and a core.
	atOnce = 2
	// maxWaiting limits the queue of hashes. A board could not finish a longer one before a browser
	// times out.
	maxWaiting = 32
	// retryBusy is the retry delay given to clients when the queue is full.
	retryBusy = 5 * time.Second
	// rest is how long after the last hash its memory is returned to the operating system.
	rest = time.Second
)

// hasher computes password hashes with limited concurrency. It is safe for concurrent use.
type hasher struct {
	slots   chan struct{}
	seconds prometheus.Histogram

	mu       sync.Mutex
	inside   int // hashes running or queued
	giveBack *time.Timer
}

func newHasher(seconds prometheus.Histogram) *hasher {
	return &hasher{slots: make(chan struct{}, atOnce), seconds: seconds}
}

// do waits for a free slot and computes a hash. It returns *ErrThrottled if the queue is full, or
// the context's error if ctx ends first. A hash that has started always finishes.
func (h *hasher) do(ctx context.Context, p params, password string, salt []byte, size int) ([]byte, error) {
	if !h.enter() {
		return nil, &ErrThrottled{retryBusy}
	}
	defer h.leave()
	select {
	case h.slots <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	defer func() { <-h.slots }()
	start := time.Now()
	sum := p.compute(password, salt, size)
	h.seconds.Observe(time.Since(start).Seconds())
	return sum, nil
}

func (h *hasher) enter() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.inside == atOnce+maxWaiting {
		return false
	}
	h.inside++
	return true
}

// leave ends a computation, and schedules free if it was the last. Otherwise the runtime would hold
// on to the hash's memory, which a small board needs for other things.
func (h *hasher) leave() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.inside--; h.inside > 0 {
		return
	}
	if h.giveBack == nil {
		h.giveBack = time.AfterFunc(rest, h.free)
		return
	}
	h.giveBack.Reset(rest)
}

// free collects garbage and returns free memory to the operating system. If a hash is in progress,
// it does nothing, because leave will schedule it again.
func (h *hasher) free() {
	h.mu.Lock()
	busy := h.inside > 0
	h.mu.Unlock()
	if !busy {
		debug.FreeOSMemory()
	}
}
