package broadcast

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/sys/diskio"
	"shoal/internal/sys/retry"
)

// A rollover ends one replay of a long broadcast and starts the next. It splits the recording at a
// keyframe that is still in memory:
//
//  1. A second recording starts at that segment, under the UUID that NextSession returns.
//  2. Once that segment is written, the first recording is finished and truncated before it.
//  3. One write to the register ends the first session and opens the next.
//
// Every segment is on disk at every moment, and the stream itself is not touched. Until step 3
// succeeds, the second recording is a part of the first session: the Recorder joins the two
// recordings whenever it resumes or recovers that session.

const (
	// rolloverTimeout bounds each wait during a rollover. An encoder cannot connect meanwhile.
	rolloverTimeout    = 5 * time.Second
	rolloverRetryDelay = 30 * time.Second
	// minRolloverLength keeps a tiny size limit from producing a replay per segment.
	minRolloverLength = 30 * time.Second
)

// RolloverPolicy says when a recording rolls over. The zero value means never.
type RolloverPolicy struct {
	Length   time.Duration // rolls over at this duration
	MaxBytes int64         // rolls over early at this size; 0 for no limit

	cut *Cut // a rollover that was requested at a certain point; if set, the other fields are ignored
}

// Split describes a recording that a rollover has ended. The broadcast continues under the UUID
// NextSession(Session).
type Split struct {
	Session  string
	Segment  uint64 // first media sequence number of the next session
	At       time.Time
	Recorded Recorded // the recording of Session, up to the split
}

// Rollovers is the part of the register that splits a long broadcast into several replays. It is
// safe for concurrent use.
type Rollovers interface {
	SourceCuts
	// Policy returns a stream's rollover policy. It is called for every segment.
	Policy(context.Context, media.LiveID) (RolloverPolicy, error)
	// PendingCut returns the cut that a session has yet to make, or nil. It is called for every
	// segment.
	PendingCut(ctx context.Context, session string) (*Cut, error)
	// RollOver ends a session, creates its replay and returns the next session. It is idempotent.
	RollOver(context.Context, *Live, *Split) (OpenBroadcast, error)
}

// NextSession returns the UUID of the next session after a rollover. The UUID is derived from the
// current session's UUID, so that an unfinished rollover can be found after a crash.
func NextSession(session string) string {
	const version = 4 // recordings are named only by version 4 UUIDs
	return uuid.NewHash(sha256.New(), uuid.NameSpaceURL, []byte("shoal:rollover:"+session), version).String()
}

// checkRollover runs rollOverIfDue in the background, unless it is running already. It is called
// for every new segment.
func (a *actor) checkRollover() {
	if a.lives.Rollovers == nil || !a.checkingRollover.CompareAndSwap(false, true) {
		return
	}
	a.lives.goBackground(func(ctx context.Context) {
		defer a.checkingRollover.Store(false)
		if time.Now().Before(a.rolloverRetryAt) {
			return
		}
		if err := a.rollOverIfDue(ctx); err != nil && ctx.Err() == nil {
			a.rolloverRetryAt = time.Now().Add(rolloverRetryDelay)
			a.lives.Log.Warn("failed to roll over recording; it continues", "live", a.id, "error", err)
		}
	})
}

// rollOverIfDue starts a rollover if the policy requires one, or retries the commit of a pending
// rollover.
func (a *actor) rollOverIfDue(ctx context.Context) error {
	a.mu.Lock()
	recording, stream, session := a.recording, a.stream, a.broadcastUUID
	source := a.session
	a.mu.Unlock()
	// In a dropout, the fallback plays unrecorded because a show's source may still return. The
	// only thing to check then is whether that wait is over.
	if source != nil && source.inDropout.Load() {
		return a.endDropoutIfDue(ctx, source, session)
	}
	if recording == nil {
		return nil
	}
	// An earlier call may have split the recording, but failed to commit the rollover.
	if pending, _ := recording.(*splitRecording); pending != nil {
		return a.retryRollover(ctx, pending)
	}
	policy, err := a.rolloverPolicy(ctx, session, recording.Progress().Duration)
	if err != nil {
		return err
	}
	neverRollsOver := policy == RolloverPolicy{}
	if neverRollsOver {
		return nil
	}
	if _, due := splitPoint(stream, recording.Progress(), policy); !due {
		return nil
	}
	// While the disk hangs, a split could not be committed. The next segment tries again.
	if !diskResponds(ctx, recording) {
		return nil
	}
	return a.startRollover(ctx, recording, stream, policy)
}

