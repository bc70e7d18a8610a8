package broadcast

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"shoal/internal/live/broadcast/absence"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

// After a restart, a broadcast may still be open although its event ended long ago. A source that
// connects now must not be added to that old event. To "judge" such a broadcast is to ask
// absence.Decide whether to continue it, pause it, end it, or withhold its replay (make it
// private). Judging is repeated, because the length of the downtime is only a guess until the
// node's clock has been confirmed. The question is "settled" once no more judging is needed.

const (
	// restartPollInterval is how often a recovered broadcast is judged again. The interval grows
	// later, because the clock may never be confirmed.
	restartPollInterval, maxRestartPollInterval = time.Second, 15 * time.Second
	// catchUpDelay lets a restarted node learn that a broadcast has moved to another node.
	catchUpDelay = 10 * time.Second
	// lateEndWindow is how long after its source has rejoined a broadcast can still be ended because
	// the clock shows that it was old. After that, a real event may be on the air.
	lateEndWindow = 5 * time.Minute
)

// Restarts provides what Lives needs to judge the broadcasts that a previous process left open. It
// must be safe for concurrent use.
type Restarts interface {
	// File returns the path of the node's absence.Records.
	File() string
	// Now reads the node's clocks. It may read a device.
	Now() absence.Moment
	// LastRecorded returns when this node last wrote to a broadcast's recording, or the zero time.
	LastRecorded(session string) time.Time
	// Policy returns a stream's settings, except Permanent. Its Wait need not include Config.Grace.
	Policy(context.Context, media.LiveID) (absence.Policy, error)
	// Pause starts a break, as the stream's owner would.
	Pause(ctx context.Context, id media.LiveID, session string) error
	// Withhold makes a broadcast's future replay private.
	Withhold(ctx context.Context, session string) error
}

// restart tracks a broadcast that was open when the process started. The node may have been off for
// so long that a returning source belongs to a new event. The broadcast is "judged" with
// absence.Decide until that question is settled.
type restart struct {
	actor     *actor
	session   string
	permanent bool
	record    absence.Record // what the previous process last knew of the source
	began     time.Time      // when this process resumed the broadcast
	lastMedia time.Time      // when the previous process last wrote to the recording, or zero

	rejoinedAt atomic.Pointer[time.Time] // when a source was let in

	lock         chan struct{} // capacity 1; guards the fields below, and is taken before actor.transition
	settled      bool
	sawBreak     bool // the broadcast was paused at the latest check
	mustWithhold bool // a source was let in without quorum, and the replay is not private yet
}

func (r *restart) isRejoined() bool { return r.rejoinedAt.Load() != nil }

// watchRestarts starts to judge the broadcasts that Recover has resumed, and to log their sources.
func (l *Lives) watchRestarts() {
	if l.Restarts == nil {
		return
	}
	records, err := absence.Load(l.Restarts.File())
	if err != nil {
		l.Log.Warn("failed to read the state of sources before the restart", "error", err)
	}
	for _, a := range l.openActors() {
		if r := a.beginRestart(records); r != nil {
			l.goBackground(r.watch)
		}
	}
	l.goBackground(l.runSourceLog)
}

