package broadcast

import (
	"context"
	"errors"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

const (
	// fence is the interval at which a node with encoders checks whether another node has claimed
	// their streams.
	fence = 50 * time.Millisecond
	// round is the interval for all other checks.
	round = time.Second
)

// cluster returns l.Cluster, or nil if there are currently no other nodes.
func (l *Lives) cluster() Cluster {
	if l.Cluster == nil || l.Cluster.Alone() {
		return nil
	}
	return l.Cluster
}

// Run watches the claims and the open broadcasts until ctx ends. A single node needs it too, if
// others may join. It must be called once, after Recover.
func (l *Lives) Run(ctx context.Context) error {
	if l.Cluster == nil {
		<-ctx.Done()
		return nil
	}
	w := watch{Lives: l}
	for next := time.Duration(0); retry.Sleep(ctx, next) == nil; {
		next = round
		w.late(time.Now())
		if c := l.cluster(); c != nil {
			next = w.look(ctx, c, time.Now())
		} else {
			w.index = l.Cluster.Index()
			for _, a := range w.going() {
				w.recheck(ctx, a)
			}
		}
	}
	return nil
}

// watch holds Run's state between checks.
type watch struct {
	*Lives
	index   uint64
	rounded time.Time
	tried   time.Time // the last attempt to commit the journal
	failing bool
}

// look runs the checks that are due, and returns the time until the next.
func (w *watch) look(ctx context.Context, c Cluster, now time.Time) time.Duration {
	going := w.going()
	for _, a := range going {
		a.fence(ctx, c)
	}
	index := c.Index()
	if due := now.Sub(w.rounded) >= round; due || index != w.index {
		w.index = index
		if due {
			w.rounded = now
		}
		if err := w.round(ctx, c, going, due); err != nil != w.failing && ctx.Err() == nil {
			if w.failing = err != nil; w.failing {
				w.Log.Error("failed to monitor streams on other nodes; retrying", "error", err)
			}
		}
	}
	for _, a := range going {
		if a.running() {
			return fence
		}
	}
	return round
}

// going lists the actors whose broadcasts are open.
func (l *Lives) going() []*actor {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make([]*actor, 0, len(l.actors))
	for _, a := range l.actors {
		if a.going() {
			all = append(all, a)
		}
	}
	return all
}

// going reports whether the actor's broadcast is open on this node, running or interrupted.
func (a *actor) going() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.gone && !a.forgotten && (a.state == Running || a.state == Interrupted)
}

func (a *actor) running() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.session != nil
}

// fence releases the stream if another node has claimed it.
func (a *actor) fence(ctx context.Context, c Cluster) {
	o, err := c.Owner(ctx, a.id)
	if err != nil {
		return // retried soon; meanwhile, the old epoch fences off new chunks
	}
	a.mu.Lock()
	newer := o.Node != c.Self() && o.Node != "" && o.Epoch.Compare(a.epoch) > 0
	// The claimant may have lost its encoder, while other nodes drop the provisional epoch of this
	// one. Settle at once to find out.
	unsettled := newer && a.epoch.P > 0 && a.session != nil
	repair := unsettled && !a.busy && !a.stopped
	a.busy = a.busy || repair
	a.mu.Unlock()
	switch {
	case repair:
		a.lives.aside(func(ctx context.Context) { a.repair(ctx, c) })
	case newer && !unsettled:
		a.letGo("claimed by " + o.Node)
	}
}

// round checks all open broadcasts. due is false if a change of the state triggered it instead of
// the timer.
func (w *watch) round(ctx context.Context, c Cluster, going []*actor, due bool) error {
	left, err := w.Register.Left(ctx)
	if err != nil {
		return err
	}
	open := map[string]bool{}
	shadowed := map[media.LiveID]bool{}
	var errs []error
	for i := range left {
		o := &left[i]
		open[o.Session] = true
		if w.journal.ended(o.Session) {
			continue // its end is not committed yet
		}
		owner, err := c.Owner(ctx, o.Live.ID)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		w.attend(o, owner, c)
		if owner.Shadow == c.Self() && owner.Node != c.Self() {
			shadowed[o.Live.ID] = true
			epoch := owner.Epoch.N
			if c.Index() != w.index {
				epoch = 0 // the claim may be newer than the list of open broadcasts
			}
			w.shadow(ctx, o, owner.Node, epoch)
		}
	}
	w.unshadow(ctx, shadowed)
	for _, a := range going {
		w.recheck(ctx, a)
		a.mend(ctx, c, open, due)
	}
	if due {
		w.sweep()
	}
	return errors.Join(errs...)
}

// recheck disconnects an encoder whose key has been revoked or whose owner has been blocked. It
// checks after each change of the state, because the node that made the change may not have reached
// this one.
func (w *watch) recheck(ctx context.Context, a *actor) {
	if a.checked == w.index {
		return
	}
	a.checked = w.index
	a.mu.Lock()
	s, name := a.session, a.live.Name
	a.mu.Unlock()
	if s == nil {
		return
	}
	_, err := w.Register.ByKey(ctx, s.key)
	var no *Refusal
	if errors.Is(err, ErrUnknownKey) || errors.As(err, &no) && no.Reason == blocked {
		w.Log.Warn("disconnecting encoder: stream key revoked or owner blocked", "live", name)
		s.expel()
	}
}

// attend takes over a broadcast for which this node has become responsible, or releases one for
// which it no longer is.
func (w *watch) attend(o *Open, owner Owner, c Cluster) {
	mine := responsible(c, owner)
	a := w.find(o.Live.ID)
	switch {
	case a != nil && a.guards() && !mine:
		a.letGo("ingest node is back or another node has taken over")
	case !mine, a != nil && a.going():
	default:
		if a, ok := w.actor(&o.Live); ok {
			a.takeUp(o, owner, owner.Node != c.Self())
		}
	}
}

