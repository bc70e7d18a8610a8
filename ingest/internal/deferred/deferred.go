// Package deferred provides an ingest session that opens only when its source sends media. Until
// then, the stream's current source stays on the air.
package deferred

import (
	"errors"
	"fmt"
	"sync"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
)

// ErrRefused is returned by Session.Packet, together with the cause, if the session could not be
// opened.
var ErrRefused = errors.New("the source was refused when its media arrived")

// Session is an ingest.Session that opens the real one at its first packet.
type Session struct {
	open         func() (ingest.Session, error)
	announcement ingest.Announcement
	session      ingest.Session // nil until it is open
	err          error          // why it could not be opened

	done, closed chan struct{}
	watcher      sync.WaitGroup
}

var (
	_ ingest.Rejecter      = (*Session)(nil)
	_ ingest.WatchReporter = (*Session)(nil)
)

// New returns a session that calls open at most once.
func New(open func() (ingest.Session, error)) *Session {
	return &Session{open: open, done: make(chan struct{}), closed: make(chan struct{})}
}

// IsOpen reports whether the real session has been opened.
func (s *Session) IsOpen() bool { return s.session != nil }

// Announce passes on the metadata, or keeps it until the session opens.
func (s *Session) Announce(a ingest.Announcement) {
	s.announcement = a
	if s.IsOpen() {
		s.session.Announce(a)
	}
}

// Packet opens the session if necessary, and passes on a packet.
func (s *Session) Packet(p ingest.Packet) error {
	if !s.IsOpen() && s.err == nil {
		s.err = s.start()
	}
	if s.err != nil {
		return s.err
	}
	return s.session.Packet(p)
}

func (s *Session) start() error {
	session, err := s.open()
	if err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	s.session = session
	s.watcher.Go(func() {
		select {
		case <-session.Done():
			close(s.done)
		case <-s.closed:
		}
	})
	session.Announce(s.announcement)
	return nil
}

// Reject implements ingest.Rejecter. It has no effect before the session is open.
func (s *Session) Reject(r vitals.Rejection) {
	if rejecter, ok := s.session.(ingest.Rejecter); ok {
		rejecter.Reject(r)
	}
}

// IsWatched implements ingest.WatchReporter. It is true before the session is open.
func (s *Session) IsWatched() bool { return ingest.IsWatched(s.session) }

// Close closes the real session, if it is open.
func (s *Session) Close(reason broadcast.DisconnectReason) {
	close(s.closed)
	s.watcher.Wait()
	if s.IsOpen() {
		s.session.Close(reason)
	}
}

// Done is closed if the server ends the real session.
func (s *Session) Done() <-chan struct{} { return s.done }
