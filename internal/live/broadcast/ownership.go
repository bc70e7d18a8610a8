package broadcast

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/media"
)

const (
	// opening is how long an encoder waits for a broadcast to be opened by a majority, where there may be none.
	opening = 1300 * time.Millisecond
	// vigil is how long a node waits at least before it ends the broadcast of another that it does not hear any more.
	vigil = 5 * time.Second
)

// unavailable says that there was no majority, or that it was not to be had in time.
func unavailable(err error) bool {
	return errors.Is(err, state.ErrUnavailable) || errors.Is(err, state.ErrUnknownOutcome) || errors.Is(err, context.DeadlineExceeded)
}

// patience is how long a broadcast waits for its encoder. The caller has the lock.
func (a *actor) patience() time.Duration {
	if a.guarding {
		return max(a.lives.Config.Grace, vigil)
	}
	return a.lives.Config.Grace
}

// claim takes the live for this node.
func (a *actor) claim(ctx context.Context, d *Live, fallback bool) (media.Epoch, media.Position, error) {
	c := a.lives.cluster()
	if c == nil {
		return a.lives.Claims.Claim(ctx, a.id)
	}
	if fallback {
		return a.claimForFallback(ctx, c)
	}
	may := func(others []Encoder) error {
		for _, e := range others {
			if !d.NewestWins && e.Silent < a.lives.Config.Takeover {
				return ErrKeyInUse
			}
		}
		return nil
	}
	e, at, err := c.Take(ctx, a.id, Terms{May: may})
	if errors.Is(err, ErrKeyInUse) {
		// As among encoders of one node: the other may be gone in a moment.
		if !sleep(ctx, leaving) {
			return e, at, ctx.Err()
		}
		e, at, err = c.Take(ctx, a.id, Terms{May: may})
	}
	if err != nil && unavailable(err) && ctx.Err() == nil && a.lives.Provisional {
		a.lives.Log.Warn("no quorum; accepting stream provisionally", "live", d.Name, "error", err)
		return c.Provisional(ctx, a.id)
	}
	return e, at, err
}

// sleep waits for a while, or until ctx ends.
func sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// begin opens a broadcast. Without a majority it goes on with one that was open, or begins one that the register is told of
// later.
func (l *Lives) begin(ctx context.Context, d *Live, now time.Time) (open Open, unopened bool, err error) {
	name := uuid.NewString()
	defer func() { open.created = open.Session == name }()
	if l.cluster() == nil || !l.Provisional {
		if err := l.settle(ctx, d.ID); err != nil {
			return Open{}, false, err
		}
		open, err = l.Register.Begin(ctx, d, name, now)
		return open, false, err
	}
	short, cancel := context.WithTimeout(ctx, opening)
	defer cancel()
	// The one before must have ended, or the register would have it go on.
	if err = l.settle(short, d.ID); err == nil {
		open, err = l.Register.Begin(short, d, name, now)
	}
	if err == nil || !unavailable(err) || ctx.Err() != nil {
		return open, false, err
	}
	return l.apart(ctx, d, name, now)
}

// guard makes sure that a broadcast of a node that is lost may be ended here: nobody hears that node, no encoder feeds the
// live anywhere, and this node is the one that claims it. The caller has the turn.
func (a *actor) guard(ctx context.Context, reason string) error {
	c := a.lives.cluster()
	a.mu.Lock()
	guarding, owner, last, name, unopened := a.guarding, a.owner, a.epoch, a.live.Name, a.unopened
	a.mu.Unlock()
	if c == nil || !guarding {
		return nil
	}
	err := errAlive
	if owner == "" || c.Dead(ctx, owner) {
		last, _, err = c.Take(ctx, a.id, Terms{Last: &last, May: nobody})
	}
	if unopened && reason == organizer && errors.Is(err, state.ErrNoQuorum) {
		return nil // it began here before a restart, and no other node knows of it
	}
	if err != nil {
		a.mu.Lock()
		if !a.stopped {
			a.endSoon(vigil, lost) // unless the watch lets go of it before
		}
		a.mu.Unlock()
		if errors.Is(err, errAlive) || errors.Is(err, ErrSuperseded) {
			return ErrNotRunning
		}
		return fmt.Errorf("claim stream %s from unreachable node: %w", name, err)
	}
	a.mu.Lock()
	a.epoch, a.guarding = last, false
	if s, ok := a.lives.Hub.Stream(a.id); ok {
		a.stream = s
	}
	a.mu.Unlock()
	return nil
}

// errAlive says that a live is not this node's to end.
var errAlive = errors.New("the node that owns the stream is still reachable")

// nobody is for claims that must not take the live from an encoder.
func nobody(others []Encoder) error {
	if len(others) > 0 {
		return errAlive
	}
	return nil
}

// owns makes sure that the live is still this node's, and that the register knows its broadcast, before its end is written
// down: ErrSuperseded if it is not. The caller has the turn.
func (a *actor) owns(ctx context.Context) error {
	a.mu.Lock()
	epoch := a.epoch
	a.mu.Unlock()
	var err error
	switch c := a.lives.cluster(); {
	case c == nil: // nobody else can have it
	case epoch.P > 0:
		err = a.settleEpoch(ctx, c)
	default:
		err = a.certain(ctx, c, epoch)
	}
	if err != nil {
		return err
	}
	return a.openLate(ctx)
}

