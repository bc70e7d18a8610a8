package broadcast

import (
	"context"
	"errors"
	"strings"
	"time"

	"shoal/internal/media"
)

// retryInterval is the interval between attempts to commit journaled broadcasts.
const retryInterval = 2 * time.Second

// commitJournalAsync commits the journaled broadcasts and merges their recordings, in the
// background.
func (w *watcher) commitJournalAsync(now time.Time) {
	if now.Sub(w.lastCommitAttempt) < retryInterval || len(w.journal.listEnded("")) == 0 {
		return
	}
	w.lastCommitAttempt = now
	w.goBackground(func(ctx context.Context) {
		select {
		case w.mergeLock <- struct{}{}:
			defer func() { <-w.mergeLock }()
		default:
			return // an earlier merge is still running
		}
		timeoutCtx, cancel := context.WithTimeout(ctx, finishRetryTimeout)
		err := w.commitJournal(timeoutCtx, "")
		cancel()
		if err != nil && !isQuorumError(err) && ctx.Err() == nil {
			w.Log.Warn("failed to commit broadcast; retrying", "error", err)
		}
		for _, p := range w.journal.listEnded("") {
			if p.Into == "" {
				continue
			}
			if err := w.mergeRecording(ctx, &p); err != nil && ctx.Err() == nil {
				// For example, the other broadcast is still being recorded here.
				w.Log.Debug("cannot merge recordings yet", "session", p.Session, "into", p.Into, "error", err)
			}
		}
	})
}

