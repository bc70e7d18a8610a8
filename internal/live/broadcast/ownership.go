package broadcast

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/media"
	"shoal/internal/sys/diskio"
)

// This file decides which node may run or end a broadcast. It uses these terms:
//
//   - A claim makes a node the stream's owner, and starts a new epoch. A claim is provisional
//     (Epoch.P > 0) if it was made without quorum or a working disk, and must be committed later.
//   - A broadcast is uncommitted while the register (the cluster's record of broadcasts) lacks its
//     start.
//   - A node is standing in if it keeps a broadcast open without holding the claim, usually
//     because the owner is unreachable. actor.owner is then that owner, or "" if there is none.

const (
	// openTimeout is how long an encoder waits for its broadcast to be committed before it proceeds
	// without quorum.
	openTimeout = 1300 * time.Millisecond
	// diskTimeout replaces openTimeout on a single node, which waits only for its own disk. It is long
	// enough for a slow SD card.
	diskTimeout = 2500 * time.Millisecond
	// minTakeoverWait is the minimum wait before a node ends the broadcast of an unreachable node.
	minTakeoverWait = 5 * time.Second
)

// isQuorumError reports whether err means that there was no quorum in time.
func isQuorumError(err error) bool {
	return errors.Is(err, state.ErrUnavailable) || errors.Is(err, state.ErrUnknownOutcome) || errors.Is(err, context.DeadlineExceeded)
}

// reconnectTimeout returns how long the broadcast waits for its encoder. The caller must hold a.mu.
func (a *actor) reconnectTimeout() time.Duration {
	if a.standingIn {
		// outageRemaining is the extra time for an owner at a venue, which may only have lost its uplink.
		return a.outageRemaining() + max(a.lives.Config.Grace, minTakeoverWait)
	}
	return a.lives.Config.Grace
}

// claim claims the stream for this node. Without quorum, it makes a provisional claim if
// Options.Provisional is set.
func (a *actor) claim(ctx context.Context, settings *Live, isFallback bool) (media.Epoch, media.Position, error) {
	c := a.lives.cluster()
	if c == nil {
		return a.claimAlone(ctx, settings)
	}
	if isFallback {
		return a.claimForFallback(ctx, c)
	}
	e, at, err := a.claimFromEncoders(ctx, c, settings, nil) // nil: make the claim, instead of only checking it
	if err != nil && isQuorumError(err) && ctx.Err() == nil && a.lives.Provisional {
		a.lives.Log.Warn("no quorum; accepting stream provisionally", "live", settings.Name, "error", err)
		return c.Provisional(ctx, a.id)
	}
	return e, at, err
}

// claimAlone claims the stream on a single node. If the disk hangs or refuses writes, it makes a
// provisional claim if Options.Provisional is set.
func (a *actor) claimAlone(ctx context.Context, settings *Live) (media.Epoch, media.Position, error) {
	l := a.lives
	if !l.Provisional {
		return l.Claims.Claim(ctx, a.id)
	}
	timeoutCtx, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()
	e, at, err := l.Claims.Claim(timeoutCtx, a.id)
	if !isDiskError(err) || ctx.Err() != nil {
		return e, at, err
	}
	l.Log.Warn("disk does not accept writes; accepting stream provisionally", "live", settings.Name, "error", err)
	return l.Cluster.Provisional(ctx, a.id)
}

// isDiskError reports whether err means that a single node's disk did not accept a write in time.
func isDiskError(err error) bool {
	return errors.Is(err, state.ErrDiskFailed) || errors.Is(err, context.DeadlineExceeded)
}

