package broadcast

import (
	"context"
	"time"

	"shoal/internal/media"
)

// A dropout is the time just after a show has lost its source. Listeners hear the fallback, but its
// frames are flagged as unrecorded, and the cut before it is postponed. A source that returns
// therefore continues the same recording, which holds none of the fallback on any node. The ingest
// node keeps that fallback in a second recording, for the station's archive.

// maxDropout is how long the source is expected back. It allows for a router or a laptop to restart.
const maxDropout = 2 * time.Minute

// startsDropout reports whether a new session is a fallback that interrupts a live show.
func (a *actor) startsDropout(ctx context.Context, s *Session) bool {
	a.mu.Lock()
	recording, session := a.recording, a.broadcastUUID
	savesReplay := a.settings.Keep == 0 && !a.uncommitted
	ranOut := a.playedShow // a stored show has reached its end, so no source was lost
	a.mu.Unlock()
	if !s.request.isFiller() || recording == nil || !savesReplay || ranOut {
		return false
	}
	progress := recording.Progress()
	return progress.Duration > 0 && !progress.Fallback && a.lives.Rollovers.AwaitsSource(ctx, a.id, session)
}

// endDropoutIfDue makes the postponed cut once the source is no longer expected. s is the fallback,
// and session is the show's UUID.
func (a *actor) endDropoutIfDue(ctx context.Context, s *Session, session string) error {
	cuts := a.lives.Rollovers
	if time.Since(s.openedAt) < maxDropout && cuts.AwaitsSource(ctx, a.id, session) {
		return nil
	}
	if err := a.lockTransition(ctx); err != nil {
		return err
	}
	defer a.unlockTransition()
	a.mu.Lock()
	isPlaying := a.session == s && !a.stopped && !a.takenOver
	isClaimCommitted := a.epoch.P == 0 // P is nonzero only for a provisional claim
	a.mu.Unlock()
	if !isPlaying || a.isPaused() {
		return nil
	}
	// Record the fallback only after the cut. Otherwise its first frames would end up in the show's
	// replay.
	defer s.inDropout.Store(false)
	at := cutPoint{segment: s.stream.Position().Segment, time: time.Now()}
	canCommit := isClaimCommitted || a.acceptsWithoutQuorum()
	return a.cut(ctx, s, at, canCommit)
}

// isDropout reports whether an unrecorded segment belongs to a dropout instead of a talk.
func (a *actor) isDropout(ctx context.Context, segment *media.Segment) bool {
	cuts := a.lives.Rollovers
	return segment.Init.Reason == media.ReasonFallback && cuts != nil && cuts.SeparatesFallback(ctx, a.id)
}
