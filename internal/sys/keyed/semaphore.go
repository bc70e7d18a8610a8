package keyed

import (
	"context"
	"errors"
	"sync"
)

// ErrQueueFull is returned by Acquire when MaxWaiting callers are already waiting for a key.
var ErrQueueFull = errors.New("too many concurrent requests")

// Semaphore is a FIFO semaphore per key. A key uses memory only while it is held or awaited.
type Semaphore[K comparable] struct {
	Slots      int // concurrent holders per key
	MaxWaiting int // waiting callers per key; 0 means no limit

	mu     sync.Mutex
	queues map[K]*queue
}

type queue struct {
	slots chan struct{}
	users int // callers that hold a slot or are waiting for one
}

// Acquire waits for one of key's slots. On success the caller must call release.
func (s *Semaphore[K]) Acquire(ctx context.Context, key K) (release func(), _ error) {
	q := s.enqueue(key)
	if q == nil {
		return nil, ErrQueueFull
	}
	select {
	case q.slots <- struct{}{}:
		return func() { <-q.slots; s.release(key, q) }, nil
	case <-ctx.Done():
		s.release(key, q)
		return nil, context.Cause(ctx)
	}
}

// enqueue counts the caller in key's queue and returns the queue, or nil if it is full.
func (s *Semaphore[K]) enqueue(key K) *queue {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.queues == nil {
		s.queues = map[K]*queue{}
	}
	q := s.queues[key]
	if q == nil {
		q = &queue{slots: make(chan struct{}, s.Slots)}
		s.queues[key] = q
	} else if s.MaxWaiting > 0 && q.users >= s.Slots+s.MaxWaiting {
		return nil
	}
	q.users++
	return q
}

func (s *Semaphore[K]) release(key K, q *queue) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if q.users--; q.users == 0 {
		delete(s.queues, key)
	}
}

// Len returns the number of keys that are held or awaited.
func (s *Semaphore[K]) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.queues)
}
