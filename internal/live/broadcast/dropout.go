package broadcast

import (
	"context"
	"time"

	"shoal/internal/media"
)

// A dropout is the time just after a radio show has lost its source. Listeners hear the fallback
// (stored media). Normally the recording is cut when the fallback starts: the show's recording ends,
// and a new one begins. In a dropout, that cut is postponed, and the fallback's frames are flagged as
// unrecorded. A source that returns therefore continues the show's recording, which holds none of the
// fallback on any node. dropout_recording.go keeps the fallback in a second recording.

// maxDropout is how long the source is expected back. It allows for a router or a laptop to restart.
const maxDropout = 2 * time.Minute

// startsDropout reports whether a new source is a fallback that interrupts a live show.
func (a *actor) startsDropout(ctx context.Context, source *Session) bool {
	a.mu.Lock()
	recording, showUUID := a.recording, a.broadcastUUID
	// Keep is 0 unless the recording only serves rewind. An uncommitted broadcast is never cut.
	savesReplay := a.settings.Keep == 0 && !a.uncommitted
	ranOut := a.playedShow // a stored show has reached its end, so no source was lost
	a.mu.Unlock()
	if !source.request.isFiller() || recording == nil || !savesReplay || ranOut {
		return false
	}
	progress := recording.Progress()
	holdsOnlyShow := progress.Duration > 0 && !progress.Fallback
	return holdsOnlyShow && a.lives.Rollovers.AwaitsSource(ctx, a.id, showUUID)
}

// endDropoutIfDue makes the postponed cut once the show's source is no longer expected.
func (a *actor) endDropoutIfDue(ctx context.Context, fallback *Session, showUUID string) error {
	cuts := a.lives.Rollovers
	if time.Since(fallback.openedAt) < maxDropout && cuts.AwaitsSource(ctx, a.id, showUUID) {
		return nil
	}
	if err := a.lockTransition(ctx); err != nil {
		return err
	}
	defer a.unlockTransition()
	a.mu.Lock()
	isPlaying := a.session == fallback && !a.stopped && !a.takenOver
	isClaimCommitted := a.epoch.P == 0 // P is nonzero only for a provisional claim
	a.mu.Unlock()
	if !isPlaying || a.isPaused() {
		return nil
	}
	// Record the fallback only after the cut. Otherwise its first frames would end up in the show's
	// replay.
	defer fallback.inDropout.Store(false)
	at := cutPoint{segment: fallback.stream.Position().Segment, time: time.Now()}
	canCommit := isClaimCommitted || a.acceptsWithoutQuorum()
	return a.cut(ctx, fallback, at, canCommit)
}

// isDropout reports whether an unrecorded segment belongs to a dropout instead of a talk.
func (a *actor) isDropout(ctx context.Context, segment *media.Segment) bool {
	cuts := a.lives.Rollovers
	return segment.Init.Reason == media.ReasonFallback && cuts != nil && cuts.SeparatesFallback(ctx, a.id)
}
