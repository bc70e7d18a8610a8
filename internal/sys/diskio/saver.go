package diskio

import (
	"errors"
	"sync"
	"time"
)

// Patience is how long an encoder or a login waits for a small file to be written.
const Patience = time.Second

// ErrHanging means that a write has not returned yet. It may still succeed.
var ErrHanging = errors.New("the disk does not respond")

// Saver keeps a file up to date with state in memory, without letting a hanging disk block its
// callers. It writes on one goroutine, which ends when nothing is left to write. The zero value is
// ready to use, and it is safe for concurrent use.
type Saver struct {
	mu        sync.Mutex
	latest    *attempt  // running, waiting or finished; nil before the first
	waiting   *attempt  // starts when the running one has finished
	busySince time.Time // when the running write started, or zero
}

type attempt struct {
	write func() error
	done  chan struct{}
	err   error // valid once done is closed
}

// Save calls write in the background, and returns the result of Wait(Patience). If an earlier call's
// write has not started yet, this one replaces it. The function must therefore write the state as it
// is when the function runs.
func (s *Saver) Save(write func() error) error {
	s.mu.Lock()
	if s.waiting == nil {
		s.waiting = &attempt{done: make(chan struct{})}
	}
	s.waiting.write, s.latest = write, s.waiting
	if s.busySince.IsZero() { // no writing goroutine is running
		s.busySince = time.Now()
		go s.run()
	}
	s.mu.Unlock()
	return s.Wait(Patience)
}

// Wait returns the result of the latest write, or ErrHanging once the running write has taken longer
// than limit.
func (s *Saver) Wait(limit time.Duration) error {
	s.mu.Lock()
	latest, busySince := s.latest, s.busySince
	s.mu.Unlock()
	if latest == nil {
		return nil
	}
	if busySince.IsZero() { // nothing is running, so the latest write has finished
		return latest.err
	}
	select {
	case <-latest.done:
		return latest.err
	case <-time.After(limit - time.Since(busySince)):
		return ErrHanging
	}
}

func (s *Saver) run() {
	for next := s.takeNext(); next != nil; next = s.takeNext() {
		next.err = next.write()
		close(next.done)
	}
}

// takeNext removes and returns the waiting attempt, and records that it starts now. If there is
// none, it marks the Saver as idle and returns nil.
func (s *Saver) takeNext() *attempt {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.waiting
	s.waiting, s.busySince = nil, time.Time{}
	if next != nil {
		s.busySince = time.Now()
	}
	return next
}
