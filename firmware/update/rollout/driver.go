package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/firmware/helper"
	"shoal/firmware/update"
	"shoal/internal/sys/retry"
)

const (
	activePollInterval = 500 * time.Millisecond
	idlePollInterval   = 2 * time.Second
	// nodeLostTimeout is how long the current node or its helper may be unreachable before the
	// rollout fails. It covers two boot attempts that each end at the deadline of
	// shoal-trial.timer.
	nodeLostTimeout = 40 * time.Minute
	// A copy of the bundle is tried maxCopyAttempts times. The pause grows by copyBackoff after
	// each failure.
	maxCopyAttempts = 5
	copyBackoff     = 15 * time.Second
)

// driver performs this node's part of a rollout, which updates the cluster's nodes one at a time.
// The plan, which all nodes share, has one step for each node. For its own step, the driver copies
// the update bundle, has shoal-helper (the appliance's root process) install it into the spare root
// partition (slot), reboots, and records the outcome.
//
// It derives its next action from the plan and the helper's status, so it needs no state that
// survives a reboot.
type driver struct {
	*Service
	plan         Plan
	index        uint64    // Raft log index at which plan was read
	watchHelper  bool      // the helper may have an unfinished update, so poll checks it after a rollout too
	lastResponse time.Time // when the current step's node last responded
	lastError    string    // the last error that was logged, so that repeats are not

	failedCopies int
	nextCopyAt   time.Time
}

func (d *driver) run(ctx context.Context) {
	idle := retry.NewTicker(idlePollInterval)
	for {
		err := d.poll(ctx)
		if err != nil && ctx.Err() == nil && err.Error() != d.lastError {
			d.lastError = err.Error()
			d.opts.Log.Warn("update step failed; retrying", "error", err)
		}
		nextPoll := idle.Next()
		if d.plan.State == Running {
			nextPoll = time.After(activePollInterval)
		}
		select {
		case <-nextPoll:
		case <-d.wake:
		case <-ctx.Done():
			return
		}
	}
}

// poll reloads the plan and advances the current step if that step belongs to this node. Otherwise
// it fails the rollout if the current step's node has been unreachable for nodeLostTimeout, and
// cancels any update that an ended rollout has left installed on this node.
func (d *driver) poll(ctx context.Context) error {
	if index := d.opts.State.Index(); index != d.index {
		plan, err := d.loadPlan(ctx)
		if err != nil {
			return err
		}
		if plan.revision != d.plan.revision {
			d.lastResponse, d.failedCopies, d.nextCopyAt = time.Now(), 0, time.Time{}
		}
		d.plan, d.index = plan, index
		d.metrics.setRollout(plan.State)
	}
	step := d.plan.currentStep()
	if step != nil && step.Node == d.opts.Self {
		return d.advance(ctx)
	}
	d.setWaiting("")
	if step != nil && d.opts.Alive(step.Node) {
		d.lastResponse = time.Now()
	} else if step != nil && time.Since(d.lastResponse) > nodeLostTimeout {
		return d.recordOutcome(ctx, update.Errorf(CodeNodeLost, "The node did not come back. Check its power and network."))
	}
	if d.watchHelper {
		return d.cancelAbandoned(ctx)
	}
	return nil
}

