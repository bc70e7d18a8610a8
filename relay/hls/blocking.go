package hls

import (
	"context"
	"time"
)

// awaitAnswer blocks until the target (the requested playlist or file) can be answered or the wait
// times out, and returns the response. The channel is closed when the stream next changes.
func (s *Server) awaitAnswer(ctx context.Context, t *target, query string, state *streamState, changed <-chan struct{}) Answer {
	if !s.acquireSlot(state) {
		return tooManyBlocked.answer(t.kind)
	}
	defer s.releaseSlot(state)
	timeout := HoldFor
	if t.kind == classicKind {
		// A classic (not low-latency) playlist waits only for its first segment, which takes longer.
		timeout = firstSegmentTimeout
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for {
		select {
		case <-changed:
		case <-timer.C:
			return waitTimedOut.answer(t.kind)
		case <-s.stopping.Done():
			return shuttingDown.answer(t.kind)
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			a := shuttingDown.answer(t.kind)
			a.clientGone = true
			return a
		}
		// The viewer may have lost access while the request was waiting.
		if s.gate != nil {
			if _, refused := s.admit(t.live, query); refused != nil {
				return refused.answer(t.kind)
			}
		}
		var answer Answer
		answer, _, changed = s.resolve(t)
		if changed == nil { // there is nothing more to wait for
			// fetchFromNode returns the answer as it is, unless the file's bytes are on another node.
			return s.fetchFromNode(ctx, t, answer)
		}
	}
}

// acquireSlot reserves a slot for a held (blocking) request, within both the server's and the
// stream's limit. It reports whether a slot was free. On success, the caller must call releaseSlot.
func (s *Server) acquireSlot(state *streamState) bool {
	if s.heldRequests.Add(1) > int64(s.cfg.MaxHeld) {
		s.heldRequests.Add(-1)
		return false
	}
	if state.heldRequests.Add(1) > int64(s.cfg.MaxHeldPerLive) {
		s.releaseSlot(state)
		return false
	}
	return true
}

func (s *Server) releaseSlot(state *streamState) {
	state.heldRequests.Add(-1)
	s.heldRequests.Add(-1)
}
