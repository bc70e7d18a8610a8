package broadcast

import (
	"context"
	"errors"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

// The watcher keeps this node's broadcasts in line with the cluster's replicated state, whose
// "index" changes with every write. It uses these terms:
//
//   - The owner is the node with the latest claim on a stream, and the shadow is its backup node.
//   - A node is standing in if it keeps a broadcast open for an unreachable owner.
//   - A claim is provisional (Epoch.P > 0), and a broadcast is uncommitted, if it was made without
//     quorum. To settle or confirm them is to commit them.

const (
	// fenceInterval is the interval at which a node with encoders checks whether another node has
	// claimed their streams.
	fenceInterval = 50 * time.Millisecond
	// checkInterval is the interval for all other checks.
	checkInterval = time.Second
)

// cluster returns l.Cluster, or nil if there are currently no other nodes.
func (l *Lives) cluster() Cluster {
	if l.Cluster == nil || l.Cluster.Alone() {
		return nil
	}
	return l.Cluster
}

// Run watches the sources' keys, the claims and the open broadcasts until ctx ends. It must be called
// once, after Recover.
func (l *Lives) Run(ctx context.Context) error {
	if l.Cluster == nil {
		<-ctx.Done()
		return nil
	}
	w := watcher{Lives: l}
	for delay := time.Duration(0); retry.Sleep(ctx, delay) == nil; {
		delay = time.Until(time.Now().Truncate(checkInterval).Add(checkInterval)) // wake with the other loops
		w.commitJournalAsync(time.Now())
		if c := l.cluster(); c != nil {
			delay = w.poll(ctx, c, time.Now())
		} else {
			w.index = l.Cluster.Index()
			actors := w.openActors()
			for _, a := range actors {
				w.recheckKey(ctx, a)
				a.confirmIfUnsettled()
			}
			w.updateReservations(ctx, actors)
			w.sweepOrphans()
		}
	}
	return nil
}

// confirmIfUnsettled commits what a single node could not write when its encoder connected.
func (a *actor) confirmIfUnsettled() {
	a.mu.Lock()
	isProvisional := a.epoch.P > 0 // P is nonzero only for a claim made without quorum or disk
	isUnsettled := isProvisional || a.uncommitted
	a.mu.Unlock()
	if isUnsettled && a.trySetBusy() {
		a.lives.goBackground(func(ctx context.Context) { a.confirmBroadcast(ctx, a.lives.Cluster) })
	}
}

// watcher holds Run's state between checks.
type watcher struct {
	*Lives
	index             uint64 // the index at the latest check
	emptyIndex        uint64 // the latest index at which no broadcast was open, or 0
	lastCheck         time.Time
	lastCommitAttempt time.Time // the last attempt to commit the journal
	failing           bool      // the last checkAll failed

	reservations      []Reservation
	reservationsIndex uint64 // the index at which they were read
}

// poll runs the checks that are due, and returns the delay until the next poll.
func (w *watcher) poll(ctx context.Context, c Cluster, now time.Time) time.Duration {
	actors := w.openActors()
	for _, a := range actors {
		a.checkClaim(ctx, c)
	}
	index := c.Index()
	if timerFired := now.Sub(w.lastCheck) >= checkInterval; timerFired || index != w.index {
		w.index = index
		if timerFired {
			w.lastCheck = now
		}
		err := w.checkAll(ctx, c, actors, timerFired)
		w.logFirstFailure(ctx, err)
	}
	for _, a := range actors {
		if a.hasSession() {
			return fenceInterval
		}
	}
	return checkInterval
}

// logFirstFailure notes the result of checkAll, and logs only the first of several consecutive failures.
func (w *watcher) logFirstFailure(ctx context.Context, err error) {
	failed := err != nil
	if failed == w.failing || ctx.Err() != nil {
		return
	}
	w.failing = failed
	if failed {
		w.Log.Error("failed to monitor streams on other nodes; retrying", "error", err)
	}
}

// openActors lists the actors whose broadcasts are open.
func (l *Lives) openActors() []*actor {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make([]*actor, 0, len(l.actors))
	for _, a := range l.actors {
		if a.isOpen() {
			all = append(all, a)
		}
	}
	return all
}

// isOpen reports whether the actor's broadcast is open on this node, running or interrupted.
func (a *actor) isOpen() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.takenOver && !a.dropped && (a.state == Running || a.state == Interrupted)
}