// helperStatus fetches the helper's status, and updates watchHelper and the metrics from it.
func (d *driver) helperStatus(ctx context.Context) (update.Status, error) {
	if d.opts.Helper == nil {
		return update.Status{}, errNotAppliance
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	s, err := d.helper.Status(ctx)
	if err == nil {
		d.watchHelper = s.Busy()
		d.metrics.setAttempt(s.Last)
	}
	return s, err
}

// advance takes the next action of this node's step.
func (d *driver) advance(ctx context.Context) error {
	status, err := d.helperStatus(ctx)
	if err != nil {
		if time.Since(d.lastResponse) > nodeLostTimeout {
			return d.recordOutcome(ctx, update.Errorf(CodeNodeLost, "The node's helper did not respond: %v", err))
		}
		return err
	}
	d.lastResponse = time.Now()
	switch last := status.Last; {
	case last == nil || last.ID != d.plan.ID: // the helper has not begun this rollout's update
		if d.mustStop(ctx) {
			return d.cancelPlan(ctx)
		}
		return d.beginStep(ctx, status.Bundle)
	case last.State == update.Installed && d.mustStop(ctx):
		return d.disableSlot(ctx)
	case last.State == update.Canceled:
		return d.cancelPlan(ctx)
	case last.State == update.Installed:
		return d.runIfUnblocked(ctx, d.helper.Reboot)
	case last.State.Active():
		// The helper is still installing, rebooting or testing the new version, so keep waiting.
		return nil
	case last.State == update.Committed:
		return d.recordOutcome(ctx, nil)
	case last.Error != nil:
		return d.recordOutcome(ctx, last.Error)
	default:
		return d.recordOutcome(ctx, update.Errorf(update.CodeInstallFailed, "The update ended in the state %q.", last.State))
	}
}

// mustStop reports whether the rollout is automatic, and may no longer run on this node.
func (d *driver) mustStop(ctx context.Context) bool {
	return d.plan.Automatic && (d.opts.MayInstall == nil || !d.opts.MayInstall(ctx))
}

// disableSlot cancels the installed update in the helper. Otherwise a power cut would start the new
// slot, perhaps during a broadcast. The plan is canceled only in a later poll, because that needs a
// quorum and may fail.
func (d *driver) disableSlot(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return d.helper.Cancel(ctx)
}

func (d *driver) cancelPlan(ctx context.Context) error {
	canceled := d.plan
	canceled.State = Canceled
	return d.replacePlan(ctx, canceled)
}

// beginStep copies the bundle to this node if necessary, and otherwise starts to install it.
func (d *driver) beginStep(ctx context.Context, stored *update.Bundle) error {
	// callCtx ends after callTimeout. That is too short for a copy, which therefore uses ctx.
	return d.runIfUnblocked(ctx, func(callCtx context.Context) error {
		want := d.plan.Bundle
		if stored != nil && stored.SHA256 == want.SHA256 {
			d.watchHelper = true
			return d.helper.Install(callCtx, d.plan.ID, want.SHA256)
		}
		if d.plan.Source == d.opts.Self {
			// The plan names this node as the source of the bundle, but the node no longer has the
			// bundle, so there is nowhere to copy it from.
			return d.recordOutcome(ctx, update.ErrNoBundle)
		}
		return d.copyBundle(ctx)
	})
}

// copyBundle makes one attempt to copy the bundle, and fails the step if the error is permanent or
// no attempts remain.
func (d *driver) copyBundle(ctx context.Context) error {
	if time.Now().Before(d.nextCopyAt) {
		return nil
	}
	err := d.copyFrom(ctx, d.plan.Source, d.plan.Bundle)
	if err == nil || ctx.Err() != nil {
		return nil
	}
	d.failedCopies++
	permanent := []string{update.CodeNoBundle, update.CodeNoSpace, update.CodeBadSignature, update.CodeWrongBoard}
	if cause := toError(err); d.failedCopies >= maxCopyAttempts || slices.Contains(permanent, cause.Code) {
		return d.recordOutcome(ctx, cause)
	}
	d.nextCopyAt = time.Now().Add(time.Duration(d.failedCopies) * copyBackoff)
	return fmt.Errorf("copy bundle: %w", err)
}

// runIfUnblocked runs an action with callTimeout. It returns nil without running the action if any
// node is offline, if this node has a problem that would fail the new version's health check, if
// the plan has changed since it was read, or if mustStop is true. Unless the rollout is forced, it
// also skips the action while a stream is live. A later poll tries again.
func (d *driver) runIfUnblocked(ctx context.Context, action func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	members, err := d.opts.Members(ctx)
	switch {
	case err != nil:
		return err
	case slices.ContainsFunc(members, func(m Member) bool { return !d.opts.Alive(m.ID) }):
		d.setWaiting(WaitOffline)
		return nil
	case d.problem(ctx) != "":
		d.setWaiting(WaitNotReady)
		return nil
	case d.waitsForStream():
		d.setWaiting(WaitStream)
		return nil
	}
	d.setWaiting("")
	latest, err := d.loadLatestPlan(ctx)
	if err != nil {
		return err
	}
	// d.plan comes from this node's replica, which may be behind. latest is the cluster's current
	// plan.
	if latest.revision != d.plan.revision {
		return nil
	}
	// Check again, because loadLatestPlan may have waited for a new leader, or applied changes from
	// other nodes, such as the start of a stream.
	if d.waitsForStream() || d.mustStop(ctx) {
		return nil
	}
	return action(ctx)
}

func (d *driver) waitsForStream() bool { return !d.plan.Force && d.opts.Streaming() }

// cancelAbandoned disables a slot that was installed for a rollout that has since ended. Otherwise
// the next reboot would start that slot.
func (d *driver) cancelAbandoned(ctx context.Context) error {
	status, err := d.helperStatus(ctx)
	if err != nil {
		return err
	}
	if status.Last == nil || status.Last.State != update.Installed {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	latest, err := d.loadLatestPlan(ctx)
	if err != nil {
		return err
	}
	if latest.ID == status.Last.ID && latest.State == Running {
		return nil
	}
	return d.helper.Cancel(ctx)
}

// recordOutcome records the outcome of the current step. A nil cause means success.
func (d *driver) recordOutcome(ctx context.Context, cause *helper.Error) error {
	return d.replacePlan(ctx, d.plan.finishStep(cause))
}

// replacePlan stores a plan. If the stored one has changed, the next poll decides again.
func (d *driver) replacePlan(ctx context.Context, p Plan) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := d.storePlan(ctx, p)
	if errors.Is(err, errConflict) {
		return nil
	}
	return err
}

func (s *Service) setWaiting(reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waitReason = reason
}