// responsible reports whether this node is the guardian of a stream's open broadcast.
func responsible(c Cluster, o Owner) bool { return guardian(c, o) == c.Self() }

// guardian returns the node that is responsible for a stream's open broadcast: the owner if it is
// reachable, otherwise the shadow, otherwise the reachable media node with the lowest ID, or "".
func guardian(c Cluster, o Owner) string {
	switch {
	case o.Node != "" && c.Alive(o.Node):
		return o.Node
	case o.Shadow != "" && c.Alive(o.Shadow):
		return o.Shadow
	}
	if all := c.Media(); len(all) > 0 {
		return all[0]
	}
	return ""
}

// guards reports whether the actor is standing in for a lost owner and has no encoder.
func (a *actor) guards() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.guarding && a.session == nil
}

// takeUp takes over a broadcast as if its encoder had just been lost.
func (a *actor) takeUp(o *Open, owner Owner, guarding bool) {
	select {
	case a.turn <- struct{}{}:
	default:
		return // an encoder is connecting, or the broadcast is ending
	}
	defer a.give()
	a.mu.Lock()
	defer a.mu.Unlock()
	ended := a.state == Ended && a.broadcast == o.Session
	if a.stopped || a.forgotten || a.state == Running || a.state == Interrupted || ended {
		return
	}
	a.guarding, a.owner, a.epoch = guarding, owner.Node, owner.Epoch
	a.gone, a.unopened = false, false
	if s, ok := a.lives.Hub.Stream(a.id); ok {
		a.stream = s
	}
	a.recording = a.lives.shadowed(a.id, o.Session)
	limitEpoch(a.recording, owner.Epoch.N)
	a.wait(o)
	a.lives.Log.Info("ingest node lost; waiting for the encoder to reconnect", "live", a.live.Name, "node", owner.Node)
}

// mend reconciles a local broadcast with the state. It settles a provisional claim, commits an
// uncommitted start, handles an end by another node, and keeps a shadow assigned.
func (a *actor) mend(ctx context.Context, c Cluster, open map[string]bool, due bool) {
	a.mu.Lock()
	provisional := a.epoch.P > 0
	unopened := a.unopened
	closed := !unopened && !open[a.broadcast]
	over := closed && a.guarding && a.session == nil
	mine := !a.guarding && !a.stopped && !a.busy
	tend := mine && due && a.session != nil && !provisional
	repair := mine && ((provisional || unopened) && due || closed)
	a.busy = a.busy || repair
	a.mu.Unlock()
	switch {
	case over:
		a.letGo("broadcast ended")
	case repair:
		a.lives.aside(func(ctx context.Context) { a.repair(ctx, c) })
	case tend:
		if !a.start() {
			return
		}
		a.lives.aside(func(ctx context.Context) {
			defer a.done()
			ctx, cancel := context.WithTimeout(ctx, vigil)
			defer cancel()
			if err := c.Tend(ctx, a.id); err != nil && !unavailable(err) {
				a.lives.Log.Warn("failed to assign backup node for stream", "error", err)
			}
		})
	}
}

func (a *actor) start() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	was := a.busy
	a.busy = true
	return !was
}

func (a *actor) done() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.busy = false
}

// repair settles a provisional claim and makes sure that the register has an open broadcast for the
// stream.
func (a *actor) repair(ctx context.Context, c Cluster) {
	defer a.done()
	if a.take(ctx) != nil {
		return
	}
	defer a.give()
	if !a.going() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, vigil)
	defer cancel()
	err := a.mendEpoch(ctx, c)
	if err == nil {
		err = a.openLate(ctx)
	}
	if err == nil {
		err = a.reopen(ctx)
	}
	switch {
	case errors.Is(err, ErrSuperseded):
		a.letGo("quorum assigned the stream to another node")
	case err != nil && !unavailable(err) && ctx.Err() == nil:
		a.lives.Log.Error("failed to confirm stream started without quorum; retrying", "live", a.liveName(), "error", err)
	}
}

func (a *actor) mendEpoch(ctx context.Context, c Cluster) error {
	a.mu.Lock()
	provisional := a.epoch.P > 0
	a.mu.Unlock()
	if !provisional {
		return nil
	}
	return a.settleEpoch(ctx, c)
}

// reopen handles a broadcast that another node ended while it continued here. Any further media
// belongs to a new broadcast.
func (a *actor) reopen(ctx context.Context) error {
	left, err := a.lives.Register.Left(ctx)
	if err != nil {
		return err
	}
	a.mu.Lock()
	o := Open{Session: a.broadcast, Live: a.live, Start: a.started, Ended: true}
	running := a.session != nil
	a.mu.Unlock()
	for i := range left {
		if left[i].Session == o.Session {
			return nil
		}
		if left[i].Live.ID == a.id {
			if r := a.uncommittedRollover(&left[i]); r != nil {
				return a.commitRollover(ctx, r) // its first attempt succeeded after all
			}
			return a.switchTo(ctx, &left[i], o.Session)
		}
	}
	if running {
		var no *Refusal
		if err = a.switchTo(ctx, &o, o.Session); errors.As(err, &no) {
			return ErrSuperseded // for example, a one-time stream has ended
		}
		return err
	}
	a.finish(ctx)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stopped {
		return nil
	}
	a.stopTimer()
	if a.stream != nil {
		a.stream.End(a.epoch)
	}
	a.become(Ended)
	a.after(linger, a.forget)
	return nil
}