func (a *actor) hasSession() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.session != nil
}

// checkClaim releases the stream if another node has claimed it with a higher epoch.
func (a *actor) checkClaim(ctx context.Context, c Cluster) {
	owner, err := c.Owner(ctx, a.id)
	if err != nil {
		return // retried soon; meanwhile, the old epoch fences off new chunks
	}
	a.mu.Lock()
	claimedElsewhere := owner.Node != c.Self() && owner.Node != "" && owner.Epoch.Compare(a.epoch) > 0
	// With a provisional claim and an encoder, this node may still keep the stream, because the other
	// node may have lost its encoder. Committing the claim decides that. It is tried at once, because
	// other nodes now drop this node's media.
	mayKeepStream := claimedElsewhere && a.epoch.P > 0 && a.session != nil
	shouldConfirm := mayKeepStream && !a.busy && !a.stopped
	a.busy = a.busy || shouldConfirm
	a.mu.Unlock()
	switch {
	case shouldConfirm:
		a.lives.goBackground(func(ctx context.Context) { a.confirmBroadcast(ctx, c) })
	case claimedElsewhere && !mayKeepStream:
		a.relinquish("claimed by " + owner.Node)
	}
}

// checkAll checks all open broadcasts. timerFired is true if the timer triggered the check, and
// false if a change to the replicated state did.
func (w *watcher) checkAll(ctx context.Context, c Cluster, actors []*actor, timerFired bool) error {
	broadcasts, err := w.readOpenBroadcasts(ctx)
	if err != nil {
		return err
	}
	openSessions := map[string]bool{}
	shadowed := map[media.LiveID]bool{}
	var errs []error
	for i := range broadcasts {
		open := &broadcasts[i]
		openSessions[open.Session] = true
		if w.journal.ended(open.Session) {
			continue // its end is not committed yet
		}
		owner, err := c.Owner(ctx, open.Live.ID)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		w.updateResponsibility(open, owner, c)
		if owner.Node != c.Self() && (owner.Shadow == c.Self() || w.Delays.Applies(open.Live.ID, owner.Node)) {
			shadowed[open.Live.ID] = true
			const uncertainEpoch = 0
			epoch := owner.Epoch.N
			if c.Index() != w.index {
				epoch = uncertainEpoch // the claim may be newer than the list of open broadcasts
			}
			w.shadowStream(ctx, open, owner.Node, epoch)
		}
	}
	w.pruneShadows(ctx, shadowed)
	for _, a := range actors {
		w.recheckKey(ctx, a)
		a.reconcile(ctx, c, openSessions, timerFired)
	}
	w.updateReservations(ctx, actors)
	if timerFired {
		w.sweepOrphans()
	}
	return errors.Join(errs...)
}

// readOpenBroadcasts lists the register's open broadcasts. It skips the read if the state has not
// changed since it last showed none.
func (w *watcher) readOpenBroadcasts(ctx context.Context) ([]OpenBroadcast, error) {
	if w.emptyIndex != 0 && w.emptyIndex == w.index {
		return nil, nil
	}
	broadcasts, err := w.Register.ListOpen(ctx)
	if err != nil {
		return nil, err
	}
	if len(broadcasts) == 0 {
		w.emptyIndex = w.index
	}
	return broadcasts, nil
}

// recheckKey disconnects an encoder whose key has been revoked or whose owner has been blocked. It
// runs after each change to the replicated state, because the node that revoked the key may have
// been unable to notify this node directly.
func (w *watcher) recheckKey(ctx context.Context, a *actor) {
	a.mu.Lock()
	s, name := a.session, a.settings.Name
	a.mu.Unlock()
	// Each session remembers the state index at which its key was checked. A new session is
	// therefore checked even if the state has not changed since, because its key may have been
	// revoked while it was connecting.
	if s == nil || s.keyCheckedIndex == w.index {
		return
	}
	settings, err := w.Register.ByKey(ctx, s.key)
	refusal, isRefused := errors.AsType[*Refusal](err)
	switch {
	case errors.Is(err, ErrUnknownKey) || isRefused && refusal.Reason == refusalBlocked:
		w.Log.Warn("disconnecting encoder: stream key revoked or owner blocked", "live", name)
		s.disconnect()
	case err != nil && !isRefused:
		return // the next check tries again
	}
	s.keyCheckedIndex, s.formerKey = w.index, settings.FormerKey
}

