package broadcast

import (
	"context"
	"errors"
)

// This file brings one local broadcast in line with the register, the cluster's record of
// broadcasts. A claim on a stream is provisional (Epoch.P > 0), and a broadcast is uncommitted, if it
// was made without quorum. To settle or confirm them is to commit them. A node is standing in if it
// keeps a broadcast open for an unreachable owner. The shadow is the owner's backup node.

// reconcile updates a local broadcast to match the replicated state. It settles a provisional
// claim, commits an uncommitted start, handles an end by another node, and keeps a shadow assigned.
func (a *actor) reconcile(ctx context.Context, c Cluster, openSessions map[string]bool, timerFired bool) {
	a.mu.Lock()
	provisional := a.epoch.P > 0
	uncommitted := a.uncommitted
	endedInRegister := !uncommitted && !openSessions[a.broadcastUUID]
	shouldRelease := endedInRegister && a.standingIn && a.session == nil
	// Only the owner acts, and not while the node is stopping or an earlier check is running (busy).
	mayAct := !a.standingIn && !a.stopped && !a.busy
	shouldCheckPeers := mayAct && timerFired && a.session != nil && !provisional
	// A commit is retried only on the timer, but an end by another node is handled at once.
	shouldRetryCommit := (provisional || uncommitted) && timerFired
	shouldConfirm := mayAct && (shouldRetryCommit || endedInRegister)
	a.busy = a.busy || shouldConfirm
	a.mu.Unlock()
	switch {
	case shouldRelease:
		a.relinquish("broadcast ended")
	case shouldConfirm:
		a.lives.goBackground(func(ctx context.Context) { a.confirmBroadcast(ctx, c) })
	case shouldCheckPeers:
		if !a.trySetBusy() {
			return
		}
		a.lives.goBackground(func(ctx context.Context) { a.checkPeers(ctx, c) })
	}
}

// checkPeers keeps a shadow assigned to a stream that this node owns. If another node has listed
// higher sequence numbers than the stream has reached, it skips past them instead.
func (a *actor) checkPeers(ctx context.Context, c Cluster) {
	defer a.clearBusy()
	ctx, cancel := context.WithTimeout(ctx, minTakeoverWait)
	defer cancel()
	if c.IsPeerAhead(ctx, a.id) {
		if err := a.skipAhead(ctx, c); err != nil {
			a.lives.Log.Warn("failed to skip past another node's sequence numbers; will retry", "live", a.liveName(), "error", err)
		}
		return
	}
	if err := c.AssignShadow(ctx, a.id); err != nil && !isQuorumError(err) {
		a.lives.Log.Warn("failed to assign backup node for stream", "error", err)
	}
}

// trySetBusy sets a.busy, and reports whether the flag was previously clear. If it returns true,
// the caller must call clearBusy later.
func (a *actor) trySetBusy() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	wasBusy := a.busy
	a.busy = true
	return !wasBusy
}

func (a *actor) clearBusy() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.busy = false
}

// confirmBroadcast settles a provisional claim and makes sure that the register has an open
// broadcast for the stream. The caller sets a.busy, and confirmBroadcast clears it.
func (a *actor) confirmBroadcast(ctx context.Context, c Cluster) {
	defer a.clearBusy()
	if a.lockTransition(ctx) != nil {
		return
	}
	defer a.unlockTransition()
	if !a.isOpen() {
		return
	}
	ctx, stop := a.interrupter.allow(ctx) // an encoder that waits too long for a.transition cancels ctx
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, minTakeoverWait)
	defer cancel()
	err := a.reconcileEpoch(ctx, c)
	if err == nil {
		err = a.commitOpen(ctx)
	}
	if err == nil {
		err = a.reopen(ctx)
	}
	switch {
	case errors.Is(err, ErrSuperseded):
		a.relinquish("quorum assigned the stream to another node")
	case err != nil && !isQuorumError(err) && ctx.Err() == nil:
		a.lives.Log.Error("failed to confirm stream started without quorum; retrying", "live", a.liveName(), "error", err)
	}
}

// reconcileEpoch commits the claim if it is provisional.
func (a *actor) reconcileEpoch(ctx context.Context, c Cluster) error {
	a.mu.Lock()
	provisional := a.epoch.P > 0
	a.mu.Unlock()
	if !provisional {
		return nil
	}
	return a.commitEpoch(ctx, c)
}

// reopen handles a broadcast that another node ended while it continued here. Any further media
// belongs to a new broadcast.
func (a *actor) reopen(ctx context.Context) error {
	open, err := a.lives.Register.ListOpen(ctx)
	if err != nil {
		return err
	}
	a.mu.Lock()
	local := OpenBroadcast{Session: a.broadcastUUID, Live: a.settings, Start: a.startedAt, Ended: true}
	hasEncoder := a.session != nil
	a.mu.Unlock()
	for i := range open {
		if open[i].Session == local.Session {
			return nil
		}
		if open[i].Live.ID == a.id {
			if r := a.uncommittedRollover(&open[i]); r != nil {
				// The first attempt to commit the rollover succeeded after all.
				return a.commitRollover(ctx, r)
			}
			return a.switchBroadcast(ctx, &open[i], local.Session)
		}
	}
	if hasEncoder {
		var refusal *Refusal
		// Because local is marked as Ended, switchBroadcast opens a new broadcast in its place.
		if err = a.switchBroadcast(ctx, &local, local.Session); errors.As(err, &refusal) {
			return ErrSuperseded // for example, a one-time stream has ended
		}
		return err
	}
	a.endLocally(ctx)
	return nil
}

// endLocally ends the broadcast on this node, without writing to the register.
func (a *actor) endLocally(ctx context.Context) {
	a.stopRecording(ctx)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stopped {
		return
	}
	a.stopTimer()
	if a.stream != nil {
		a.stream.End(a.epoch)
	}
	a.setState(Ended)
	a.schedule(endedRetention, a.dropIfIdle)
}
