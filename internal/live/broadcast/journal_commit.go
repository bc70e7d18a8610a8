package broadcast

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"shoal/cluster/state"
	"shoal/internal/media"
)

// The journal is this node's file of broadcasts whose start or end could not be written to the
// register (the cluster's record of broadcasts), usually for lack of quorum. This file commits
// those entries later. If another node has broadcast the same stream at the same time, the
// journaled broadcast is not committed, and its recording is merged into that of the other
// broadcast.

// retryInterval is the interval between attempts to commit journaled broadcasts.
const retryInterval = 2 * time.Second

// commitJournalAsync commits the journaled broadcasts and merges their recordings, in the
// background.
func (w *watcher) commitJournalAsync(now time.Time) {
	if now.Sub(w.lastCommitAttempt) < retryInterval || len(w.journal.listEnded(allStreams)) == 0 {
		return
	}
	w.lastCommitAttempt = now
	w.goBackground(w.commitAndMerge)
}

// commitAndMerge commits the journal, and then merges the recordings of the entries whose Into field
// names another broadcast.
func (w *watcher) commitAndMerge(ctx context.Context) {
	select {
	case w.mergeLock <- struct{}{}:
		defer func() { <-w.mergeLock }()
	default:
		return // an earlier merge is still running
	}
	w.journal.retrySave()
	timeoutCtx, cancel := context.WithTimeout(ctx, finishRetryTimeout)
	err := w.commitJournal(timeoutCtx, allStreams)
	cancel()
	if err != nil && !isQuorumError(err) && ctx.Err() == nil {
		w.Log.Warn("failed to commit broadcast; retrying", "error", err)
	}
	for _, entry := range w.journal.listEnded(allStreams) {
		if entry.Into == "" {
			continue
		}
		if err := w.mergeRecording(ctx, &entry); err != nil && ctx.Err() == nil {
			// For example, the other broadcast is still being recorded here.
			w.Log.Debug("cannot merge recordings yet", "session", entry.Session, "into", entry.Into, "error", err)
		}
	}
}