// certain looks whether somebody else has claimed the live, as far as anybody was told.
func (a *actor) certain(ctx context.Context, c Cluster, epoch media.Epoch) error {
	ctx, cancel := context.WithTimeout(ctx, vigil)
	defer cancel()
	if err := c.Certain(ctx); err != nil {
		return err
	}
	o, err := c.Owner(ctx, a.id)
	if err == nil && o.Node != c.Self() && o.Epoch.Compare(epoch) > 0 {
		err = ErrSuperseded
	}
	return err
}

// settleEpoch claims what was taken without a majority. An encoder that feeds the live elsewhere with everybody's consent stays,
// unless the newest is to win. The caller has the turn.
func (a *actor) settleEpoch(ctx context.Context, c Cluster) error {
	a.mu.Lock()
	d, running := a.live, a.session != nil && !a.session.request.Fallback
	a.mu.Unlock()
	e, at, err := c.Settle(ctx, a.id, func(others []Encoder) error {
		for _, o := range others {
			if o.Epoch.P == 0 && o.Silent < a.lives.Config.Takeover && (!d.NewestWins || !running) {
				return ErrSuperseded
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.epoch = e
	if a.session != nil {
		a.session.next.Store(&succession{e, at, time.Now()})
	}
	return nil
}

// openLate tells the register of a broadcast that began without a majority. ErrSuperseded if the live may not be on the air.
// The caller has the turn.
func (a *actor) openLate(ctx context.Context) error {
	a.mu.Lock()
	unopened := a.unopened
	o := Open{Session: a.broadcast, Live: a.live, Start: a.started}
	a.mu.Unlock()
	if !unopened {
		return nil
	}
	if err := a.lives.settle(ctx, a.id); err != nil {
		return err // the one before must have ended, or the register would have it go on
	}
	got, err := a.lives.Register.Begin(ctx, &o.Live, o.Session, o.Start)
	var no *Refusal
	switch {
	case errors.As(err, &no):
		a.lives.Log.Error("cluster rejected a broadcast started without quorum", "live", o.Live.Name, "reason", no.Reason)
		return ErrSuperseded
	case err != nil:
		return err
	case got.Session == o.Session && !got.Ended:
		a.mu.Lock()
		a.unopened = false
		a.mu.Unlock()
		return a.lives.journal.drop(o.Session)
	}
	return a.switchTo(ctx, &got, o.Session)
}

// switchTo goes on with another broadcast than the one so far. If that was never opened, what was recorded of it is added to the
// other's recording: later, since what comes now must not wait for it. The caller has the turn.
func (a *actor) switchTo(ctx context.Context, o *Open, before string) error {
	ended := o.Ended
	if ended {
		next, err := a.lives.Register.Begin(ctx, &o.Live, uuid.NewString(), time.Now())
		if err != nil {
			return err
		}
		o = &next
	}
	if a.going() {
		a.finish(ctx) // of one that has ended, it is finished
	}
	a.mu.Lock()
	never := a.unopened && !ended // it may have been opened, and ended, before that was noted here
	part := pending{Open: Open{Session: before, Live: a.live, Start: a.started}, Epoch: a.epoch, Over: true, Into: o.Session}
	a.mu.Unlock()
	if never {
		if err := a.lives.journal.put(part); err != nil {
			return err
		}
	} else if err := a.lives.journal.drop(before); err != nil {
		return err
	}
	a.mu.Lock()
	a.broadcast, a.started, a.unopened = o.Session, o.Start, false
	stream, running := a.stream, a.session != nil
	a.mu.Unlock()
	if stream != nil && running {
		a.record(ctx, o, stream)
	}
	return nil
}

// name is the UUID of the broadcast.
func (a *actor) name() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.broadcast
}

// letGo hands a live over to the node that has claimed it: the encoder is sent away, and nothing is ended.
func (a *actor) letGo(why string) {
	a.mu.Lock()
	if a.gone || a.forgotten || a.stopped {
		a.mu.Unlock()
		return
	}
	a.gone = true
	a.stopTimer()
	s, name := a.session, a.live.Name
	a.mu.Unlock()
	a.lives.Log.Info("stream released by this node", "live", name, "reason", why)
	if s != nil {
		s.expel()
	}
	a.lives.aside(func(ctx context.Context) { a.handOver(ctx, s) })
}

// handOver ends what this node does for a live.
func (a *actor) handOver(ctx context.Context, s *Session) {
	if a.take(ctx) != nil {
		return
	}
	defer a.give()
	if s != nil {
		s.evict(ctx, time.Second)
	}
	a.mu.Lock()
	still := a.gone && !a.forgotten && !a.stopped // else an encoder has come with a newer claim
	unopened := a.unopened
	a.mu.Unlock()
	if !still {
		return
	}
	if unopened {
		a.surrender(ctx)
	}
	a.finish(ctx)
	a.mu.Lock()
	a.forgotten, a.session = true, nil
	a.mu.Unlock()
	a.lives.drop(a)
}