// openBroadcast opens a broadcast. Without quorum or a working disk, it resumes the stream's open
// broadcast or starts an uncommitted broadcast.
func (l *Lives) openBroadcast(ctx context.Context, settings *Live, now time.Time) (open OpenBroadcast, uncommitted bool, err error) {
	session := uuid.NewString()
	// The broadcast is new if it got the UUID that was proposed. Otherwise an open one was resumed.
	defer func() { open.created = open.Session == session }()
	if !l.Provisional {
		open, err = l.begin(ctx, *settings, session, now)
		return open, false, err
	}
	// mayProceed reports whether an error allows the broadcast to start uncommitted.
	timeout, mayProceed := openTimeout, isQuorumError
	if l.cluster() == nil {
		timeout, mayProceed = diskTimeout, isDiskError
	}
	timeoutCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	// The write may outlive this call (see untilDone), so it gets its own copy of the settings.
	copied := *settings
	open, err = untilDone(timeoutCtx, diskio.Patience, func() (OpenBroadcast, error) { return l.begin(timeoutCtx, copied, session, now) })
	if !mayProceed(err) || ctx.Err() != nil {
		return open, false, err
	}
	return l.beginWithoutQuorum(ctx, settings, session, now)
}

// begin opens a broadcast in the register.
func (l *Lives) begin(ctx context.Context, settings Live, session string, now time.Time) (OpenBroadcast, error) {
	// Commit the previous broadcast's end first, or the register would resume that broadcast.
	if err := l.commitJournal(ctx, settings.ID); err != nil {
		return OpenBroadcast{}, err
	}
	return l.Register.Begin(ctx, &settings, session, now)
}

// checkMayEnd checks that this node may end the broadcast of a lost owner. That is allowed only if
// no node can reach the owner, no node has an encoder for the stream, and this node wins the claim.
// On success this node owns the stream. On failure, checkMayEnd schedules another attempt or
// releases the stream. The caller must hold a.transition.
func (a *actor) checkMayEnd(ctx context.Context, reason EndReason) error {
	c := a.lives.cluster()
	a.mu.Lock()
	standingIn, owner, epoch, name, uncommitted := a.standingIn, a.owner, a.epoch, a.settings.Name, a.uncommitted
	a.mu.Unlock()
	if c == nil || !standingIn {
		return nil
	}
	// The end is refused with errOwnerAlive, unless the owner is gone and a claim is attempted.
	err := errOwnerAlive
	if owner == "" || c.Dead(ctx, owner) {
		epoch, _, err = c.ClaimIf(ctx, a.id, ClaimConditions{Last: &epoch, May: requireNoEncoders})
	}
	// Without quorum, a broadcast that ran here before a restart can still be ended under a
	// provisional claim.
	if isQuorumError(err) {
		epoch, err = a.claimAfterRestart(ctx, c, owner, err)
	}
	if uncommitted && reason.isRequested() && errors.Is(err, state.ErrNoQuorum) {
		return nil // the broadcast began here before a restart, and no other node knows of it
	}
	refused := errors.Is(err, errOwnerAlive) || errors.Is(err, ErrSuperseded)
	if refused && a.isClaimOutdated(ctx, c) {
		// Retries with an outdated claim could fail forever. If this node is still responsible, the
		// watcher takes over again with the current claim and a new grace period.
		a.relinquish("claim changed while waiting for the encoder")
		return ErrNotRunning
	}
	if err != nil {
		a.retryEndLater()
		if refused {
			return ErrNotRunning
		}
		return fmt.Errorf("claim stream %s from unreachable node: %w", name, err)
	}
	a.becomeOwnerToEnd(owner, epoch, reason)
	return nil
}

// becomeOwnerToEnd stops standing in for owner, now that this node has claimed the given epoch.
func (a *actor) becomeOwnerToEnd(owner string, epoch media.Epoch, reason EndReason) {
	a.mu.Lock()
	// commitEnd uses the next two fields to tell the register that the unreachable owner may still
	// be broadcasting (abandoned), and that it may have recorded more than this node
	// (endedForOwner).
	if reason == ReasonLost && a.awaitsVenue() {
		a.abandoned = a.broadcastUUID
	}
	if owner != "" {
		a.endedForOwner = a.broadcastUUID
	}
	a.epoch, a.standingIn = epoch, false
	if s, ok := a.lives.Hub.Stream(a.id); ok {
		a.stream = s
	}
	a.mu.Unlock()
}

// retryEndLater schedules another attempt to end the broadcast, unless the watcher releases the
// stream first.
func (a *actor) retryEndLater() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.stopped {
		a.scheduleEnd(minTakeoverWait, ReasonLost)
	}
}

