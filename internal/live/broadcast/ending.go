package broadcast

import (
	"cmp"
	"context"
	"errors"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/diskio"
	"shoal/internal/sys/retry"
)

// Bounds of the backoff between attempts to commit the end of a broadcast.
const (
	minBackoff = 100 * time.Millisecond
	maxBackoff = 5 * time.Second
	// finishRetryTimeout is how long finishing a recording is retried.
	finishRetryTimeout = 30 * time.Second
	// finishTimeout is how long ending a broadcast waits for the disk to finish the recording.
	// After that, the end is saved in the journal (this node's file of uncommitted starts and ends)
	// and committed later.
	finishTimeout = 15 * time.Second
)

// schedule cancels the actor's timer and starts a new timer, which runs f after the delay d unless
// the node stops first. The caller must hold a.mu.
func (a *actor) schedule(d time.Duration, f func()) {
	a.stopTimer()
	var t *time.Timer
	runIfCurrent := func(context.Context) {
		a.mu.Lock()
		isCurrent := a.timer == t && !a.stopped
		a.mu.Unlock()
		if isCurrent {
			f()
		}
	}
	// Close waits only for a timer that has fired, because it cannot stop that of a dropped actor.
	t = time.AfterFunc(d, func() { a.lives.goBackground(runIfCurrent) })
	a.timer = t
}

func (a *actor) stopTimer() {
	if a.timer != nil {
		a.timer.Stop()
	}
	a.timer = nil
}

// scheduleEnd schedules the end of the broadcast after d. The caller must hold a.mu.
func (a *actor) scheduleEnd(d time.Duration, reason EndReason) {
	a.schedule(d, func() {
		if a.extendBreak(reason) { // the stream allows a longer absence, and the timer is set again
			return
		}
		if err := a.end(a.lives.workCtx, reason); err != nil && !errors.Is(err, ErrNotRunning) && !errors.Is(err, ErrSuperseded) {
			a.lives.Log.Error("failed to end broadcast; will retry at next startup", "live", a.liveName(), "error", err)
		}
	})
}

// scheduleDurationLimit schedules the end of the broadcast at its duration limit, if it has one.
// The caller must hold a.mu.
func (a *actor) scheduleDurationLimit() {
	a.stopTimer()
	if limit := a.settings.Limits.Duration; limit > 0 {
		remaining := time.Until(a.startedAt.Add(limit))
		if remaining <= 0 || remaining > limit {
			remaining = limit // the clock is wrong here or on the node that started the broadcast
		}
		a.scheduleEnd(remaining, ReasonDurationLimit)
	}
}

// end ends the open broadcast: it disconnects the encoder, finishes the recording and commits the
// end.
func (a *actor) end(ctx context.Context, reason EndReason) error {
	if err := a.lockTransition(ctx); err != nil {
		return err
	}
	defer a.unlockTransition()
	a.mu.Lock()
	isOpen, s := a.state == Running || a.state == Interrupted, a.session
	// A new encoder may have connected since the timer fired.
	encoderReturned := (reason == ReasonLost || reason == ReasonCleanStop) && a.state != Interrupted
	a.mu.Unlock()
	if !isOpen || encoderReturned {
		return ErrNotRunning
	}
	if err := a.checkMayEnd(ctx, reason); err != nil {
		return err
	}
	a.adoptRollover(ctx) // if the recording has rolled over unnoticed, the new session is the one to end
	// If the end was requested, keep the media that has already reached this machine. Otherwise the
	// encoder gets one second to flush.
	if s != nil && reason.isRequested() {
		s.drain(ctx)
	} else if s != nil {
		s.evict(ctx, time.Second)
	}
	a.mu.Lock()
	if a.stopped {
		a.mu.Unlock()
		return ErrStopping
	}
	a.stopTimer()
	a.session = nil // even if the session hangs, it can only write to an epoch that has ended
	if a.stream != nil {
		a.stream.End(a.epoch)
	}
	a.setState(Ended)
	// A broadcast that ends for another reason does not count as having lost its source.
	a.sourceLost = a.sourceLost && reason == ReasonLost
	settings, broadcastUUID, started, endedAt := a.settings, a.broadcastUUID, a.startedAt, a.stateChangedAt
	a.mu.Unlock()
	// Rehearsals and languages (interpreters' audio) are not counted as broadcasts.
	if settings.RehearsalOf != "" {
		a.lives.Log.Info("rehearsal ended", "live", settings.Name)
	} else if settings.LanguageOf == "" {
		a.lives.broadcastEnds.WithLabelValues(string(reason)).Inc()
		a.lives.Log.Info("broadcast ended", "live", settings.Name, "reason", reason, "lasted", endedAt.Sub(started).Round(time.Second))
	}

	err := a.commitEnd(ctx, broadcastUUID, endedAt, reason)
	retention := a.retentionAfterEnd()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.recording = nil
	if !a.stopped {
		a.schedule(retention, a.dropIfIdle)
	}
	return err
}

