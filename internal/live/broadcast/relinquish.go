package broadcast

import (
	"context"
	"time"
)

// relinquish yields the stream to the node that has claimed it. It disconnects the encoder but does
// not end the broadcast.
func (a *actor) relinquish(reason string) {
	a.mu.Lock()
	if a.takenOver || a.dropped || a.stopped {
		a.mu.Unlock()
		return
	}
	a.takenOver = true
	a.stopTimer()
	s, name := a.session, a.settings.Name
	a.mu.Unlock()
	a.lives.Log.Info("stream released by this node", "live", name, "reason", reason)
	if s != nil {
		s.disconnect()
	}
	a.lives.goBackground(func(ctx context.Context) { a.handOver(ctx, s) })
}

// handOver finishes the local recording and drops the actor after relinquish. s is the encoder that
// relinquish has disconnected, or nil.
func (a *actor) handOver(ctx context.Context, s *Session) {
	if a.lockTransition(ctx) != nil {
		return
	}
	defer a.unlockTransition()
	if s != nil {
		s.evict(ctx, time.Second)
	}
	a.mu.Lock()
	// A new encoder may have claimed the stream on this node since relinquish ran.
	stillTakenOver := a.takenOver && !a.dropped && !a.stopped
	uncommitted := a.uncommitted
	a.mu.Unlock()
	if !stillTakenOver {
		return
	}
	if uncommitted {
		// The cluster does not know this broadcast. Note it on disk, so that it can be merged later.
		a.journalForMerge(ctx)
	}
	a.stopRecording(ctx)
	a.mu.Lock()
	a.dropped, a.session = true, nil
	a.mu.Unlock()
	a.lives.dropActorKeepStream(a)
}
