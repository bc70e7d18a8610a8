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

// late commits the journaled broadcasts and merges their recordings, in the background.
func (w *watch) late(now time.Time) {
	if now.Sub(w.tried) < retryInterval || len(w.journal.over("")) == 0 {
		return
	}
	w.tried = now
	w.aside(func(ctx context.Context) {
		select {
		case w.joining <- struct{}{}:
			defer func() { <-w.joining }()
		default:
			return // an earlier merge is still running
		}
		short, cancel := context.WithTimeout(ctx, mending)
		err := w.settle(short, "")
		cancel()
		if err != nil && !unavailable(err) && ctx.Err() == nil {
			w.Log.Warn("failed to commit broadcast; retrying", "error", err)
		}
		for _, p := range w.journal.over("") {
			if p.Into == "" {
				continue
			}
			if err := w.join(ctx, &p); err != nil && ctx.Err() == nil {
				// For example, the other broadcast is still being recorded here.
				w.Log.Debug("cannot merge recordings yet", "session", p.Session, "into", p.Into, "error", err)
			}
		}
	})
}

// settle commits the ended broadcasts in the journal, oldest first. If id is not "", it commits
// only that stream's.
func (l *Lives) settle(ctx context.Context, id media.LiveID) error {
	if len(l.journal.over(id)) == 0 {
		return nil
	}
	select {
	case l.settling <- struct{}{}:
		defer func() { <-l.settling }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for _, p := range l.journal.over(id) {
		if p.Into != "" {
			continue // late merges its recording
		}
		into, err := l.write(ctx, &p)
		if err != nil {
			return err
		}
		if into == "" {
			err = l.journal.drop(p.Session)
		} else {
			p.Into = into
			err = l.journal.put(p)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// write commits an ended broadcast. If it turns out to be a part of another, write returns that
// one's UUID.
func (l *Lives) write(ctx context.Context, p *pending) (into string, err error) {
	p.Outcome.Epoch, p.Outcome.Rehearsal = p.Epoch, p.Live.RehearsalOf != ""
	c := l.cluster()
	if c != nil {
		short, cancel := context.WithTimeout(ctx, vigil)
		defer cancel()
		if err := c.Certain(short); err != nil {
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
// broadcast of the stream is open or overlapped with it, openAndEnd returns that one's UUID
// instead.
func (l *Lives) openAndEnd(ctx context.Context, p *pending) (into string, err error) {
	if into, err = l.sameAs(ctx, p); into != "" || err != nil {
		return into, err
	}
	d := p.Live
	got, err := l.Register.Begin(ctx, &d, p.Session, p.Start)
	var no *Refusal
	if errors.As(err, &no) && strings.HasPrefix(no.Reason, limited) {
		// The broadcast has already happened, so the limit no longer matters.
		d.Free = true
		got, err = l.Register.Begin(ctx, &d, p.Session, p.Start)
	}
	switch {
	case errors.As(err, &no) && no.Reason == unknown:
		// the stream is gone, so End discards the recording
		return "", l.Register.End(ctx, p.Session, p.Outcome)
	case errors.As(err, &no):
		l.Log.Error("cluster rejected a broadcast made without quorum; its recording is kept on disk but has no replay",
			"live", p.Live.Name, "session", p.Session, "reason", no.Reason)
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
	limited = "limit_"
	unknown = "not_found"
	blocked = "blocked"
)

// sameAs returns the UUID of the broadcast that p is a part of, or "".
func (l *Lives) sameAs(ctx context.Context, p *pending) (string, error) {
	left, err := l.Register.Left(ctx)
	if err != nil {
		return "", err
	}
	for i := range left {
		if o := &left[i]; o.Live.ID == p.Live.ID && o.Session != p.Session && !l.journal.ended(o.Session) {
			return o.Session, nil
		}
	}
	return l.Register.Around(ctx, &p.Live, p.Start, p.Outcome.At)
}

// Pending returns the number of broadcasts in the journal, which still need to be committed or
// merged.
func (l *Lives) Pending() int { return len(l.journal.list()) }

// Uncommitted reports whether the cluster has yet to learn of a broadcast's start or end.
func (l *Lives) Uncommitted(session string) bool {
	_, ok := l.journal.get(session)
	return ok
}

// EndPending reports whether one of a stream's broadcasts has ended here and waits to be committed.
func (l *Lives) EndPending(id media.LiveID) bool {
	_, ok := l.pendingEnd(id)
	return ok
}

// pendingEnd returns the latest such broadcast.
func (l *Lives) pendingEnd(id media.LiveID) (last pending, ok bool) {
	for _, p := range l.journal.over(id) {
		if p.Into == "" {
			last, ok = p, true
		}
	}
	return last, ok
}

// join merges a broadcast's recording into that of p.Into, and removes it from the journal.
func (l *Lives) join(ctx context.Context, p *pending) error {
	if j, ok := l.Recorder.(Joiner); ok {
		if err := j.Join(ctx, p.Session, p.Into); err != nil {
			return err
		}
		l.Log.Info("merged recording made without quorum", "live", p.Live.Name,
			"session", p.Session, "into", p.Into)
	}
	return l.journal.drop(p.Session)
}

// errOver rejects an encoder for a one-time stream whose broadcast has ended but is still in the
// journal.
var errOver = &Refusal{Reason: "ended", Text: "this stream has ended; create a new stream, or a permanent one to reuse its stream key"}

// apart resumes the stream's open broadcast without quorum, or starts an uncommitted one.
func (l *Lives) apart(ctx context.Context, d *Live, session string, now time.Time) (open Open, unopened bool, err error) {
	if len(l.journal.over(d.ID)) > 0 && !d.Permanent {
		return Open{}, false, errOver
	}
	left, err := l.Register.Left(ctx)
	if err != nil {
		return Open{}, false, err
	}
	for i := range left {
		if left[i].Live.ID == d.ID && !l.journal.ended(left[i].Session) {
			return left[i], false, nil
		}
	}
	return Open{Session: session, Live: *d, Start: now}, true, nil
}

// resume resumes a broadcast that a previous process started without quorum.
func (a *actor) resume(p *pending) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// As for a lost owner's broadcast, the stream must be claimed before it is ended.
	a.guarding, a.owner, a.epoch = a.lives.cluster() != nil, "", media.Epoch{N: p.Epoch.N}
	a.unopened = true
	a.wait(&p.Open)
	a.lives.Log.Info("recovered uncommitted broadcast; waiting for the encoder to reconnect", "live", a.live.Name)
}

// noteUnopened journals a broadcast whose start is not committed. The caller must hold the turn.
func (a *actor) noteUnopened(o *Open, e media.Epoch) error {
	return a.lives.journal.put(pending{Open: *o, Epoch: e})
}

// park journals the end of the broadcast until there is quorum, so that a new encoder need not wait
// for that. The caller must hold the turn.
func (a *actor) park(o Outcome) error {
	a.mu.Lock()
	p := pending{
		Open: Open{Session: a.broadcast, Live: a.live, Start: a.started}, Opened: !a.unopened, Epoch: a.epoch, Over: true, Outcome: o,
	}
	a.mu.Unlock()
	if err := a.lives.journal.put(p); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.unopened = false
	return nil
}

// surrender journals an uncommitted broadcast as ended, so that its recording is merged into that
// of the broadcast on another node. The caller must hold the turn.
func (a *actor) surrender(ctx context.Context) {
	a.mu.Lock()
	session, at := a.broadcast, a.since
	if a.state == Running {
		at = time.Now() // its session has not closed yet
	}
	a.mu.Unlock()
	o := Outcome{At: at}
	var err error
	if o.Recorded, err = a.recorded(ctx, session); err == nil {
		err = a.park(o)
	}
	a.mu.Lock()
	a.recording = nil
	a.mu.Unlock()
	if err != nil { // the next start recovers it from the journal
		a.lives.Log.Error("failed to hand over recording made without quorum; will retry at next startup",
			"session", session, "error", err)
	}
}
