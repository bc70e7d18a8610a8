package broadcast

import (
	"context"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// languageBackfillInterval is the interval at which a shadow copies the owner's recorded languages.
const languageBackfillInterval = 30 * time.Second

// shadowState tracks another node's stream for which this node is the shadow (backup node).
type shadowState struct {
	session   string
	stream    *live.Stream
	recording Recording // nil until there is something to record

	// The remaining fields track the backfill, which fetches the media that the owner recorded
	// before this node became the shadow, or while it was cut off.
	filledGaps   int    // Progress.Gaps before the last fetch
	firstSegment uint64 // the first segment recorded here
	backfilled   bool   // nothing needs to be fetched, unless there are more gaps than filledGaps
	backfilling  bool   // a fetch is running
	lastAttempt  time.Time
	languagesAt  time.Time // when the languages were last copied
}

// shadowStream relays and records another node's stream, so that its window, sequence numbers and
// recording survive the loss of that node. epoch is the latest epoch that is known to belong to the
// broadcast, or 0 if that is uncertain.
func (l *Lives) shadowStream(ctx context.Context, open *OpenBroadcast, owner string, epoch uint64) {
	shadow := l.ensureShadow(open.Live.ID)
	if shadow == nil {
		return // the node is shutting down
	}
	stream, ok := l.Hub.Stream(open.Live.ID)
	if !ok || !open.Live.Record || l.Recorder == nil {
		return
	}
	l.mu.Lock()
	previous := *shadow // a copy, for use without the lock
	isRecording := shadow.recording != nil && shadow.session == open.Session && shadow.stream == stream
	if isRecording && epoch > 0 {
		// Keep later epochs, which may belong to another broadcast, out of the recording. The lock
		// ensures that this does not happen after takeShadowRecording has handed the recording over.
		limitEpoch(shadow.recording, epoch)
	}
	l.mu.Unlock()
	if isRecording {
		// Only one of the two runs at a time. The languages come first, because they are seldom due.
		if open.Live.Keep == 0 {
			l.backfillLanguages(shadow, open.Session, owner)
		}
		l.backfill(shadow, open.Session, owner, previous.recording.Progress().Gaps)
		return
	}
	// Do not start a second recording while the stream's actor on this node may still have one.
	if a := l.findActor(open.Live.ID); a != nil && a.hasRecording() {
		return
	}
	// If this node plays the stream with a safety delay, the register is ahead of the stream's
	// media. The new recording must wait until the media has caught up.
	if p, delayed := l.Delays.Playout(open.Live.ID); delayed {
		if !p.Started || p.Previous { // the stream may still carry the previous broadcast
			l.finishShadowRecording(ctx, open.Live.ID)
			return
		}
		followsRollover := previous.recording != nil && previous.session == open.Previous
		if followsRollover && stream.Position().Segment <= open.Segment+1 {
			return // the delayed stream has yet to pass the rollover
		}
	}
	r, from, err := l.switchRecording(ctx, &previous, open, stream)
	if err != nil {
		l.Log.Error("failed to start backup recording of another node's stream", "live", open.Live.Name, "error", err)
	}
	limitEpoch(r, epoch)
	l.mu.Lock()
	shadow.session, shadow.stream, shadow.recording = open.Session, stream, r
	shadow.filledGaps, shadow.languagesAt = 0, time.Now()
	isOnlyForRewind := open.Live.Keep > 0 // such a recording needs its gaps filled, but not its start
	shadow.firstSegment, shadow.backfilled, shadow.lastAttempt = from, isOnlyForRewind, time.Time{}
	l.mu.Unlock()
}

// ensureShadow returns a stream's shadowState, and starts to relay the stream if that is new. After
// Close, it creates none and may return nil.
func (l *Lives) ensureShadow(id media.LiveID) *shadowState {
	l.mu.Lock()
	shadow := l.shadowStates[id]
	isNew := shadow == nil && !l.closed
	if isNew {
		shadow = &shadowState{}
		l.shadowStates[id] = shadow
	}
	l.mu.Unlock()
	if isNew && l.Shadows != nil {
		l.Shadows.Hold(id)
	}
	return shadow
}

// backfill fetches, in the background, what the owner has recorded and this node has missed.
// Otherwise rewinding would stop at the gap, and the media would be lost with the owner.
func (l *Lives) backfill(shadow *shadowState, session, owner string, gaps int) {
	backfiller, canBackfill := l.Recorder.(Backfiller)
	l.mu.Lock()
	isIncomplete := !shadow.backfilled || gaps > shadow.filledGaps
	isDue := !shadow.backfilling && time.Since(shadow.lastAttempt) >= retryInterval
	shouldFetch := canBackfill && isIncomplete && isDue
	if shouldFetch {
		shadow.backfilling, shadow.lastAttempt = true, time.Now()
	}
	from := shadow.firstSegment
	l.mu.Unlock()
	if !shouldFetch {
		return
	}
	l.goBackground(func(ctx context.Context) {
		err := backfiller.Backfill(ctx, session, owner, from)
		if err != nil && ctx.Err() == nil {
			l.Log.Debug("cannot fetch missing parts of recording yet", "session", session, "node", owner, "error", err)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		shadow.backfilling = false
		// Ignore the result if a different recording has started during the fetch.
		if shadow.session == session && shadow.firstSegment == from {
			shadow.backfilled, shadow.filledGaps = err == nil, gaps
		}
	})
}

// backfillLanguages copies the owner's recorded languages in the background, if that is due.
func (l *Lives) backfillLanguages(shadow *shadowState, session, owner string) {
	backfiller, canBackfill := l.Recorder.(Backfiller)
	if !canBackfill {
		return
	}
	l.mu.Lock()
	isDue := !shadow.backfilling && time.Since(shadow.languagesAt) >= languageBackfillInterval
	if isDue {
		shadow.backfilling, shadow.languagesAt = true, time.Now()
	}
	l.mu.Unlock()
	if !isDue {
		return
	}
	l.goBackground(func(ctx context.Context) {
		err := backfiller.BackfillLanguages(ctx, session, owner)
		if err != nil && ctx.Err() == nil {
			l.Log.Debug("cannot fetch recorded languages yet", "session", session, "node", owner, "error", err)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		shadow.backfilling = false
	})
}

// hasRecording reports whether the actor may still have an unfinished recording.
func (a *actor) hasRecording() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.dropped && (a.state == Running || a.state == Interrupted || a.recording != nil)
}

// takeShadowRecording hands the shadow's recording of a broadcast to the caller, which continues
// it. It returns nil if there is none.
func (l *Lives) takeShadowRecording(id media.LiveID, session string) Recording {
	l.mu.Lock()
	defer l.mu.Unlock()
	shadow := l.shadowStates[id]
	if shadow == nil || shadow.recording == nil || shadow.session != session {
		return nil
	}
	if s, ok := l.Hub.Stream(id); !ok || s != shadow.stream {
		return nil // the watcher finishes it
	}
	r := shadow.recording
	shadow.recording = nil
	return r
}

// finishShadowRecording finishes the shadow's recording of a stream, if there is one.
func (l *Lives) finishShadowRecording(ctx context.Context, id media.LiveID) {
	l.mu.Lock()
	var old shadowState
	if shadow := l.shadowStates[id]; shadow != nil {
		old = *shadow
		shadow.recording = nil
	}
	l.mu.Unlock()
	l.finishShadow(ctx, &old)
}

// pruneShadows stops shadowing every stream that is missing from the given set.
func (l *Lives) pruneShadows(ctx context.Context, shadowed map[media.LiveID]bool) {
	l.mu.Lock()
	stale := map[media.LiveID]*shadowState{}
	for id, shadow := range l.shadowStates {
		if !shadowed[id] {
			stale[id] = shadow
		}
	}
	l.mu.Unlock()
	for id, shadow := range stale {
		a := l.findActor(id)
		if a == nil {
			l.stopShadowing(ctx, id, shadow)
			continue
		}
		select {
		case a.transition <- struct{}{}:
			l.stopShadowing(ctx, id, shadow)
			a.unlockTransition()
		default: // an encoder is connecting, and will continue this recording
		}
	}
}

// stopShadowing stops shadowing a stream.
func (l *Lives) stopShadowing(ctx context.Context, id media.LiveID, shadow *shadowState) {
	l.mu.Lock()
	if l.shadowStates[id] == shadow {
		delete(l.shadowStates, id)
	}
	old := *shadow
	shadow.recording = nil
	l.mu.Unlock()
	l.finishShadow(ctx, &old)
	if l.Shadows != nil {
		l.Shadows.Release(id)
	}
	l.markOrphaned(id)
}

// finishShadow finishes the shadow's recording, if there is one.
func (l *Lives) finishShadow(ctx context.Context, shadow *shadowState) {
	if shadow.recording == nil {
		return
	}
	// The watcher must not wait for a hung disk.
	ctx, cancel := context.WithTimeout(ctx, minTakeoverWait)
	defer cancel()
	if _, err := shadow.recording.Finish(ctx); err != nil {
		l.Log.Error("failed to finalize recording; keeping partial recording", "session", shadow.session, "error", err)
	}
}

// dropActorKeepStream removes an actor. The stream stays in the hub for a while, because local
// viewers continue to watch it while it is relayed from the new owner.
func (l *Lives) dropActorKeepStream(a *actor) {
	l.mu.Lock()
	if l.actors[a.id] == a {
		delete(l.actors, a.id)
		l.Hub.Unpin(a.id)
	}
	l.mu.Unlock()
	l.markOrphaned(a.id)
}

// markOrphaned schedules a stream for removal after endedRetention, unless it is in use by then.
func (l *Lives) markOrphaned(id media.LiveID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.orphans[id] = time.Now()
}

// sweepOrphans removes the orphaned streams that are no longer in use.
func (l *Lives) sweepOrphans() {
	l.mu.Lock()
	var unused []media.LiveID
	for id, since := range l.orphans {
		if time.Since(since) < endedRetention {
			continue
		}
		if l.actors[id] == nil && l.shadowStates[id] == nil {
			unused = append(unused, id)
			continue
		}
		delete(l.orphans, id) // in use again; its new actor or shadow will remove it
	}
	l.mu.Unlock()
	for _, id := range unused {
		if l.InUse != nil && l.InUse(id) {
			continue
		}
		l.mu.Lock()
		delete(l.orphans, id)
		if l.actors[id] == nil && l.shadowStates[id] == nil {
			l.Hub.Remove(id)
		}
		l.mu.Unlock()
	}
}

// goBackground runs f on a goroutine that Close waits for. Its context ends when Close gives up.
// After Close, f is not run, and the result is false.
func (l *Lives) goBackground(f func(context.Context)) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		l.background.Go(func() { f(l.workCtx) })
	}
	return !l.closed
}