// commitJournal writes the ended broadcasts in the journal to the register, oldest first. If id is
// not "", it commits only the broadcasts of that stream.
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
	for _, p := range l.journal.listEnded(id) {
		if p.Into != "" {
			continue // commitJournalAsync merges its recording
		}
		dst, err := l.commitEntry(ctx, &p)
		if err != nil {
			return err
		}
		if dst == "" {
			err = l.journal.drop(p.Session)
		} else {
			p.Into = dst
			err = l.journal.put(p)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// commitEntry commits an ended broadcast. If the broadcast turns out to be part of another
// broadcast, commitEntry returns the other broadcast's UUID.
func (l *Lives) commitEntry(ctx context.Context, p *journalEntry) (dst string, err error) {
	p.Outcome.Epoch, p.Outcome.Rehearsal = p.Epoch, p.Live.RehearsalOf != ""
	c := l.cluster()
	if c != nil {
		timeoutCtx, cancel := context.WithTimeout(ctx, minTakeoverWait)
		defer cancel()
		if err := c.Certain(timeoutCtx); err != nil { // read barrier
			return "", err
		}
	}
	if p.Outcome.Rehearsal && !p.Opened {
		return "", nil // there is nothing to keep
	}
	if !p.Opened {
		return l.openAndEnd(ctx, p)
	}
	if c != nil {
		o, err := c.Owner(ctx, p.Live.ID)
		if err != nil {
			return "", err
		}
		if o.Node != c.Self() && o.Epoch.Compare(p.Epoch) > 0 {
			l.Log.Info("broadcast continued on another node; not ending it", "live", p.Live.Name)
			return "", nil
		}
	}
	return "", l.Register.End(ctx, p.Session, p.Outcome)
}

// openAndEnd commits the start and end of a broadcast that the register does not have. If another
// broadcast of the stream is open or overlaps with the journaled broadcast, openAndEnd commits
// nothing and returns the other broadcast's UUID.
func (l *Lives) openAndEnd(ctx context.Context, p *journalEntry) (dst string, err error) {
	if dst, err = l.findMergeTarget(ctx, p); dst != "" || err != nil {
		return dst, err
	}
	settings := p.Live
	got, err := l.Register.Begin(ctx, &settings, p.Session, p.Start)
	var refusal *Refusal
	if errors.As(err, &refusal) && strings.HasPrefix(refusal.Reason, refusalLimitPrefix) {
		// The broadcast has already happened, so the limit no longer matters.
		settings.Free = true // exempt from the limits on concurrent streams
		got, err = l.Register.Begin(ctx, &settings, p.Session, p.Start)
	}
	switch {
	case errors.As(err, &refusal) && refusal.Reason == refusalNotFound:
		// the stream is gone, so End discards the recording
		return "", l.Register.End(ctx, p.Session, p.Outcome)
	case errors.As(err, &refusal):
		l.Log.Error("cluster rejected a broadcast made without quorum; its recording is kept on disk but has no replay",
			"live", p.Live.Name, "session", p.Session, "reason", refusal.Reason)
		return "", nil
	case err != nil:
		return "", err
	case got.Session != p.Session:
		return got.Session, nil
	case got.Ended:
		return "", nil
	}
	return "", l.Register.End(ctx, p.Session, p.Outcome)
}

// Values and prefixes of Refusal.Reason from the register.
const (
	refusalLimitPrefix = "limit_"
	refusalNotFound    = "not_found"
	refusalBlocked     = "blocked"
)

// findMergeTarget returns the UUID of the broadcast into which a journaled broadcast must be
// merged, or "" if there is none.
func (l *Lives) findMergeTarget(ctx context.Context, p *journalEntry) (string, error) {
	open, err := l.Register.ListOpen(ctx)
	if err != nil {
		return "", err
	}
	for i := range open {
		if o := &open[i]; o.Live.ID == p.Live.ID && o.Session != p.Session && !l.journal.ended(o.Session) {
			return o.Session, nil
		}
	}
	return l.Register.FindOverlapping(ctx, &p.Live, p.Start, p.Outcome.At)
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

// pendingEnd returns a stream's latest broadcast that has ended here and waits to be committed.
func (l *Lives) pendingEnd(id media.LiveID) (last journalEntry, ok bool) {
	for _, p := range l.journal.listEnded(id) {
		if p.Into == "" {
			last, ok = p, true
		}
	}
	return last, ok
}

// mergeRecording merges a journaled broadcast's recording into the recording that the entry's Into
// field names. It then removes the entry from the journal.
func (l *Lives) mergeRecording(ctx context.Context, p *journalEntry) error {
	if j, ok := l.Recorder.(Joiner); ok {
		if err := j.Join(ctx, p.Session, p.Into); err != nil {
			return err
		}
		l.Log.Info("merged recording made without quorum", "live", p.Live.Name,
			"session", p.Session, "into", p.Into)
	}
	return l.journal.drop(p.Session)
}

// errEnded rejects an encoder for a one-time stream whose broadcast has ended but is still in the
// journal.
var errEnded = &Refusal{Reason: "ended", Text: "this stream has ended; create a new stream, or a permanent one to reuse its stream key"}

// beginWithoutQuorum is used when there is no quorum. It resumes the stream's open broadcast, or
// starts a new, uncommitted broadcast.
func (l *Lives) beginWithoutQuorum(ctx context.Context, settings *Live, session string, now time.Time) (open OpenBroadcast, uncommitted bool, err error) {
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
func (a *actor) resumeUncommitted(p *journalEntry) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// This node must claim the stream before it ends the broadcast, just as it must when it holds a
	// broadcast open for an unreachable owner.
	a.standingIn, a.owner, a.epoch = a.lives.cluster() != nil, "", media.Epoch{N: p.Epoch.N}
	a.uncommitted = true
	a.awaitEncoder(&p.OpenBroadcast)
	a.lives.Log.Info("recovered uncommitted broadcast; waiting for the encoder to reconnect", "live", a.live.Name)
}

// journalUncommitted journals a broadcast whose start is not committed. The caller must hold
// a.transition.
func (a *actor) journalUncommitted(o *OpenBroadcast, e media.Epoch) error {
	return a.lives.journal.put(journalEntry{OpenBroadcast: *o, Epoch: e})
}

// journalEnd journals the end of the broadcast until there is quorum, so that a new encoder does
// not have to wait for the commit. The caller must hold a.transition.
func (a *actor) journalEnd(o Outcome) error {
	a.mu.Lock()
	p := journalEntry{
		OpenBroadcast: OpenBroadcast{Session: a.broadcastUUID, Live: a.live, Start: a.started}, Opened: !a.uncommitted, Epoch: a.epoch, Over: true, Outcome: o,
	}
	a.mu.Unlock()
	if err := a.lives.journal.put(p); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.uncommitted = false
	return nil
}

// journalForMerge journals an uncommitted broadcast as ended, so that its recording is merged into
// the recording of the broadcast that continues on another node. The caller must hold a.transition.
func (a *actor) journalForMerge(ctx context.Context) {
	a.mu.Lock()
	session, at := a.broadcastUUID, a.since
	if a.state == Running {
		at = time.Now() // its session has not closed yet
	}
	a.mu.Unlock()
	o := Outcome{At: at}
	var err error
	if o.Recorded, err = a.finishOrRecover(ctx, session); err == nil {
		err = a.journalEnd(o)
	}
	a.mu.Lock()
	a.recording = nil
	a.mu.Unlock()
	if err != nil { // the broadcast is recovered from the journal when the node next starts
		a.lives.Log.Error("failed to hand over recording made without quorum; will retry at next startup",
			"session", session, "error", err)
	}
}