// beginRestart sets and returns a.restart. It returns nil if the broadcast is not this node's to judge.
func (a *actor) beginRestart(records absence.Records) *restart {
	a.mu.Lock()
	session, settings, epoch := a.broadcastUUID, a.settings, a.epoch
	ranElsewhere := a.standingIn && a.owner != ""
	a.mu.Unlock()
	record, isKnown := records[session]
	isOutdated := isKnown && record.Epoch < epoch.N
	// Do not judge a rehearsal or a language, a broadcast that has been claimed again since the
	// record was written, or one that has no record here and belongs to another node.
	if settings.leavesNoRecord() || isOutdated || !isKnown && ranElsewhere {
		return nil
	}
	// Without a record, as after an upgrade from 0.6.0, assume that the source was sending until the
	// last write to the recording, or else until now.
	lastMedia := a.lives.Restarts.LastRecorded(session)
	if !isKnown {
		record = absence.Record{At: a.lives.Restarts.Now(), Source: absence.Sending, Epoch: epoch.N}
		if !lastMedia.IsZero() {
			record.At = absence.Moment{Wall: lastMedia}
		}
	}
	r := &restart{
		actor:     a,
		session:   session,
		permanent: settings.Permanent,
		record:    record,
		began:     time.Now(),
		lastMedia: lastMedia,
		lock:      make(chan struct{}, 1),
		sawBreak:  a.isPaused(),
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.restart = r
	return r
}

// judgeBeforeSource judges a stream's recovered broadcast, if it has one, before a source joins it.
// It reports whether the source's key must be looked up again.
func (l *Lives) judgeBeforeSource(ctx context.Context, id media.LiveID) (changed bool, err error) {
	a := l.findActor(id)
	if a == nil {
		return false, nil
	}
	a.mu.Lock()
	r := a.restart
	a.mu.Unlock()
	if r == nil || r.isRejoined() {
		return false, nil
	}
	const connecting = true
	settled, err := r.judge(ctx, connecting)
	if err != nil {
		return false, fmt.Errorf("check the broadcast from before the restart: %w", err)
	}
	return settled, nil
}

// watch judges the broadcast until the question is settled or the node stops.
func (r *restart) watch(ctx context.Context) {
	l := r.actor.lives
	delay := restartPollInterval
	if l.cluster() != nil {
		delay = catchUpDelay
	}
	backoff := retry.Backoff{Min: restartPollInterval, Max: maxRestartPollInterval}
	for {
		select {
		case <-l.sourceLog.frozen: // the node is stopping
			return
		case <-time.After(delay):
		}
		const connecting = false
		settled, err := r.judge(ctx, connecting)
		if settled {
			return
		}
		if err != nil && !isQuorumError(err) {
			l.Log.Warn("failed to check a broadcast from before the restart; retrying", "live", r.actor.liveName(), "error", err)
		}
		delay = restartPollInterval
		// Poll quickly for lateEndWindow, during which review may still end the broadcast. Back off
		// afterwards, and after an error.
		isUrgent := err == nil && time.Since(r.began) <= lateEndWindow
		if !isUrgent {
			delay = backoff.Next()
		}
	}
}

// judge decides and acts once. It reports whether the question is settled. connecting is true if a
// source is waiting to join.
func (r *restart) judge(ctx context.Context, connecting bool) (settled bool, err error) {
	select {
	case r.lock <- struct{}{}:
		defer func() { <-r.lock }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	if !r.settled && r.isOpenQuestion() {
		settled, err = r.decideAndAct(ctx, connecting)
		if err != nil {
			return false, err
		}
		if !settled {
			return false, nil
		}
	}
	r.settled = true
	r.actor.mu.Lock()
	r.actor.restart = nil
	r.actor.mu.Unlock()
	r.actor.lives.sourceLog.wake()
	return true, nil
}

// isOpenQuestion reports whether the broadcast is still open here, and the user has not resumed it
// after a break. It updates r.sawBreak. The caller must hold r.lock.
func (r *restart) isOpenQuestion() bool {
	isPaused := r.actor.isPaused()
	// A break that was seen earlier and is now over shows that the user has resumed the broadcast.
	isResumed := r.sawBreak && !isPaused
	r.sawBreak = isPaused
	return !isResumed && r.actor.isOpen() && r.actor.currentBroadcast() == r.session
}

// decideAndAct implements judge. The caller must hold r.lock.
func (r *restart) decideAndAct(ctx context.Context, connecting bool) (settled bool, err error) {
	s, err := r.situation(ctx, connecting)
	if err != nil {
		return false, err
	}
	action := absence.Decide(s)
	switch {
	case r.mustWithhold:
		return true, r.apply(ctx, s, absence.Withhold)
	case r.isRejoined():
		return r.review(ctx, s, action)
	case connecting:
		return r.admit(ctx, s, action)
	case action == absence.Continue:
		return false, nil
	}
	return true, r.apply(ctx, s, action)
}

// admit applies the action while a source is waiting to join. A lack of quorum must not keep that
// source out for a whole event. Without quorum, an end is therefore made under a provisional claim,
// and any other action is replaced by making the replay private later.
func (r *restart) admit(ctx context.Context, s absence.Situation, action absence.Action) (settled bool, err error) {
	if action != absence.Continue {
		err := r.apply(ctx, s, action)
		// Success, a cancellation and any error other than a lack of quorum are final.
		if !isQuorumError(err) || ctx.Err() != nil {
			return true, err
		}
		if action == absence.End {
			return true, r.endProvisionally(ctx)
		}
		r.mustWithhold = true
	}
	r.rejoinedAt.Store(new(time.Now()))
	return false, nil
}

// endProvisionally ends the broadcast under the claim that the waiting source would have made.
func (r *restart) endProvisionally(ctx context.Context) error {
	a := r.actor
	if c := a.lives.cluster(); c != nil {
		epoch, _, err := c.Provisional(ctx, a.id)
		if err != nil {
			return err
		}
		a.mu.Lock()
		a.epoch, a.standingIn = epoch, false
		a.mu.Unlock()
	}
	return r.end(ctx)
}

// review corrects the guess on which a source was let in, once the downtime is certain.
func (r *restart) review(ctx context.Context, s absence.Situation, action absence.Action) (settled bool, err error) {
	if !s.Downtime.Certain {
		return false, nil
	}
	if action != absence.End {
		r.reportDowntime(s)
	}
	if action != absence.End || s.Unattended { // an unattended stream is meant to be on the air
		return true, nil
	}
	// The broadcast should have been ended, so its replay now mixes two events. Make it private.
	if err := r.apply(ctx, s, absence.Withhold); err != nil {
		return false, err
	}
	// Also end the broadcast, unless the stream cannot start another one, or the source has been on
	// the air for so long that a real event may be running.
	if !s.Permanent || time.Since(*r.rejoinedAt.Load()) > lateEndWindow {
		return true, nil
	}
	return true, r.apply(ctx, s, absence.End)
}

// reportDowntime tells the broadcast's summary how long the source was cut off by the restart.
func (r *restart) reportDowntime(s absence.Situation) {
	if s.Source != absence.Sending || s.OnBreak {
		return // the restart interrupted nothing
	}
	// s.Downtime counts from the record, which is refreshed only once a minute. The last write to the
	// recording may show that the previous process ran for a little longer.
	ranAfterRecord := min(max(r.lastMedia.Sub(r.record.At.Wall), 0), sourceLogInterval)
	r.actor.vitals.AddDowntime(max(s.Downtime.Duration-ranAfterRecord, 0) + s.Waited)
}

func (r *restart) situation(ctx context.Context, connecting bool) (absence.Situation, error) {
	l := r.actor.lives
	policy, err := l.Restarts.Policy(ctx, r.actor.id)
	if err != nil {
		return absence.Situation{}, err
	}
	policy.Permanent, policy.Wait = r.permanent, max(policy.Wait, l.Config.Grace)
	waited := time.Since(r.began)
	downtime := l.Restarts.Now().Since(r.record.At)
	// The time since this process started is not downtime.
	downtime.Duration = max(downtime.Duration-waited, 0)
	if at := r.rejoinedAt.Load(); at != nil {
		waited = at.Sub(r.began)
	}
	return absence.Situation{
		Policy:     policy,
		Source:     r.record.Source,
		Absent:     r.record.Absent,
		Downtime:   downtime,
		Waited:     waited,
		OnBreak:    r.sawBreak,
		Connecting: connecting,
	}, nil
}

func (r *restart) apply(ctx context.Context, s absence.Situation, action absence.Action) error {
	l := r.actor.lives
	l.Log.Info("broadcast from before the restart may be an earlier event", "live", r.actor.liveName(), "action", action,
		"source", s.Source, "downtime", s.Downtime.Duration.Round(time.Second), "certain", s.Downtime.Certain)
	switch action {
	case absence.Pause:
		return l.Restarts.Pause(ctx, r.actor.id, r.session)
	case absence.Withhold:
		return l.Restarts.Withhold(ctx, r.session)
	}
	return r.end(ctx)
}

// end ends the broadcast, unless another node runs it. Unlike the end for a lost source, this also
// finishes a recorded talk.
func (r *restart) end(ctx context.Context) error {
	err := r.actor.lives.EndAutomatically(ctx, r.actor.id)
	if _, isRemote := errors.AsType[RemoteNodeError](err); isRemote || errors.Is(err, ErrNotRunning) {
		return nil
	}
	return err
}
