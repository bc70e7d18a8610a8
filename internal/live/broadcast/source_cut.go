package broadcast

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/diskio"
)

// A "cut" is a rollover at a change of source: it ends the current replay and starts the next, so
// that a live show and the fallback (stored media that plays without an encoder) get separate
// replays. A cut is "pending" from the start of the next recording until the register has committed
// it. The canCommit arguments say whether this node may write to the register now.

const (
	// sourceCutWait is how long a new source waits for its cut. After that, its media is buffered in
	// the stream until the next recording has started.
	sourceCutWait = 500 * time.Millisecond
	// maxSourceCuts keeps a source that reconnects all night from creating thousands of replays.
	maxSourceCuts, sourceCutsWindow = 10, 10 * time.Minute
)

// SourceCuts is the part of Rollovers that keeps a stream's fallback in replays of its own. Such a
// rollover happens between two sources, so no frame of one is in the other's replay.
type SourceCuts interface {
	// SeparatesFallback reports whether a stream's fallback gets replays of its own.
	SeparatesFallback(context.Context, media.LiveID) bool
	// ShowEnded reports whether a session's show is over, so that no new source may continue it.
	ShowEnded(ctx context.Context, id media.LiveID, session string) bool
	// AwaitsSource reports whether a session's show is still running, and its source may return.
	AwaitsSource(ctx context.Context, id media.LiveID, session string) bool
}

// cutPoint is where the next recording starts.
type cutPoint struct {
	segment uint64
	time    time.Time
}

// cutAndUnlock rolls the recording over before a new session's first segment, if that is necessary,
// and then releases a.transition.
func (a *actor) cutAndUnlock(ctx context.Context, s *Session) {
	done := make(chan struct{})
	isClaimCommitted := s.epoch.P == 0 // P is nonzero only for a provisional claim
	canCommit := isClaimCommitted || a.acceptsWithoutQuorum()
	ctx = context.WithoutCancel(ctx)
	cuts := a.lives.Rollovers
	// s.continues means that the source joins a broadcast that was already open.
	mayNeedCut := cuts != nil && s.continues && cuts.SeparatesFallback(ctx, a.id)
	if !mayNeedCut || !a.commitPending(ctx, canCommit) {
		a.unlockTransition()
		return
	}
	// If the fallback only bridges a gap in a show whose source may return, no cut is made, and the
	// fallback is left out of the recording.
	if a.startsDropout(ctx, s) {
		s.inDropout.Store(true)
		a.recordDropouts(s)
		a.unlockTransition()
		return
	}
	started := a.lives.goBackground(func(ctx context.Context) {
		defer close(done)
		defer a.unlockTransition()
		at := cutPoint{segment: s.firstSegment, time: s.claimedAt}
		if err := a.cut(ctx, s, at, canCommit); err != nil {
			a.lives.Log.Warn("failed to roll over recording for a new source", "live", a.id, "error", err)
		}
	})
	if !started {
		a.unlockTransition()
		return
	}
	select {
	case <-done:
	case <-time.After(sourceCutWait):
	}
}

// commitPending commits an earlier rollover, if one is pending, and reports whether none is pending
// any more. The new source waits for this call, because its media would otherwise reach the
// recording before the cut.
func (a *actor) commitPending(ctx context.Context, canCommit bool) bool {
	a.mu.Lock()
	pending, isPending := a.recording.(*splitRecording)
	a.mu.Unlock()
	if !isPending {
		return true
	}
	// checkRollover retries a failed commit, and logs its error.
	return canCommit && a.commitRollover(ctx, pending) == nil
}

// cut rolls the recording over unless s may continue it. If no cut is possible, Recorded.Fallback
// later tells the register that the recording is mixed.
func (a *actor) cut(ctx context.Context, s *Session, at cutPoint, canCommit bool) error {
	pending, err := a.restartRecording(ctx, s, at)
	if pending == nil {
		return err
	}
	if !canCommit || !pending.awaitPrevious(ctx, sourceCutWait) {
		return nil // checkRollover commits it later
	}
	return a.commitRollover(ctx, pending)
}

// restartRecording finishes the recording, because only a finished recording reports all that it
// holds. If no cut is needed, it resumes that recording and returns nil. Otherwise it starts the
// next session's recording, and returns it as a rollover that has yet to be committed.
func (a *actor) restartRecording(ctx context.Context, s *Session, at cutPoint) (pending *splitRecording, err error) {
	a.mu.Lock()
	r, settings, session, uncommitted := a.recording, a.settings, a.broadcastUUID, a.uncommitted
	a.mu.Unlock()
	// No cut is made for a broadcast that is not in the register yet, or for a recording that only
	// serves rewind (Keep > 0) and so has no replay.
	if r == nil || uncommitted || settings.Keep > 0 {
		return nil, nil
	}
	if !diskResponds(ctx, r) {
		return nil, diskio.ErrHanging
	}
	estimate := r.Progress().estimate()
	var recorded *Recorded // valid once finished is closed
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		recorded, _ = r.Finish(ctx) // the recorder logs its faults
		if recorded == nil {
			recorded, _ = a.lives.Recorder.Recover(ctx, session) // it may be on another node
		}
	}()
	var mustCut bool
	select {
	case <-finished:
		mustCut = a.needsCut(ctx, s, session, recorded)
	case <-time.After(hangThreshold):
		mustCut = true // a recording cannot be resumed while the disk hangs in the middle of finishing it
	}
	nextSession := session
	if mustCut {
		nextSession = NextSession(session)
	}
	next, err := a.lives.Recorder.Record(ctx, s.stream, &settings, nextSession, at.segment)
	if err != nil {
		next, err = nil, fmt.Errorf("start recording: %w", err)
	} else if mustCut {
		split := Split{Session: session, Segment: at.segment, At: at.time}
		pending = newSplitRecording(next, a.lives.Recorder, split, func() Recorded {
			<-finished
			return *cmp.Or(recorded, &estimate)
		})
		next = pending // until the rollover is committed
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.recording = next
	return pending, err
}

// needsCut reports whether the new source s needs a new recording, given what has been recorded. It
// does if the source changes between the fallback and a live source, or if the show has ended. A
// live source gets at most maxSourceCuts cuts after the fallback.
func (a *actor) needsCut(ctx context.Context, s *Session, session string, recorded *Recorded) bool {
	switch {
	case recorded == nil || recorded.Duration == 0:
		return false
	case s.request.isFiller(): // the fallback starts, so cut if it follows a live source
		return !recorded.Fallback
	case recorded.Fallback: // a live source follows the fallback
		return a.cutLimiter.allow(1, time.Now())
	}
	return a.lives.Rollovers.ShowEnded(ctx, a.id, session)
}
