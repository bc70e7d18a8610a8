package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
)

// Ready waits until the node can serve requests. A single node must be the leader, apply its whole
// log and migrate to this program's versions. A node in a larger cluster must only catch up with
// the leader, because such a cluster migrates later, once all nodes support the new versions (see
// Migrate). Until Ready returns, reads may be stale and proposals may be rejected. Ready fails if
// ctx ends or the node fails.
func (n *Node) Ready(ctx context.Context) error {
	if err := n.awaitCurrentState(ctx); err != nil {
		return fmt.Errorf("wait for cluster: %w", err)
	}
	if !n.isOnlyMember() {
		s := n.Status()
		n.log.Info("state synchronized with the cluster", "node", s.ID, "leader", s.Leader, "term", s.Term, "index", s.LastLog)
		return nil
	}
	// Migrate now, but continue with the old versions after either of two failures:
	//   - The migration is refused, because a member that is joining or leaving does not support the
	//     new versions. The leader retries the migration in the background.
	//   - The disk is full, and a migration must not use up the reserved space. A new database, which
	//     has no schemas yet, is the exception: it is unusable until it has been migrated.
	err := n.Migrate(ctx)
	if err != nil {
		canWaitForSpace := errors.Is(err, ErrDiskFull) && len(n.Versions().Schemas) > 0
		if !state.IsRefusal(err) && !canWaitForSpace {
			return err
		}
		n.log.Warn("schema migration postponed", "reason", err)
	}
	s := n.Status()
	n.log.Info("cluster state ready", "node", s.ID, "leader", s.Leader, "term", s.Term, "index", s.LastLog)
	return nil
}

// awaitCurrentState repeats tryCurrentState until it succeeds or waiting cannot help.
func (n *Node) awaitCurrentState(ctx context.Context) error {
	for {
		err := n.tryCurrentState(ctx)
		switch {
		case err == nil:
			return n.Err()
		case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipLost):
			// Wait for the next leader.
		case n.waitingMayHelp(ctx, err):
			n.waitBeforeRetry(ctx)
		default:
			return err
		}
	}
}

// tryCurrentState waits for a leader, and then until this node's state is up to date.
func (n *Node) tryCurrentState(ctx context.Context) error {
	if err := n.awaitLeader(ctx); err != nil {
		return err
	}
	if n.isOnlyMember() {
		return n.awaitLogApplied(ctx)
	}
	return n.Consistent(ctx)
}

// waitingMayHelp reports whether to retry after err. A timeout is retried, because receiving the first
// copy of the state, or a slow write, can take longer than Consistent waits. Nothing is retried once
// ctx has ended, or the node has failed, was removed or is closing.
func (n *Node) waitingMayHelp(ctx context.Context, err error) bool {
	if !errors.Is(err, state.ErrUnavailable) || errors.Is(err, errClosing) {
		return false
	}
	return ctx.Err() == nil && n.Err() == nil && !n.removed.Load()
}

// awaitLogApplied waits until every command in the log has been applied. Waiting takes a Raft barrier,
// which costs a disk write, so the function first searches the end of the log for an unapplied
// command. Usually there is none.
func (n *Node) awaitLogApplied(ctx context.Context) error {
	first, err := n.store.FirstIndex()
	if err != nil {
		return err
	}
	last, err := n.store.LastIndex()
	if err != nil {
		return err
	}
	for i := last; i > n.machine.Applied() && i >= first && i > 0; i-- {
		var l raft.Log
		if err := n.store.GetLog(i, &l); err != nil {
			return err
		}
		if l.Type == raft.LogCommand {
			return n.awaitFuture(ctx, n.raft.Barrier)
		}
	}
	return nil
}

// Migrate migrates the state to the highest versions that this node and all other nodes support.
// The arguments are the versions that the other nodes support. It must be called on the leader, and
// does nothing if the state already has those versions. It returns a *state.Refusal if one of the
// checks that run before a migration (see state.Registry.AddGuard) rejects it.
func (n *Node) Migrate(ctx context.Context, others ...state.Versions) error {
	supported := n.SupportedVersions()
	for _, o := range others {
		supported = supported.Common(o)
	}
	u, needed := n.machine.Upgrade(n.id, supported)
	if !needed {
		return nil
	}
	if _, err := n.Propose(WithoutDiskTimeout(ctx), u); err != nil {
		return fmt.Errorf("migrate schema: %w", err)
	}
	n.log.Info("schema migrated", "commands", u.Commands, "schemas", u.Schemas, "program", u.Program)
	return nil
}

// Versions returns the active versions, as far as this node has applied them. These are the
// command-set and schema versions that the replicated state uses. The caller must not modify the
// result.
func (n *Node) Versions() state.Versions { return n.machine.Versions() }

// SupportedVersions returns the highest command-set and schema versions that this node supports
// (see state.Versions). While Config.HoldVersions reports true, the result is limited to the active
// versions. An empty state is exempt from that limit, because it is unusable until it is migrated.
func (n *Node) SupportedVersions() state.Versions {
	supported, active := n.reg.Versions(), n.Versions()
	if n.holdVersions != nil && n.holdVersions() && len(active.Schemas) > 0 {
		return supported.Common(active)
	}
	return supported
}

// awaitLeader waits until a leader is known. On a single node, it waits until that node is the
// leader.
func (n *Node) awaitLeader(ctx context.Context) error {
	for n.link != nil && !n.isOnlyMember() {
		changed := n.Changed()
		if n.raft.State() == raft.Shutdown {
			return errors.Join(ErrRemoved, n.Err())
		}
		if n.Leader() != "" {
			return nil
		}
		// Poll too, because Raft's configuration can change while the leader does not.
		t := time.NewTimer(100 * time.Millisecond)
		select {
		case <-changed:
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			// checkReserve adds an error if the disk is full, which may be the reason for the wait.
			return errors.Join(errNoLeader, ctx.Err(), n.checkReserve())
		case <-n.logFailed:
			t.Stop()
			return n.Err()
		case <-n.stop:
			t.Stop()
			return errClosing
		}
		t.Stop()
	}
	// The node is standalone or the only member, so no other node can become the leader.
	return n.awaitLeadership(ctx)
}

// awaitLeadership waits until this node is the leader.
func (n *Node) awaitLeadership(ctx context.Context) error {
	changed := make(chan raft.Observation, 1)
	const blockRaftIfFull = false
	o := raft.NewObserver(changed, blockRaftIfFull, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.RaftState)
		return ok
	})
	n.raft.RegisterObserver(o)
	defer n.raft.DeregisterObserver(o)
	for n.raft.State() != raft.Leader {
		select {
		case <-changed:
		case <-ctx.Done():
			return errors.Join(ctx.Err(), n.checkReserve())
		case <-n.logFailed:
			return n.Err()
		case <-n.stop:
			return errClosing
		}
	}
	return nil
}

// awaitFuture starts a Raft operation and waits for its future.
func (n *Node) awaitFuture(ctx context.Context, submit func(time.Duration) raft.Future) error {
	done := make(chan error, 1)
	if !n.goTracked(func() { done <- submit(proposeTimeout).Error() }) {
		return errClosing
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return errors.Join(ctx.Err(), n.checkReserve())
	case <-n.logFailed:
		return n.Err()
	}
}
