package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"shoal/cluster/state"
)

// This file carries out the steps that planAll has planned, and backs off after failures.

// runSteps executes the steps, ordered by action, then by the number of missing replicas, then by
// size. It returns early when a fetch has run for fetchTimeSlice.
func (m *Manager) runSteps(ctx context.Context, steps []plannedStep) (runAgain bool, err error) {
	slices.SortStableFunc(steps, func(a, b plannedStep) int {
		return cmp.Or(cmp.Compare(a.action, b.action), cmp.Compare(b.missingReplicas, a.missingReplicas), cmp.Compare(a.bytes, b.bytes))
	})
	checksLeft := maxCapacityChecks
	for i := range steps {
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		planned := &steps[i]
		// If enough nodes rank higher than this node, leave the fetch to them unless they lack
		// space.
		othersMayFetch := planned.action == actionFetch && !planned.mustHold() && len(planned.preferredNodes) >= planned.missingReplicas
		if othersMayFetch {
			checksLeft--
			if checksLeft < 0 || !m.shouldFetch(ctx, planned) {
				continue
			}
		}
		err := m.runStep(ctx, planned)
		if errors.Is(err, errTimeSliceUsed) {
			return true, nil
		}
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		m.recordAttempt(planned.planInput.session, err)
		m.updateSurvey(ctx) // a pass over many recordings takes long
		runAgain = runAgain || err == nil
	}
	return runAgain, nil
}

func (m *Manager) runStep(ctx context.Context, planned *plannedStep) error {
	switch planned.action {
	case actionUnregister:
		m.log.Warn("recording replica lost: files are missing", "session", planned.planInput.session)
		if _, err := m.proposer.Propose(ctx, dropReplica{Session: planned.planInput.session, Node: m.self}); err != nil {
			return fmt.Errorf("unregister replica: %w", err)
		}
		return nil
	case actionRemove:
		return m.removeLocal(ctx, &planned.planInput, &planned.step)
	}
	return m.syncReplica(ctx, &planned.planInput, &planned.step)
}

// shouldFetch reports whether this node must fetch a recording because too few higher-ranked nodes
// can store it.
func (m *Manager) shouldFetch(ctx context.Context, planned *plannedStep) bool {
	capableCount := 0
	for _, node := range planned.preferredNodes {
		if m.peerCanStore(ctx, node, planned.planInput.session, planned.bytes) {
			capableCount++
		}
	}
	return capableCount < planned.missingReplicas
}

// peerCanStore asks a node whether it could store a recording of the given size in bytes.
func (m *Manager) peerCanStore(ctx context.Context, node, session string, size int64) bool {
	p, err := m.dial(ctx, node)
	if err != nil {
		return false
	}
	defer p.close()
	canStore, err := requestJSON[bool](p, request{Type: requestCanStore, Session: session, Size: size}, maxResponse)
	return err == nil && canStore
}

// recordAttempt updates a recording's backoff after an attempt.
func (m *Manager) recordAttempt(session string, err error) {
	isOffline := errors.Is(err, state.ErrNoQuorum) // usual for a node at a venue, and reported elsewhere
	m.mu.Lock()
	backoffState := m.retries[session]
	if err == nil {
		delete(m.retries, session)
	} else {
		backoffState.delay = min(max(2*backoffState.delay, minBackoff), maxBackoff)
		// Keep the delay short for causes that may end at any time: a lost quorum, or a node that
		// is busy or refuses to send replays over its fallback Internet connection.
		if errors.Is(err, errBusy) || isOffline {
			backoffState.delay = min(backoffState.delay, 2*minBackoff)
		}
		backoffState.retryAt = m.now().Add(backoffState.delay)
		m.retries[session] = backoffState
	}
	m.mu.Unlock()
	// Tell the health survey whether the transfer has stalled. A lost quorum clears any stall, and
	// a busy node leaves it as it was.
	if err == nil || isOffline {
		m.survey.noteTransfer(session, m.now(), nil)
		return
	}
	if !errors.Is(err, errBusy) {
		m.survey.noteTransfer(session, m.now(), err)
	}
	m.metrics.failed.Inc()
	if backoffState.delay == minBackoff { // log only the first failure
		m.log.Warn("failed to replicate recording; retrying", "session", session, "error", err)
	}
}

func (m *Manager) isBackingOff(session string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.now().Before(m.retries[session].retryAt)
}
