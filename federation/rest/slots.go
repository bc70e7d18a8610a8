package rest

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"
)

const (
	// imageSlots limits the bodies with images that are in memory at once. Each may take 8 MB, and
	// as much again when decoded.
	imageSlots = 2
	// passwordSlots limits the requests that hash video passwords at once. Each hashes one password
	// at a time, which leaves the rest of auth's queue for logins.
	passwordSlots = 2
)

// slots is a semaphore for expensive work. A user holds at most one slot, so no single user can
// take them all. It is safe for concurrent use.
type slots struct {
	places int
	full   string // error message for a wait that times out

	mu     sync.Mutex
	taken  map[int64]bool // by user ID
	change chan struct{}  // closed when a slot is freed
}

func newSlots(places int, full string) slots {
	return slots{places: places, full: full, taken: map[int64]bool{}, change: make(chan struct{})}
}

// take waits for a slot for user. done releases it.
func (s *slots) take(ctx context.Context, user int64) (done func(), err error) {
	patience := time.NewTimer(10 * time.Second)
	defer patience.Stop()
	for {
		ok, change := s.try(user)
		if ok {
			return func() { s.free(user) }, nil
		}
		select {
		case <-change:
		case <-ctx.Done():
			return func() {}, ctx.Err()
		case <-patience.C:
			return func() {}, &fault{
				status: http.StatusServiceUnavailable, retry: 5 * time.Second,
				code: codeServerBusy, detail: s.full, cause: errors.New("timed out waiting for a processing slot"),
			}
		}
	}
}

// try acquires a slot for user if possible. Otherwise change is closed when it is worth retrying.
func (s *slots) try(user int64) (ok bool, change <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taken[user] || len(s.taken) >= s.places {
		return false, s.change
	}
	s.taken[user] = true
	return true, nil
}

func (s *slots) free(user int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.taken, user)
	close(s.change)
	s.change = make(chan struct{})
}
