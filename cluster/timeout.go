package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/cluster/state"
)

const (
	// quorumGrace is how long a request waits for an isolated node to reconnect. It is longer than
	// the transport's heartbeat interval. The wait also prevents a busy loop in callers that retry.
	quorumGrace = 750 * time.Millisecond
	// stallPollInterval is how often a waiting request checks whether to give up.
	stallPollInterval = 100 * time.Millisecond
)

var errDiskStalled = fmt.Errorf("%w: disk is not responding", state.ErrDiskFailed)

// noDiskTimeoutKey is the context key that WithoutDiskTimeout sets.
type noDiskTimeoutKey struct{}

// WithoutDiskTimeout returns a context that lifts the time limit for slow disk writes. It affects
// only proposals on a node that is the only voter. It is meant for work that cannot be skipped,
// such as the first start.
func WithoutDiskTimeout(ctx context.Context) context.Context {
	return context.WithValue(ctx, noDiskTimeoutKey{}, true)
}

// Isolated reports whether this node has no quorum and cannot reach a majority of the voters.
// Unlike Quorum, it is unaffected by an election.
func (n *Node) Isolated() bool {
	if n.reachable == nil || n.Quorum() {
		return false
	}
	voterCount, reachableCount := 0, 0
	for _, s := range n.Servers() {
		if s.Voter {
			voterCount++
			if s.ID == n.id || n.reachable(s.ID) {
				reachableCount++
			}
		}
	}
	return reachableCount <= voterCount/2
}

// withStallTimeout runs a request that needs the Raft log. It cancels the request if the node is
// isolated, or if there has been no progress for proposeTimeout.
func (n *Node) withStallTimeout(ctx context.Context, request func(context.Context) error) error {
	requestCtx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	// Most requests end quickly, so start watching for a reason to cancel only after quorumGrace.
	watchTimer := time.AfterFunc(quorumGrace, func() { cancel(n.awaitAbortReason(requestCtx)) })
	defer watchTimer.Stop()
	err := request(requestCtx)
	// cause is the reason why the request was canceled, or nil if it was not.
	cause := context.Cause(requestCtx)
	if ctx.Err() != nil && n.Isolated() { // the caller's own deadline came first
		cause = fmt.Errorf("%w: %w", state.ErrNoQuorum, ctx.Err())
	}
	// If the request timed out while a disk write was slow, name the disk as the likely cause.
	if errors.Is(err, context.DeadlineExceeded) && n.watchdog.slow() {
		err = fmt.Errorf("%w: %w", err, errDiskStalled)
	}
	abortedByTimer := cause != nil && ctx.Err() == nil && errors.Is(err, context.Canceled)
	lacksQuorum := errors.Is(cause, state.ErrNoQuorum)
	if !abortedByTimer && !lacksQuorum {
		return err
	}
	// Report the cause instead of a bare cancellation. Keep what err says about the request: that it
	// was definitely not carried out, or that its outcome is unknown.
	switch {
	case errors.Is(err, state.ErrUnavailable):
		return unavailable(cause)
	case errors.Is(err, state.ErrUnknownOutcome):
		return unknownOutcome(cause)
	}
	return err
}

// awaitAbortReason waits until a request should be abandoned, and returns the reason. It returns
// nil if ctx ends first. It is called quorumGrace after the request began.
func (n *Node) awaitAbortReason(ctx context.Context) error {
	lastProgress, writes := time.Now().Add(-quorumGrace), n.watchdog.finishedWrites.Load()
	ticker := time.NewTicker(stallPollInterval)
	defer ticker.Stop()
	for !n.Isolated() {
		// The only voter commits in order, so each finished write counts as progress for this
		// request.
		previousWrites, onlyVoter := writes, n.isOnlyVoter()
		writes = n.watchdog.finishedWrites.Load()
		finishedWrite := writes != previousWrites
		mayWaitForDisk := ctx.Value(noDiskTimeoutKey{}) != nil
		// A running migration or lengthy command also counts as progress, and so does any wait on the
		// only voter if the caller used WithoutDiskTimeout. Nothing counts while the disk is nearly
		// full, which is when checkReserve returns an error.
		progressingAlone := onlyVoter && (finishedWrite || mayWaitForDisk)
		progressing := n.machine.IsBusy() || progressingAlone
		switch {
		case progressing && n.checkReserve() == nil:
			lastProgress = time.Now()
		case time.Since(lastProgress) < proposeTimeout: // keep waiting
		case onlyVoter:
			// The only voter waits for no other node, so its own disk must be full or hung.
			return cmp.Or(n.checkReserve(), errDiskStalled)
		default:
			return context.DeadlineExceeded
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
	}
	return state.ErrNoQuorum
}