// commitJournal writes the ended broadcasts in the journal to the register, oldest first. Unless id is
// allStreams, it commits only the broadcasts of that stream, and does not wait for a safety delay.
func (l *Lives) commitJournal(ctx context.Context, id media.LiveID) error {
	if len(l.journal.listEnded(id)) == 0 {
		return nil
	}
	select {
	case l.commitLock <- struct{}{}:
		defer func() { <-l.commitLock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for _, entry := range l.journal.listEnded(id) {
		if entry.Into != "" {
			continue // commitAndMerge merges its recording
		}
		// Viewers behind a safety delay have not reached the end yet.
		if id == allStreams && entry.isDelayed() {
			continue
		}
		mergeTarget, err := l.commitEntry(ctx, &entry)
		if err != nil {
			return err
		}
		if mergeTarget == "" {
			err = l.journal.drop(entry.Session)
		} else {
			entry.Into = mergeTarget
			err = l.journal.put(entry)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// commitEntry commits an ended broadcast. If the broadcast turns out to be part of another
// broadcast, commitEntry returns the other broadcast's UUID.
func (l *Lives) commitEntry(ctx context.Context, entry *journalEntry) (mergeTarget string, err error) {
	if err := entry.Outcome.awaitRecording(ctx); err != nil {
		return "", err
	}
	entry.Outcome.Epoch, entry.Outcome.Rehearsal = entry.Epoch, entry.Live.leavesNoRecord()
	c := l.cluster() // nil if there are no other nodes
	if c != nil {
		timeoutCtx, cancel := context.WithTimeout(ctx, minTakeoverWait)
		defer cancel()
		err := c.ReadBarrier(timeoutCtx)
		// Without quorum the barrier fails. Continue anyway if the register has the broadcast's start
		// (Opened) and can queue its end, as for an end that only waited for a safety delay.
		canQueue := entry.Opened && l.acceptsWithoutQuorum(&entry.Live)
		if err != nil && !canQueue {
			return "", err
		}
	}
	if entry.Outcome.Rehearsal && !entry.Opened {
		return "", nil // there is nothing to keep
	}
	if !entry.Opened {
		return l.openAndEnd(ctx, entry)
	}
	if c != nil {
		owner, err := c.Owner(ctx, entry.Live.ID)
		if err != nil {
			return "", err
		}
		if owner.Node != c.Self() && owner.Epoch.Compare(entry.Epoch) > 0 {
			l.Log.Info("broadcast continued on another node; not ending it", "live", entry.Live.Name)
			return "", nil
		}
	}
	return "", l.Register.End(ctx, entry.Session, entry.Outcome)
}

// openAndEnd commits the start and end of a broadcast that the register does not have. If another
// broadcast of the stream is open or overlaps with the journaled broadcast, openAndEnd commits
// nothing and returns the other broadcast's UUID.
func (l *Lives) openAndEnd(ctx context.Context, entry *journalEntry) (mergeTarget string, err error) {
	if mergeTarget, err = l.findMergeTarget(ctx, entry); err != nil {
		return mergeTarget, err
	}
	if mergeTarget != "" {
		return mergeTarget, nil
	}
	conflict, err := l.Register.ReplayConflicts(ctx, &entry.Live, newSessionID)
	if err != nil {
		return "", err
	}
	if conflict {
		// The broadcast would get replay settings that it was not made with, so it stays out of the
		// register. Its recording becomes a private video, or is deleted if it was not to be saved.
		return "", nil
	}
	settings := entry.Live
	opened, err := l.Register.Begin(ctx, &settings, entry.Session, entry.Start)
	var refusal *Refusal
	if errors.As(err, &refusal) && strings.HasPrefix(refusal.Reason, refusalLimitPrefix) {
		// The broadcast has already happened, so the limit no longer matters.
		settings.Free = true // exempt from the limits on concurrent streams
		opened, err = l.Register.Begin(ctx, &settings, entry.Session, entry.Start)
	}
	switch {
	case errors.As(err, &refusal):
		l.Log.Error("cluster rejected a broadcast made without quorum; its recording becomes a private video",
			"live", entry.Live.Name, "session", entry.Session, "reason", refusal.Reason)
		return "", nil
	case err != nil:
		return "", err
	// Another broadcast of the stream is open, so this one is merged into it.
	case opened.Session != entry.Session:
		return opened.Session, nil
	case opened.Ended: // an earlier attempt has already committed the end
		return "", nil
	}
	return "", l.Register.End(ctx, entry.Session, entry.Outcome)
}

// newSessionID asks Register.ReplayConflicts about a session that the register has yet to open.
const newSessionID = ""

// Values and prefixes of Refusal.Reason from the register.
const (
	refusalLimitPrefix = "limit_"
	refusalBlocked     = "blocked"
)

// findMergeTarget returns the UUID of the broadcast into which a journaled broadcast must be
// merged, or "" if there is none.
func (l *Lives) findMergeTarget(ctx context.Context, entry *journalEntry) (string, error) {
	open, err := l.Register.ListOpen(ctx)
	if err != nil {
		return "", err
	}
	for i := range open {
		if o := &open[i]; o.Live.ID == entry.Live.ID && o.Session != entry.Session && !l.journal.ended(o.Session) {
			return o.Session, nil
		}
	}
	return l.Register.FindOverlapping(ctx, &entry.Live, entry.Start, entry.Outcome.At)
}

// Pending returns the number of broadcasts in the journal, which still need to be committed or
// merged.
func (l *Lives) Pending() int { return len(l.journal.list()) }

// IsUncommitted reports whether a broadcast's start or end is still in the journal, waiting to be
// committed.
func (l *Lives) IsUncommitted(session string) bool {
	_, ok := l.journal.get(session)
	return ok
}

// EndPending reports whether one of a stream's broadcasts has ended here and waits to be committed.
func (l *Lives) EndPending(id media.LiveID) bool {
	_, ok := l.pendingEnd(id)
	return ok
}

// EndOverdue is like EndPending, but false while the end only waits for viewers behind a safety delay.
func (l *Lives) EndOverdue(id media.LiveID) bool {
	entry, ok := l.pendingEnd(id)
	return ok && !entry.isDelayed()
}

// pendingEnd returns a stream's latest broadcast that has ended here and waits to be committed.
func (l *Lives) pendingEnd(id media.LiveID) (last journalEntry, ok bool) {
	for _, entry := range l.journal.listEnded(id) {
		if entry.Into == "" {
			last, ok = entry, true
		}
	}
	return last, ok
}

// mergeRecording merges a journaled broadcast's recording into the recording that the entry's Into
// field names, unless the broadcast is open or has its own replay. It then removes the entry from
// the journal.
func (l *Lives) mergeRecording(ctx context.Context, entry *journalEntry) error {
	// The broadcast may have been committed by an attempt that seemed to fail. A merge would then
	// take the recording away from its own replay. Recordings with conflicting replay settings
	// stay apart too.
	keepApart, err := l.Register.KeepsRecording(ctx, entry.Session)
	if err == nil && !keepApart {
		keepApart, err = l.Register.ReplayConflicts(ctx, &entry.Live, entry.Into)
	}
	if err != nil {
		return err
	}
	if joiner, ok := l.Recorder.(Joiner); ok && !keepApart {
		if err := joiner.Join(ctx, entry.Session, entry.Into); err != nil {
			return err
		}
		l.Log.Info("merged recording made without quorum", "live", entry.Live.Name,
			"session", entry.Session, "into", entry.Into)
	}
	return l.journal.drop(entry.Session)
}

// errEnded rejects an encoder for a one-time stream whose broadcast has ended but is still in the
// journal.
var errEnded = &Refusal{Reason: "ended", Text: "this stream has ended; create a new stream, or a permanent one to reuse its stream key"}

// beginWithoutQuorum is used when there is no quorum. It resumes the stream's open broadcast, or
// starts a new, uncommitted broadcast.
func (l *Lives) beginWithoutQuorum(
	ctx context.Context,
	settings *Live,
	session string,
	now time.Time,
) (open OpenBroadcast, uncommitted bool, err error) {
	if len(l.journal.listEnded(settings.ID)) > 0 && !settings.Permanent {
		return OpenBroadcast{}, false, errEnded
	}
	broadcasts, err := l.Register.ListOpen(ctx)
	if err != nil {
		return OpenBroadcast{}, false, err
	}
	for i := range broadcasts {
		if broadcasts[i].Live.ID == settings.ID && !l.journal.ended(broadcasts[i].Session) {
			return broadcasts[i], false, nil
		}
	}
	return OpenBroadcast{Session: session, Live: *settings, Start: now}, true, nil
}

// resumeUncommitted resumes a broadcast that a previous process started without quorum.
func (a *actor) resumeUncommitted(entry *journalEntry) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// In a cluster, this node must claim the stream again before it ends the broadcast. Setting
	// standingIn enforces that, and the empty owner says that there is no other node to wait for.
	// The epoch keeps only its count of committed claims (N), and loses its provisional part.
	a.standingIn, a.owner, a.epoch = a.lives.cluster() != nil, "", media.Epoch{N: entry.Epoch.N}
	a.uncommitted = true
	a.awaitEncoder(&entry.OpenBroadcast)
	a.vitals.Restarted(time.Now())
	a.lives.Log.Info("recovered uncommitted broadcast; waiting for the encoder to reconnect", "live", a.settings.Name)
}

// journalUncommitted journals a broadcast whose start is not committed. The caller must hold
// a.transition.
func (a *actor) journalUncommitted(o *OpenBroadcast, e media.Epoch) {
	if err := a.lives.journal.put(journalEntry{OpenBroadcast: *o, Epoch: e}); err != nil {
		a.lives.Log.Warn("failed to save the start of a broadcast; after a restart, its recording becomes a private video",
			"live", o.Live.Name, "error", err)
	}
}

// journalEnd journals the end of the broadcast until there is quorum, so that a new encoder does
// not have to wait for the commit. After an error, the entry is only in memory. The caller must hold
// a.transition.
func (a *actor) journalEnd(o Outcome) error {
	a.mu.Lock()
	entry := journalEntry{
		OpenBroadcast: OpenBroadcast{Session: a.broadcastUUID, Live: a.settings, Start: a.startedAt},
		Opened:        !a.uncommitted,
		Epoch:         a.epoch,
		Over:          true,
		Outcome:       o,
	}
	a.mu.Unlock()
	err := a.lives.journal.put(entry)
	a.mu.Lock()
	defer a.mu.Unlock()
	// The journal entry is now responsible for committing the start, so the actor must not do it.
	a.uncommitted = false
	return err
}

// postponeEnd journals the end of the broadcast, and leaves its commit to the watcher. The caller must
// hold a.transition.
func (a *actor) postponeEnd(ctx context.Context, session string, o Outcome) {
	if err := a.journalEnd(o); err != nil {
		a.lives.Log.Error("failed to save the end of a broadcast", "live", a.liveName(), "error", err)
	}
	if ended := a.lives.OnUncommittedEnd; ended != nil {
		ended(ctx, a.id, session)
	}
}

// checkEndSaved returns a state.ErrUnknownOutcome if a restart would undo the end of a stream's broadcast.
func (l *Lives) checkEndSaved(id media.LiveID) error {
	if !l.EndPending(id) {
		return nil
	}
	if err := l.journal.saver.Wait(minTakeoverWait); err != nil {
		return fmt.Errorf("save the end of a broadcast: %w: %w", state.ErrUnknownOutcome, err)
	}
	return nil
}

// journalForMerge journals an uncommitted broadcast as ended, so that its recording is merged into
// the recording of the broadcast that continues on another node. The caller must hold a.transition.
func (a *actor) journalForMerge(ctx context.Context) {
	a.mu.Lock()
	session, at := a.broadcastUUID, a.stateChangedAt
	if a.state == Running {
		at = time.Now() // its session has not closed yet
	}
	a.mu.Unlock()
	outcome := Outcome{At: at}
	var err error
	if outcome.Recorded, err = a.finishOrRecover(ctx, session); err != nil {
		outcome.Error = finishFailure(err)
	}
	err = a.journalEnd(outcome)
	a.mu.Lock()
	a.recording = nil
	a.mu.Unlock()
	if err != nil { // the broadcast is recovered from the journal when the node next starts
		a.lives.Log.Error("failed to hand over recording made without quorum; will retry at next startup",
			"session", session, "error", err)
	}
}
