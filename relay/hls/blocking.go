package hls

import (
	"context"
	"time"
)

// hold blocks until the target can be answered or the wait times out, and returns the response.
func (s *Server) hold(ctx context.Context, t *target, query string, r *room, changed <-chan struct{}) Answer {
	if !s.enter(r) {
		return tooManyHeld.answer(t.kind)
	}
	defer s.leave(r)
	timeout := HoldFor
	if t.kind == classicKind {
		timeout = firstSegmentTimeout
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for {
		select {
		case <-changed:
		case <-timer.C:
			return overdue.answer(t.kind)
		case <-s.stopping.Done():
			return nodeStops.answer(t.kind)
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			a := nodeStops.answer(t.kind)
			a.gone = true
			return a
		}
		// The viewer may have lost access while the request was waiting.
		if s.gate != nil {
			if _, refused := s.admit(t.live, query); refused != nil {
				return refused.answer(t.kind)
			}
		}
		var a Answer
		if a, _, changed = s.resolve(t); changed == nil {
			return s.fetch(ctx, t, a)
		}
	}
}

// enter reserves a slot for a held request, and reports whether one was free. If so, the caller
// must call leave.
func (s *Server) enter(r *room) bool {
	if s.held.Add(1) > int64(s.cfg.MaxHeld) {
		s.held.Add(-1)
		return false
	}
	if r.held.Add(1) > int64(s.cfg.MaxHeldPerLive) {
		s.leave(r)
		return false
	}
	return true
}

func (s *Server) leave(r *room) {
	r.held.Add(-1)
	s.held.Add(-1)
}