// startRollover splits the recording and commits the rollover.
func (a *actor) startRollover(ctx context.Context, recording Recording, stream *live.Stream, policy RolloverPolicy) error {
	if err := a.lockTransition(ctx); err != nil {
		return err
	}
	defer a.unlockTransition()
	// A pause refers to the session UUID, so a rollover would cancel the pause.
	if !a.canRollOver(recording) || a.isPaused() {
		return nil
	}
	if err := a.checkOwnership(ctx); err != nil {
		return err
	}
	pending, err := a.split(ctx, recording, stream, policy)
	if err != nil {
		return err
	}
	if pending == nil || !pending.awaitPrevious(ctx, rolloverTimeout) {
		return nil
	}
	return a.commitRollover(ctx, pending)
}

// retryRollover commits the rollover of a recording that is already split. It does nothing while the
// recording before the split is unfinished, which awaitPrevious waits for.
func (a *actor) retryRollover(ctx context.Context, pending *splitRecording) error {
	if !pending.awaitPrevious(ctx, rolloverTimeout) {
		return nil
	}
	if err := a.lockTransition(ctx); err != nil {
		return err
	}
	defer a.unlockTransition()
	if !a.canRollOver(pending) || a.isPaused() {
		return nil
	}
	if err := a.checkOwnership(ctx); err != nil {
		return err
	}
	if !pending.awaitPrevious(ctx, rolloverTimeout) {
		return nil
	}
	return a.commitRollover(ctx, pending)
}

// canRollOver reports whether the broadcast is still running with the given recording, and the
// register can accept its rollover.
func (a *actor) canRollOver(recording Recording) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	isRunning := a.recording == recording && a.state == Running && !a.stopped && !a.takenOver
	isClaimCommitted := a.epoch.P == 0 // P is nonzero only for a provisional claim
	canCommit := isClaimCommitted || a.lives.acceptsWithoutQuorum(&a.settings)
	inDropout := a.session != nil && a.session.inDropout.Load()
	return isRunning && canCommit && !a.uncommitted && !inDropout
}

// splitPoint returns the segment that starts the next recording, and whether the rollover is due.
// It chooses the newest complete segment that starts with a keyframe. The segment must be complete
// so that lagging renditions have finished the preceding segment. If no segment in memory starts
// with a keyframe, it chooses the newest complete segment.
func splitPoint(stream *live.Stream, p Progress, policy RolloverPolicy) (segment uint64, due bool) {
	w := stream.Window(media.Main)
	if w != nil && policy.cut != nil {
		return policy.cut.splitPoint(w, p)
	}
	if w == nil || policy.Length <= 0 {
		return 0, false
	}
	// tail is the duration from the chosen segment on, which will belong to the next recording. scanned
	// is that of the complete segments that the loop has passed. An Independent one starts with a keyframe.
	var tail, scanned time.Duration
	for _, s := range slices.Backward(w.Retained()) {
		if !s.Complete {
			continue
		}
		scanned += s.Duration
		if tail == 0 || s.Independent {
			segment, tail = s.Number, scanned
		}
		if s.Independent {
			break
		}
	}
	lengthBeforeSplit := p.Duration - tail
	tooLarge := policy.MaxBytes > 0 && p.Bytes >= policy.MaxBytes && lengthBeforeSplit >= minRolloverLength
	// The rollover is due if a complete segment was found, the recorder is working, and the
	// recording before that segment has reached its length or size limit.
	return segment, tail > 0 && p.Err == nil && (lengthBeforeSplit >= policy.Length || tooLarge)
}

// split starts the next recording and truncates the current recording r at the segment where the
// next recording begins. a.transition must be held.
func (a *actor) split(ctx context.Context, r Recording, stream *live.Stream, policy RolloverPolicy) (*splitRecording, error) {
	segment, due := splitPoint(stream, r.Progress(), policy)
	if !due {
		return nil, nil
	}
	a.mu.Lock()
	settings, session := a.settings, a.broadcastUUID
	a.mu.Unlock()
	next, err := a.lives.Recorder.Record(ctx, stream, &settings, NextSession(session), segment)
	if err != nil {
		return nil, fmt.Errorf("start next recording: %w", err)
	}
	awaitFirstSegment(ctx, next)
	split := Split{Session: session, Segment: segment, At: time.Now()}
	pending := newSplitRecording(next, a.lives.Recorder, split, func() Recorded { return a.finishBefore(ctx, r, split) })
	a.mu.Lock()
	defer a.mu.Unlock()
	a.recording = pending
	return pending, nil
}

// finishBefore finishes r at a split, and describes what remains of it.
func (a *actor) finishBefore(ctx context.Context, r Recording, split Split) Recorded {
	estimate := r.Progress().estimate()
	recorded, err := r.FinishBefore(ctx, split.Segment)
	if err != nil {
		a.lives.Log.Error("failed to finalize recording; keeping partial recording",
			"live", a.liveName(), "session", split.Session, "error", err)
	}
	switch {
	case recorded != nil:
		return *recorded
	case err == nil:
		return Recorded{} // everything before the split was unrecorded
	}
	return estimate
}

