package moq

import (
	"net/http"
	"sync"

	"shoal/relay"
)

// acceptWaiting opens a session for a stream that need not be live. Until its first request for
// media, the session counts against a limit of its own, so that people who wait for a stream to start
// cannot take the connection slots of viewers.
func (s *Server) acceptWaiting(r *http.Request, viewer relay.Request, upgrade func() (Conn, error)) error {
	if err := s.opts.Source.Authorize(viewer); err != nil {
		return err
	}
	// A waiting session receives no media, so ask for a bit rate of 0.
	if err := s.opts.Source.Capacity.Admit("", 0); err != nil {
		return err
	}
	if !s.acquire(&s.waitingCount, s.maxWaiting) {
		return errFull
	}
	conn, err := upgrade()
	if err != nil {
		s.release(&s.waitingCount)
		return err
	}
	sess := s.newSession(conn, viewer, WebSocket, r.URL.Query())
	sess.waiting.Store(true)
	sess.release = func() { s.release(&s.waitingCount) }
	sess.admit = sync.OnceValue(func() error {
		err := s.admitWaiting(sess)
		if err != nil {
			sess.metrics.refused.Inc()
		}
		return err
	})
	go s.run(sess, nil) // no stream yet; admitWaiting joins it later
	return nil
}

// admitWaiting makes a waiting session a viewer, under the same conditions as a new one.
func (s *Server) admitWaiting(sess *session) error {
	stream, err := s.opts.Source.Admit(s.ctx, sess.viewer, nil) // nil: at the stream's own bit rate
	if err != nil {
		return err
	}
	release, ok := s.reserve(sess.viewer, WebSocket)
	if !ok {
		return errFull
	}
	sess.release() // exchange the waiting slot for the viewer's slot
	sess.release = release
	sess.join(stream)
	return nil
}

func (s *Server) waitingSessions() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.waitingCount
}
