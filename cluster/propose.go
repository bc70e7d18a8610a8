package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/fsm"
	"shoal/cluster/state"
	"shoal/internal/sys/effect/precondition"
	"shoal/internal/sys/effect/watch"
)

const (
	// proposeTimeout is how long a proposal waits without progress, even if its context has no
	// deadline, so that callers do not pile up behind a stalled disk. See withStallTimeout.
	proposeTimeout = 10 * time.Second
	// maxCommandSize is the maximum size of an encoded command. A batch of remote videos is about
	// 100 KB.
	maxCommandSize = 4 << 20
)

// These errors are wrapped together with state.ErrUnavailable to give its cause.
var (
	// ErrDiskFull means that less than Config.Reserve is free.
	ErrDiskFull = state.ErrDiskFull
	// ErrRemoved means that the node was removed from the cluster.
	ErrRemoved = errors.New("this node was removed from the cluster")

	errClosing  = errors.New("node is shutting down")
	errNoLeader = errors.New("cluster has no leader yet")
	errSevered  = fmt.Errorf("node disconnected from the cluster: %w", errDiskStalled)
)

// unavailable wraps the error of a command that was definitely not applied.
func unavailable(cause error) error { return fmt.Errorf("%w: %w", state.ErrUnavailable, cause) }

// unknownOutcome wraps the error of a command that may or may not have been applied.
func unknownOutcome(cause error) error { return fmt.Errorf("%w: %w", state.ErrUnknownOutcome, cause) }

// Propose implements state.Proposer and can be called on any node. The command is forwarded to the
// leader, but the result comes from this node's state machine, so a following Read sees the change.
// In a multi-node cluster Propose waits for a leader, and resends a command that the previous
// leader definitely did not accept.
//
// It gives up after ten seconds without progress, or at once with state.ErrNoQuorum if the node is
// isolated. It returns state.ErrNotYet if the command's version is not active. A command that is
// larger than 4 MiB or not registered causes an error that does not match any of the errors in
// package state.
func (n *Node) Propose(ctx context.Context, c state.Command) (any, error) {
	// A caller can attach a watcher to ctx, to learn whether its commands may have taken content or
	// access away, as a deletion does. Report c to that watcher, if there is one.
	watch.Note(ctx, c)
	start := time.Now()
	// This wrapper handles any precondition that the caller has attached, and then calls n.propose.
	proposer := precondition.Proposer{Commit: n.propose, Reader: n, Registry: n.reg}
	v, err := proposer.Propose(ctx, c)
	n.metrics.proposals.WithLabelValues(resultLabel(err)).Inc()
	if err == nil {
		n.metrics.propose.Observe(time.Since(start).Seconds())
	}
	return v, err
}

// outcome is Raft's response to a proposal.
type outcome struct {
	result any
	err    error
}

func (n *Node) propose(ctx context.Context, c state.Command) (any, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	// Each kind of command belongs to a numbered command set, which the cluster activates once all
	// nodes support it. Reject a command whose set is not active yet. The active number only
	// increases, so a lagging node may reject a command for slightly too long, but never accepts it
	// too early. If c wraps another command to add a precondition, both commands must be active.
	commandSet := max(n.reg.Since(c.Kind()), n.reg.Since(precondition.Unwrap(c).Kind()))
	if commandSet > n.machine.Versions().Commands {
		return nil, state.ErrNotYet
	}
	data, err := n.reg.Encode(c, n.Now())
	if err != nil {
		return nil, err
	}
	if len(data) > maxCommandSize {
		return nil, fmt.Errorf("propose %s: command of %d bytes exceeds the limit of %d", c.Kind(), len(data), maxCommandSize)
	}
	if err := n.checkWritable(c); err != nil {
		return nil, err
	}
	var v any
	err = n.withStallTimeout(ctx, func(ctx context.Context) (err error) {
		if err := n.checkLosses(ctx, precondition.Unwrap(c)); err != nil {
			return err
		}
		switch {
		case n.link != nil && !n.isOnlyMember():
			v, err = n.proposeToLeader(ctx, data)
		case n.raft.State() != raft.Leader:
			err = unavailable(errNoLeader)
		default:
			v, err = n.proposeLocally(ctx, data)
		}
		return err
	})
	return v, err
}

// checkAvailable returns a state.ErrUnavailable if the node has failed, disconnected itself or been
// removed.
func (n *Node) checkAvailable() error {
	switch err := n.Err(); {
	case err != nil:
		return unavailable(err)
	case n.severed.Load():
		return unavailable(errSevered)
	case n.removed.Load():
		return unavailable(fmt.Errorf("%w: empty its data directory to reuse it", ErrRemoved))
	}
	return nil
}

// checkWritable returns a state.ErrUnavailable if this node cannot accept c now. A nil c stands for
// any command.
func (n *Node) checkWritable(c state.Command) error {
	if err := n.checkAvailable(); err != nil {
		return err
	}
	if err := n.checkSpaceFor(precondition.Unwrap(c)); err != nil {
		return unavailable(err)
	}
	return nil
}

// proposeLocally commits an entry on a single-node cluster.
func (n *Node) proposeLocally(ctx context.Context, data []byte) (any, error) {
	done := make(chan outcome, 1)
	if !n.goTracked(func() {
		f := n.raft.Apply(data, proposeTimeout)
		err := f.Error()
		done <- outcome{f.Response(), err}
	}) {
		return nil, unavailable(errClosing)
	}
	select {
	case o := <-done:
		// If the node has failed, report that cause instead of Raft's less specific error.
		if err := n.Err(); err != nil && o.err != nil {
			return nil, unknownOutcome(err)
		}
		return o.value()
	case <-ctx.Done():
		return nil, unknownOutcome(ctx.Err())
	case <-n.logFailed:
		return nil, unknownOutcome(n.Err())
	}
}

// value returns the command's result.
func (o outcome) value() (any, error) {
	switch {
	case notApplied(o.err):
		return nil, unavailable(o.err)
	case o.err != nil:
		return nil, unknownOutcome(o.err)
	}
	r, ok := o.result.(fsm.Result)
	if !ok {
		return nil, unknownOutcome(fmt.Errorf("unexpected state machine result of type %T", o.result))
	}
	return r.Value, r.Err
}

// notApplied reports whether a Raft error means that the entry never entered the log.
func notApplied(err error) bool {
	return errors.Is(err, raft.ErrNotLeader) ||
		errors.Is(err, raft.ErrEnqueueTimeout) ||
		errors.Is(err, raft.ErrLeadershipTransferInProgress)
}

var _ state.Proposer = (*Node)(nil)
