package peer

import (
	"context"
	"slices"
	"sync"
)

// prioritySemaphore is a semaphore that admits the waiter with the highest priority first. Fetches
// use the segment number as their priority, so the newest media is fetched first.
type prioritySemaphore struct {
	mu      sync.Mutex
	free    int
	waiting []*waiter
}

type waiter struct {
	priority uint64
	admitted chan struct{}
}

func newPrioritySemaphore(n int) *prioritySemaphore { return &prioritySemaphore{free: n} }

// acquire waits for a free slot. It returns false if ctx ends first.
func (s *prioritySemaphore) acquire(ctx context.Context, priority uint64) bool {
	s.mu.Lock()
	if s.free > 0 {
		s.free--
		s.mu.Unlock()
		return true
	}
	item := &waiter{priority, make(chan struct{})}
	s.waiting = append(s.waiting, item)
	s.mu.Unlock()
	select {
	case <-item.admitted:
		return true
	case <-ctx.Done():
	}
	s.mu.Lock()
	at := slices.Index(s.waiting, item)
	if at >= 0 {
		s.waiting = slices.Delete(s.waiting, at, at+1)
	}
	s.mu.Unlock()
	if at < 0 { // admitted just as ctx ended
		s.release()
	}
	return false
}

func (s *prioritySemaphore) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.waiting) == 0 {
		s.free++
		return
	}
	best := 0
	for i, w := range s.waiting {
		if w.priority > s.waiting[best].priority {
			best = i
		}
	}
	close(s.waiting[best].admitted)
	s.waiting = slices.Delete(s.waiting, best, best+1)
}
