package broadcast

import (
	"context"
	"errors"
	"strings"
	"time"

	"shoal/internal/media"
)

// retry is how often it is tried to tell the register what it could not be told before.
const retry = 2 * time.Second

// late has what is pending be written, in a goroutine of its own.
func (w *watch) late(now time.Time) {
	if now.Sub(w.tried) < retry || len(w.journal.over("")) == 0 {
		return
	}
	w.tried = now
	w.aside(func(ctx context.Context) {
		select {
		case w.joining <- struct{}{}:
			defer func() { <-w.joining }()
		default:
			return // a large recording is being added to another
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
				// Such as while the other one is recorded here, too.
				w.Log.Debug("cannot merge recordings yet", "session", p.Session, "into", p.Into, "error", err)
			}
		}
	})
}

// settle tells the register what it could not be told when it was due, of one live or of all, the oldest first.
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
			continue // whose recording is added to the other's when there is time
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

// write writes down a broadcast that has ended. into is not empty if it is a part of that broadcast.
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

// openAndEnd writes down a broadcast of which the register knows nothing, unless it was a part of another one: one that is open
// now, or was on the air in the same while.
func (l *Lives) openAndEnd(ctx context.Context, p *pending) (into string, err error) {
	if into, err = l.sameAs(ctx, p); into != "" || err != nil {
		return into, err
	}
	d := p.Live
	got, err := l.Register.Begin(ctx, &d, p.Session, p.Start)
	var no *Refusal
	if errors.As(err, &no) && strings.HasPrefix(no.Reason, limited) {
		// It has been on the air, whatever the limit.
		d.Free = true
		got, err = l.Register.Begin(ctx, &d, p.Session, p.Start)
	}
	switch {
	case errors.As(err, &no) && no.Reason == unknown:
		return "", l.Register.End(ctx, p.Session, p.Outcome) // which has the recording be deleted, too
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

// Reasons of refusals by the register.
const (
	limited = "limit_"
	unknown = "not_found"
	blocked = "blocked"
)

// sameAs finds the broadcast that another one was a part of; "" if there is none.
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

// Pending says how many broadcasts this node has yet to tell the others of.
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

// join adds the recording of a broadcast to that of the one that it is a part of.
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

// errOver refuses an encoder of a live whose only broadcast has ended, though the register was not told yet.
var errOver = &Refusal{Reason: "ended", Text: "this stream has ended; create a new stream, or a permanent one to reuse its stream key"}

// apart begins a broadcast without a majority, or goes on with one that is open.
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

// resume takes up a broadcast that a process before this one began without a majority.
func (a *actor) resume(p *pending) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// Whoever ends it claims the live first, as for a node that is lost.
	a.guarding, a.owner, a.epoch = a.lives.cluster() != nil, "", media.Epoch{N: p.Epoch.N}
	a.unopened = true
	a.wait(&p.Open)
	a.lives.Log.Info("recovered uncommitted broadcast; waiting for the encoder to reconnect", "live", a.live.Name)
}

// noteUnopened notes that the register is to be told of a broadcast. The caller has the turn.
func (a *actor) noteUnopened(o *Open, e media.Epoch) error {
	return a.lives.journal.put(pending{Open: *o, Epoch: e})
}

// park leaves the end of the broadcast for when there is a majority again, so that an encoder may come back meanwhile. The caller
// has the turn.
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

// surrender leaves the recording of a broadcast that the register does not know of to the broadcast that goes on elsewhere. The
// caller has the turn.
func (a *actor) surrender(ctx context.Context) {
	a.mu.Lock()
	session, at := a.broadcast, a.since
	if a.state == Running {
		at = time.Now() // its encoder hangs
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
	if err != nil { // the next start finds it in the journal
		a.lives.Log.Error("failed to hand over recording made without quorum; will retry at next startup",
			"session", session, "error", err)
	}
}