// updateResponsibility takes over a broadcast if this node has become responsible for it, and
// releases the broadcast if this node is no longer responsible.
func (w *watcher) updateResponsibility(open *OpenBroadcast, owner Owner, c Cluster) {
	responsibleHere := isResponsible(c, owner)
	a := w.findActor(open.Live.ID)
	switch {
	case a != nil && a.isStandingIn() && !responsibleHere:
		a.relinquish("ingest node is back or another node has taken over")
	// Nothing to take over: another node is responsible, the broadcast is already open here, or
	// this node can still play delayed media.
	case !responsibleHere, a != nil && a.isOpen(), w.hasReserve(open.Live.ID):
	default:
		if a, ok := w.ensureActor(&open.Live); ok {
			standingIn := owner.Node != c.Self()
			a.takeOver(open, owner, standingIn)
			// A broadcast without an owner means that its node released the claim when it shut
			// down, so report a restart. A new broadcast is exempt, because its first claim may
			// still be on its way.
			if owner.Node == "" && a.isStandingIn() && time.Since(open.Start) > unknownOutcomeWait {
				a.vitals.Restarted(time.Now())
			}
		}
	}
}

// isResponsible reports whether this node is responsible for a stream's open broadcast.
func isResponsible(c Cluster, owner Owner) bool { return responsibleFor(c, owner) == c.Self() }

// responsibleFor returns the node that is responsible for a stream's open broadcast. It chooses the
// first reachable node in this order: the owner, the shadow, and the media node with the lowest ID.
// It returns "" if no such node is reachable.
func responsibleFor(c Cluster, owner Owner) string {
	switch {
	case owner.Node != "" && c.Alive(owner.Node):
		return owner.Node
	case owner.Shadow != "" && c.Alive(owner.Shadow):
		return owner.Shadow
	}
	if all := c.Media(); len(all) > 0 {
		return all[0]
	}
	return ""
}

// isStandingIn reports whether the actor holds the broadcast open for an unreachable owner, and has
// no encoder.
func (a *actor) isStandingIn() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.standingIn && a.session == nil
}

// takeOver takes over a broadcast as if its encoder had just been lost. standingIn is true if this
// node does not hold the claim, and only keeps the broadcast open.
func (a *actor) takeOver(open *OpenBroadcast, owner Owner, standingIn bool) {
	select {
	case a.transition <- struct{}{}:
	default:
		return // an encoder is connecting, or the broadcast is ending
	}
	defer a.unlockTransition()
	a.mu.Lock()
	defer a.mu.Unlock()
	// The list of open broadcasts may have been read before this node ended the broadcast, and an
	// ended broadcast must not be reopened. The exception is when another node holds the claim
	// (standingIn): this node's end was then never committed, so the broadcast is really still
	// open, unless the end is waiting in the Queue.
	endedHere := a.state == Ended && a.broadcastUUID == open.Session
	mustStayEnded := endedHere && (!standingIn || a.lives.Queue.HasSession(open.Session))
	if a.stopped || a.dropped || a.state == Running || a.state == Interrupted || mustStayEnded {
		return
	}
	a.standingIn, a.owner, a.epoch = standingIn, owner.Node, owner.Epoch
	a.takenOver, a.uncommitted = false, false
	if s, ok := a.lives.Hub.Stream(a.id); ok {
		a.stream = s
	}
	a.recording = a.lives.takeShadowRecording(a.id, open.Session)
	limitEpoch(a.recording, owner.Epoch.N) // later epochs may belong to another broadcast
	a.awaitEncoder(open)
	a.lives.Log.Info("ingest node lost; waiting for the encoder to reconnect", "live", a.settings.Name, "node", owner.Node)
}