// estimate describes a recording whose files cannot be read.
func (p Progress) estimate() Recorded {
	return Recorded{Duration: p.Duration, Bytes: p.Bytes, Fallback: p.Fallback}
}

// awaitFirstSegment waits until r has written a segment, has skipped an unrecorded one, or reports an
// error, for at most rolloverTimeout.
func awaitFirstSegment(ctx context.Context, r Recording) {
	ctx, cancel := context.WithTimeout(ctx, rolloverTimeout)
	defer cancel()
	for p := r.Progress(); p.covered() == 0 && p.Err == nil && retry.Sleep(ctx, time.Millisecond) == nil; {
		p = r.Progress()
	}
}

// commitRollover writes a rollover to the register, once the previous session's recording is
// finished. The caller must hold a.transition.
func (a *actor) commitRollover(ctx context.Context, r *splitRecording) error {
	if !r.awaitPrevious(ctx, rolloverTimeout) {
		return fmt.Errorf("finish recording before rollover: %w", diskio.ErrHanging)
	}
	a.mu.Lock()
	settings, stream := a.settings, a.stream
	a.mu.Unlock()
	timeoutCtx, cancel := context.WithTimeout(ctx, rolloverTimeout)
	defer cancel()
	open, err := a.lives.Rollovers.RollOver(timeoutCtx, &settings, &r.split)
	if err != nil {
		return fmt.Errorf("commit rollover: %w", err)
	}
	a.mu.Lock()
	a.broadcastUUID, a.recording = open.Session, r.Recording
	a.lives.sourceLog.wake()
	a.vitals.ClearHistory()
	a.settings.Record, a.settings.Keep = open.Live.Record, open.Live.Keep
	a.mu.Unlock()
	a.lives.rolloverCount.Inc()
	a.lives.Log.Info("recording rolled over", "live", settings.Name, "length", r.split.Recorded.Duration.Round(time.Second))
	if open.Live.Record != settings.Record || open.Live.Keep != settings.Keep {
		// Replays or rewind were turned on or off.
		a.stopRecording(ctx)
		a.startRecording(ctx, &open, stream)
	}
	return nil
}

// uncommittedRollover returns the actor's recording if it has a pending rollover into o, and
// otherwise nil.
func (a *actor) uncommittedRollover(o *OpenBroadcast) *splitRecording {
	a.mu.Lock()
	defer a.mu.Unlock()
	if r, ok := a.recording.(*splitRecording); ok && r.split.Session == o.Previous {
		return r
	}
	return nil
}

// adoptRollover switches to the next session if a rollover whose commit seemed to fail has
// succeeded. Ending the previous session instead would leave the next session open. The caller must
// hold a.transition.
func (a *actor) adoptRollover(ctx context.Context) {
	a.mu.Lock()
	_, isPending := a.recording.(*splitRecording)
	a.mu.Unlock()
	if !isPending {
		return
	}
	// After an error the list is empty, and the error is logged below.
	open, err := a.lives.Register.ListOpen(ctx)
	for i := range open {
		if r := a.uncommittedRollover(&open[i]); r != nil {
			err = a.commitRollover(ctx, r)
		}
	}
	if err != nil {
		a.lives.Log.Warn("failed to confirm rollover before ending broadcast", "live", a.id, "error", err)
	}
}

// switchRecording finishes the previous recording of a shadow (backup node), and starts to record the
// given broadcast at the returned segment. After a rollover, it splits the recording at the same
// segment as the ingest node.
func (l *Lives) switchRecording(
	ctx context.Context,
	shadow *shadowState,
	open *OpenBroadcast,
	stream *live.Stream,
) (r Recording, from uint64, err error) {
	// Unless this broadcast follows the shadow's current recording by a rollover, there is nothing
	// to split: finish any old recording and start a new one.
	if shadow.recording == nil || shadow.session != open.Previous || shadow.stream != stream {
		l.finishShadow(ctx, shadow)
		// A stream that has just been relayed may start before the last rollover.
		from = max(stream.Position().Segment, open.Segment)
		r, err = l.Recorder.Record(ctx, stream, &open.Live, open.Session, from)
		return r, from, err
	}
	// The previous recording is finished even if the next one fails to start. That error is
	// returned at the end.
	r, err = l.Recorder.Record(ctx, stream, &open.Live, open.Session, open.Segment)
	ctx, cancel := context.WithTimeout(ctx, minTakeoverWait)
	defer cancel()
	if _, err := shadow.recording.FinishBefore(ctx, open.Segment); err != nil {
		l.Log.Error("failed to finalize recording; keeping partial recording", "session", shadow.session, "error", err)
	}
	return r, open.Segment, err
}