// retentionAfterEnd returns how long the actor stays in memory. If the encoder was rejected before it
// sent any media, that is longer, so that the owner can still see the reason.
func (a *actor) retentionAfterEnd() time.Duration {
	noRecording := &Outcome{} // decide from the stream alone
	if a.vitals.RejectionText() != "" && a.neverStarted(noRecording) {
		return rejectionRetention
	}
	return endedRetention
}

// commitEnd finishes the recording and commits the end to the register, retrying until it succeeds
// or the node gives up. Without quorum, or if an encoder is waiting, it journals the end instead. It
// returns ErrSuperseded if the broadcast continues on another node.
func (a *actor) commitEnd(ctx context.Context, broadcastUUID string, at time.Time, reason EndReason) error {
	// From here on, a waiting encoder may cancel ctx. nodeCtx keeps the original context, which
	// ends only if the node gives up.
	nodeCtx := ctx
	if a.mayPostponeEnd(broadcastUUID) {
		var stop context.CancelFunc
		ctx, stop = a.interrupter.allow(ctx)
		defer stop()
	}
	outcome, err := a.finishWithRetry(ctx, nodeCtx, broadcastUUID, at)
	if err != nil {
		return err
	}
	outcome.Reason = reason
	outcome.Rejection, outcome.Empty = a.vitals.RejectionText(), a.neverStarted(&outcome)
	// If viewers behind a safety delay are still watching, delayEnd journals the end for later.
	if a.delayEnd(nodeCtx, broadcastUUID, outcome) {
		return nil
	}
	if outcome.unfinished != nil {
		a.lives.Log.Warn("disk is not responding; end of broadcast will be committed when it does", "live", a.liveName())
		a.postponeEnd(nodeCtx, broadcastUUID, outcome)
		return nil
	}
	return a.writeEndWithRetry(ctx, nodeCtx, broadcastUUID, outcome)
}

// writeEndWithRetry writes the end to the register, or to the journal if it cannot wait for that. A
// waiting encoder may cancel ctx, whereas nodeCtx ends only if the node gives up.
func (a *actor) writeEndWithRetry(ctx, nodeCtx context.Context, broadcastUUID string, outcome Outcome) error {
	start := time.Now()
	backoff := retry.Backoff{Min: minBackoff, Max: maxBackoff}
	for {
		err := a.checkOwnership(ctx)
		if errors.Is(err, ErrSuperseded) {
			a.lives.Log.Info("broadcast continues on another node; not ending it", "live", a.liveName())
			return cmp.Or(a.journalEndIfUncommitted(outcome), err)
		}
		if err == nil {
			a.addOwnership(&outcome, broadcastUUID)
			err = a.lives.Register.End(ctx, a.currentBroadcast(), outcome)
		}
		if err == nil || nodeCtx.Err() != nil {
			return err
		}
		if a.shouldPostponeEnd(ctx, err, start) {
			a.lives.Log.Warn("cannot commit end of broadcast now; will retry in the background", "live", a.liveName(), "error", err)
			a.postponeEnd(nodeCtx, broadcastUUID, outcome)
			return nil
		}
		a.lives.Log.Warn("failed to commit end of broadcast; retrying", "live", a.liveName(), "error", err)
		// If only ctx was canceled, by a waiting encoder, the next round moves the end to the
		// journal.
		if backoff.Wait(ctx) != nil && nodeCtx.Err() != nil {
			return err
		}
	}
}

// journalEndIfUncommitted journals the end of a superseded broadcast whose start was never committed.
// Its recording will be merged into the other node's broadcast.
func (a *actor) journalEndIfUncommitted(outcome Outcome) error {
	a.mu.Lock()
	uncommitted := a.uncommitted
	a.mu.Unlock()
	if !uncommitted {
		return nil
	}
	return a.journalEnd(outcome)
}

// addOwnership adds to an outcome under which claim, and for which node, the broadcast is ended.
func (a *actor) addOwnership(outcome *Outcome, broadcastUUID string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	outcome.Epoch, outcome.Rehearsal = a.epoch, a.settings.leavesNoRecord()
	// If this node ends the broadcast in place of its unreachable ingest node, that node may have
	// recorded more.
	outcome.Partial = a.endedForOwner == broadcastUUID
	// If the reason is that a venue's node never came back, that node may even still be broadcasting.
	if a.abandoned == broadcastUUID {
		outcome.UnreachableNode = a.owner
	}
}

// shouldPostponeEnd reports whether to stop retrying after err and journal the end. There are three
// cases: the cluster has no quorum, the disk has failed and the node may work without it, or a
// waiting encoder has canceled ctx. An error that may be a brief outage counts as no quorum only
// after minTakeoverWait.
func (a *actor) shouldPostponeEnd(ctx context.Context, err error, firstAttempt time.Time) bool {
	noQuorum := errors.Is(err, state.ErrNoQuorum) || isQuorumError(err) && time.Since(firstAttempt) > minTakeoverWait
	diskFailed := errors.Is(err, state.ErrDiskFailed) && a.lives.Provisional
	return noQuorum && a.lives.cluster() != nil || diskFailed || ctx.Err() != nil
}