// isClaimOutdated reports whether the stream has been claimed again or released since this node
// began to hold its broadcast open for another node.
func (a *actor) isClaimOutdated(ctx context.Context, c Cluster) bool {
	current, err := c.Owner(ctx, a.id)
	if err != nil {
		return false // checked again at the next attempt
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	wasClaimedAgain := current.Epoch.N > a.epoch.N
	wasReleased := a.owner != "" && current.Node == ""
	return wasClaimedAgain || wasReleased
}

// errOwnerAlive means that the stream's owner or an encoder is still active, so this node must not
// take over.
var errOwnerAlive = errors.New("the node that owns the stream is still reachable")

// requireNoEncoders is a ClaimConditions.May that fails if any other node has an encoder.
func requireNoEncoders(others []Encoder) error {
	if len(others) > 0 {
		return errOwnerAlive
	}
	return nil
}

// checkOwnership checks that this node still owns the stream, and commits its claim and its
// broadcast if necessary. It returns ErrSuperseded if another node has taken over. Without quorum,
// it skips the check if the register's writes can wait in this node's Queue. The caller must hold
// a.transition.
func (a *actor) checkOwnership(ctx context.Context) error {
	a.mu.Lock()
	epoch := a.epoch
	a.mu.Unlock()
	var err error
	switch c := a.lives.cluster(); {
	case c == nil: // there are no other nodes
	case epoch.P > 0: // the claim is provisional
		err = a.commitEpoch(ctx, c)
	default:
		err = a.confirmOwnership(ctx, c, epoch)
	}
	if isQuorumError(err) && ctx.Err() == nil && a.acceptsWithoutQuorum() {
		err = nil
	}
	if err != nil {
		return err
	}
	return a.commitOpen(ctx)
}

// confirmOwnership checks, with a linearizable read, that no other node has claimed the stream.
func (a *actor) confirmOwnership(ctx context.Context, c Cluster, epoch media.Epoch) error {
	ctx, cancel := context.WithTimeout(ctx, minTakeoverWait)
	defer cancel()
	if err := c.ReadBarrier(ctx); err != nil {
		return err
	}
	owner, err := c.Owner(ctx, a.id)
	if err == nil && owner.Node != c.Self() && owner.Epoch.Compare(epoch) > 0 {
		err = ErrSuperseded
	}
	return err
}

// commitEpoch replaces a provisional claim with a committed claim. If another node has an active
// encoder with a committed claim, that node keeps the stream. The exception is a stream with
// NewestWins that also has an encoder on this node. The caller must hold a.transition.
func (a *actor) commitEpoch(ctx context.Context, c Cluster) error {
	a.mu.Lock()
	settings, hasEncoder := a.settings, a.session != nil && !a.session.request.Fallback
	a.mu.Unlock()
	e, at, err := c.CommitClaim(ctx, a.id, func(others []Encoder) error {
		for _, o := range others {
			isCommittedAndActive := o.Epoch.P == 0 && o.Silent < a.lives.Config.Takeover
			if isCommittedAndActive && (!settings.NewestWins || !hasEncoder) {
				return ErrSuperseded
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	a.lives.Log.Info("provisional stream confirmed by quorum", "live", settings.Name, "epoch", e.String())
	a.adoptEpoch(e, at)
	return nil
}

// skipAhead claims the stream again, which starts it above the sequence numbers of all reachable
// nodes. A node never lists a lower number than before, so the playlist of a node that is ahead
// would otherwise stall until the stream got there, which can take hours.
func (a *actor) skipAhead(ctx context.Context, c Cluster) error {
	if err := a.lockTransition(ctx); err != nil {
		return err
	}
	defer a.unlockTransition()
	owner, err := c.Owner(ctx, a.id)
	if err != nil {
		return err
	}
	if owner.Node != c.Self() || !a.isOpen() || !a.hasSession() {
		return nil
	}
	e, at, err := c.ClaimIf(ctx, a.id, ClaimConditions{Last: &owner.Epoch, May: requireNoEncoders})
	if errors.Is(err, errOwnerAlive) {
		return nil // the other node has yet to yield the stream or take it over
	}
	if err != nil {
		return err
	}
	a.lives.Log.Info("skipping past another node's sequence numbers", "live", a.liveName(), "epoch", e.String())
	a.adoptEpoch(e, at)
	return nil
}

// adoptEpoch makes the encoder's session continue in a newly claimed epoch at its next keyframe.
// The caller must hold a.transition.
func (a *actor) adoptEpoch(e media.Epoch, at media.Position) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.epoch = e
	if a.session != nil {
		a.session.pendingSwitch.Store(&epochSwitch{e, at, time.Now()})
	}
}

// commitOpen commits the start of a broadcast that began without quorum. It returns ErrSuperseded
// if the register refuses it. The caller must hold a.transition.
func (a *actor) commitOpen(ctx context.Context) error {
	a.mu.Lock()
	uncommitted := a.uncommitted
	local := OpenBroadcast{Session: a.broadcastUUID, Live: a.settings, Start: a.startedAt}
	a.mu.Unlock()
	if !uncommitted {
		return nil
	}
	if err := a.lives.commitJournal(ctx, a.id); err != nil {
		return err // otherwise the register would resume the previous broadcast
	}
	session, start := local.Session, local.Start
	// There is a conflict if the stream's replay settings no longer suit the media that was
	// recorded without quorum. That media must then stay out of the register. Without an encoder,
	// there is nothing else to commit.
	switch conflict, err := a.lives.Register.ReplayConflicts(ctx, &local.Live, newSessionID); {
	case err != nil:
		return err
	case conflict && !a.hasSession():
		return ErrSuperseded
	case conflict: // only the media from now on gets the new settings
		session, start = uuid.NewString(), time.Now()
	}
	opened, err := a.lives.Register.Begin(ctx, &local.Live, session, start)
	var refusal *Refusal
	switch {
	case errors.As(err, &refusal):
		a.lives.Log.Error("cluster rejected a broadcast started without quorum", "live", local.Live.Name, "reason", refusal.Reason)
		return ErrSuperseded
	case err != nil:
		return err
	case opened.Session == local.Session && !opened.Ended:
		a.mu.Lock()
		a.uncommitted = false
		a.mu.Unlock()
		return a.lives.journal.drop(local.Session)
	}
	// The register returned a different broadcast, or reports that this one has already ended.
	return a.switchBroadcast(ctx, &opened, local.Session)
}

// switchBroadcast moves the stream from the current broadcast, whose UUID is previousUUID, to
// the target broadcast. If the target has ended, it opens a new broadcast instead. If the current
// broadcast was never committed, its recording is merged later, so that new media does not have to
// wait for the merge. The caller must hold a.transition.
func (a *actor) switchBroadcast(ctx context.Context, target *OpenBroadcast, previousUUID string) error {
	targetHadEnded := target.Ended
	if targetHadEnded {
		next, err := a.lives.Register.Begin(ctx, &target.Live, uuid.NewString(), time.Now())
		if err != nil {
			return err
		}
		target = &next
	}
	if a.isOpen() {
		a.stopRecording(ctx) // an ended broadcast's recording is already finished
	}
	a.mu.Lock()
	// An ended broadcast was committed, even if this node did not notice.
	neverCommitted := a.uncommitted && !targetHadEnded
	entry := journalEntry{
		OpenBroadcast: OpenBroadcast{Session: previousUUID, Live: a.settings, Start: a.startedAt},
		Epoch:         a.epoch,
		Over:          true,
		Into:          target.Session,
	}
	a.mu.Unlock()
	if neverCommitted {
		if err := a.lives.journal.put(entry); err != nil {
			return err
		}
	} else if err := a.lives.journal.drop(previousUUID); err != nil {
		return err
	}
	a.mu.Lock()
	a.broadcastUUID, a.startedAt, a.uncommitted = target.Session, target.Start, false
	a.settings.Record, a.settings.Keep = target.Live.Record, target.Live.Keep
	stream, hasEncoder := a.stream, a.session != nil
	a.mu.Unlock()
	if stream != nil && hasEncoder {
		a.startRecording(ctx, target, stream)
	}
	return nil
}

// currentBroadcast returns the broadcast's UUID.
func (a *actor) currentBroadcast() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.broadcastUUID
}
