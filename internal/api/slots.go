package api

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"
)

// maxImageBodies limits how many request bodies with images are in memory at once. Each body may
// take 8 MB, plus another 8 MB when it is decoded.
const maxImageBodies = 2

// Slots is a semaphore for expensive work. A user holds at most one slot, so no single user can
// hold them all. It is safe for concurrent use.
type Slots struct {
	size        int
	busyMessage string // error message for a wait that times out

	mu         sync.Mutex
	heldByUser map[int64]bool // by user ID
	released   chan struct{}  // closed when a slot is freed
}

// NewSlots returns a semaphore of the given size. Acquire reports busyMessage when a wait times
// out.
func NewSlots(size int, busyMessage string) *Slots {
	return &Slots{size: size, busyMessage: busyMessage, heldByUser: map[int64]bool{}, released: make(chan struct{})}
}

// Acquire waits until the user gets a slot, and returns a function that releases the slot. It
// returns a 503 error after 10 seconds.
func (s *Slots) Acquire(ctx context.Context, userID int64) (done func(), err error) {
	timeout := time.NewTimer(10 * time.Second)
	defer timeout.Stop()
	for {
		ok, released := s.tryAcquire(userID)
		if ok {
			return func() { s.release(userID) }, nil
		}
		select {
		case <-released:
		case <-ctx.Done():
			return func() {}, ctx.Err()
		case <-timeout.C:
			return func() {}, &Error{
				Status: http.StatusServiceUnavailable, RetryAfter: 5 * time.Second,
				Code: CodeServerBusy, Detail: s.busyMessage, Cause: errors.New("timed out waiting for a processing slot"),
			}
		}
	}
}

// tryAcquire acquires a slot for the user without waiting. If it cannot, it returns a channel that
// is closed when any slot is next released.
func (s *Slots) tryAcquire(userID int64) (ok bool, released <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.heldByUser[userID] || len(s.heldByUser) >= s.size {
		return false, s.released
	}
	s.heldByUser[userID] = true
	return true, nil
}

func (s *Slots) release(userID int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.heldByUser, userID)
	close(s.released)
	s.released = make(chan struct{})
}