// mayPostponeEnd reports whether the end of a broadcast may move to the journal at any point. That
// needs Options.Provisional, which lets the node work without quorum or disk. It is not allowed if this
// node ends the broadcast for an unreachable node, because it must first settle what the replay may lack.
func (a *actor) mayPostponeEnd(broadcastUUID string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.lives.Provisional && a.endedForOwner != broadcastUUID
}

// finishWithRetry finishes the recording. It retries for finishRetryTimeout, because an SD card
// error or a full disk may be temporary. After that it returns an Outcome with the error. The files
// stay where they are, and become the replay once they can be read.
//
// A waiting encoder may cancel waitCtx, whereas nodeCtx ends only if the node gives up. If a running
// recording waits for its disk until waitCtx ends, or for finishTimeout, it is returned in
// Outcome.unfinished, for awaitRecording to complete.
func (a *actor) finishWithRetry(waitCtx, nodeCtx context.Context, broadcastUUID string, at time.Time) (Outcome, error) {
	outcome := Outcome{At: at}
	a.mu.Lock()
	running := a.recording
	a.mu.Unlock()
	waitCtx, cancel := context.WithTimeout(waitCtx, finishTimeout)
	defer cancel()
	// The Finish of a running recording can be interrupted and called again later. Recorder.Recover,
	// which is used if none is running, cannot. In that case, wait for as long as nodeCtx allows.
	if running == nil || !a.mayPostponeEnd(broadcastUUID) {
		waitCtx = nodeCtx
	}
	deadline := time.Now().Add(finishRetryTimeout)
	backoff := retry.Backoff{Min: minBackoff, Max: maxBackoff}
	for {
		var err error
		outcome.Recorded, err = a.finishOrRecover(waitCtx, broadcastUUID)
		if err == nil {
			return outcome, nil
		}
		if waitCtx.Err() != nil && nodeCtx.Err() == nil {
			// The disk hangs. awaitRecording replaces this error with the real result. The error
			// stays in the journal only if the node restarts before that.
			return Outcome{At: at, Error: finishFailure(diskio.ErrHanging), unfinished: running}, nil
		}
		// Do not retry if a partial recording was returned with the error, or if the time is up.
		if outcome.Recorded != nil || time.Now().After(deadline) {
			a.lives.Log.Error("failed to finalize recording; keeping partial recording",
				"live", a.liveName(), "session", broadcastUUID, "error", err)
			outcome.Error = finishFailure(err)
			return outcome, nil
		}
		a.lives.Log.Warn("failed to finalize recording; retrying", "live", a.liveName(), "error", err)
		if backoff.Wait(a.lives.workCtx) != nil {
			return outcome, err // the broadcast is ended when the node next starts
		}
	}
}

// awaitRecording completes an unfinished Outcome. It fails only if ctx ends first.
func (o *Outcome) awaitRecording(ctx context.Context) error {
	if o.unfinished == nil {
		return nil
	}
	recorded, err := o.unfinished.Finish(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	o.Recorded, o.Error, o.unfinished = recorded, "", nil
	if err != nil {
		o.Error = finishFailure(err)
	}
	return nil
}

// finishFailure returns the Outcome.Error for a recording that could not be finished.
func finishFailure(err error) string { return "The recording could not be finalized: " + err.Error() }

// finishOrRecover finishes the running recording, or recovers one that a previous process left.
func (a *actor) finishOrRecover(ctx context.Context, broadcastUUID string) (*Recorded, error) {
	a.mu.Lock()
	r, isRecorded := a.recording, a.settings.Record
	a.mu.Unlock()
	switch {
	case r != nil:
		return r.Finish(ctx)
	case isRecorded && a.lives.Recorder != nil:
		// Call Recover only if needed, because it waits for offline nodes.
		return a.lives.Recorder.Recover(ctx, broadcastUUID)
	}
	return nil, nil
}

// finishRecording flushes the recording at shutdown. The broadcast stays open.
func (a *actor) finishRecording(ctx context.Context) {
	if a.lockTransition(ctx) != nil {
		return // an end in progress holds a.transition and finishes the recording
	}
	defer a.unlockTransition()
	a.stopRecording(ctx)
}

// stopRecording finishes the running recording, if there is one. The caller must hold a.transition.
func (a *actor) stopRecording(ctx context.Context) {
	a.mu.Lock()
	r, name := a.recording, a.settings.Name
	a.recording = nil
	a.mu.Unlock()
	if r == nil {
		return
	}
	if _, err := r.Finish(ctx); err != nil {
		a.lives.Log.Error("failed to finalize recording; keeping partial recording", "live", name, "error", err)
	}
}

// dropIfIdle drops the actor, unless a new broadcast has started.
func (a *actor) dropIfIdle() {
	a.transition <- struct{}{}
	defer a.unlockTransition()
	a.mu.Lock()
	if a.state != Ended {
		a.mu.Unlock()
		return
	}
	a.dropped = true
	a.mu.Unlock()
	a.lives.dropActor(a)
}
