package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
)

// Ready waits until the node leads, all of its log is in the state, and the versions in force are those of the program. One of several
// waits until it has all that its leader has acknowledged; versions are then raised when all nodes can (see Raise). Before, the
// state may be read as it is, and proposals are refused. It fails when the context ends or the node breaks.
func (n *Node) Ready(ctx context.Context) error {
	for {
		err := n.led(ctx)
		if err == nil && n.alone() {
			err = n.caughtUp(ctx)
		} else if err == nil {
			err = n.Consistent(ctx)
		}
		if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipLost) {
			continue
		}
		// A new node's first copy of the state, or a slow write, can take longer than a reader would wait.
		if errors.Is(err, state.ErrUnavailable) && ctx.Err() == nil && n.Err() == nil && !n.removed.Load() && !errors.Is(err, errClosing) {
			n.pause(ctx)
			continue
		}
		if err == nil {
			err = n.Err()
		}
		if err != nil {
			return fmt.Errorf("wait for cluster: %w", err)
		}
		break
	}
	if !n.alone() {
		s := n.Status()
		n.log.Info("state synchronized with the cluster", "node", s.ID, "leader", s.Leader, "term", s.Term, "index", s.LastLog)
		return nil
	}
	// Members that are gone, or on their way, may not be able to; then it goes on as it is, and the autopilot asks again.
	// A migration must not use up the reserve either, and only an empty state is unusable without it.
	if err := n.Raise(ctx); err != nil && !isRefusal(err) && (!errors.Is(err, ErrDiskFull) || len(n.Versions().Schemas) == 0) {
		return err
	} else if err != nil {
		n.log.Warn("schema migration postponed", "reason", err)
	}
	s := n.Status()
	n.log.Info("cluster state ready", "node", s.ID, "leader", s.Leader, "term", s.Term, "index", s.LastLog)
	return nil
}

// caughtUp waits until all that is in the log is in the state. Mostly it is, and waiting would be a write.
func (n *Node) caughtUp(ctx context.Context) error {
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
			return n.await(ctx, n.raft.Barrier)
		}
	}
	return nil
}

// Raise brings the versions of the state to those of this program, as far as the programs of all others can go. To be called
// where the node leads. It does nothing if the state is there. A *state.Refusal says that a guard does not let it.
func (n *Node) Raise(ctx context.Context, others ...state.Versions) error {
	can := n.Can()
	for _, o := range others {
		can = can.Common(o)
	}
	u, behind := n.machine.Upgrade(n.id, can)
	if !behind {
		return nil
	}
	if _, err := n.Propose(WaitForDisk(ctx), u); err != nil {
		return fmt.Errorf("migrate schema: %w", err)
	}
	n.log.Info("schema migrated", "commands", u.Commands, "schemas", u.Schemas, "program", u.Program)
	return nil
}

// Versions are those in force, as far as this node knows. They must not be changed.
func (n *Node) Versions() state.Versions { return n.machine.Versions() }

// Can is how far this node's program can go. While Config.HoldVersions reports true, it is limited
// to the active versions, except for an empty state, which is unusable until it is migrated.
func (n *Node) Can() state.Versions {
	can, active := n.reg.Versions(), n.Versions()
	if n.hold != nil && n.hold() && len(active.Schemas) > 0 {
		return can.Common(active)
	}
	return can
}

func isRefusal(err error) bool {
	var no *state.Refusal
	return errors.As(err, &no)
}

// led waits until the node leads, or, as one of several, knows who does.
func (n *Node) led(ctx context.Context) error {
	for n.link != nil && !n.alone() {
		changed := n.Changed()
		if n.raft.State() == raft.Shutdown {
			return errors.Join(ErrRemoved, n.Err())
		}
		if n.Leader() != "" {
			return nil
		}
		t := time.NewTimer(100 * time.Millisecond) // the configuration may come without a change of leader
		select {
		case <-changed:
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return errors.Join(errNoLeader, ctx.Err(), n.room())
		case <-n.broken:
			t.Stop()
			return n.Err()
		case <-n.stop:
			t.Stop()
			return errClosing
		}
		t.Stop()
	}
	return n.leading(ctx)
}

// leading waits until the node leads.
func (n *Node) leading(ctx context.Context) error {
	changed := make(chan raft.Observation, 1)
	o := raft.NewObserver(changed, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.RaftState)
		return ok
	})
	n.raft.RegisterObserver(o)
	defer n.raft.DeregisterObserver(o)
	for n.raft.State() != raft.Leader {
		select {
		case <-changed:
		case <-ctx.Done():
			return errors.Join(ctx.Err(), n.room())
		case <-n.broken:
			return n.Err()
		case <-n.stop:
			return errClosing
		}
	}
	return nil
}

// await waits for something that raft does.
func (n *Node) await(ctx context.Context, ask func(time.Duration) raft.Future) error {
	done := make(chan error, 1)
	if !n.begin(func() { done <- ask(patience).Error() }) {
		return errClosing
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return errors.Join(ctx.Err(), n.room())
	case <-n.broken:
		return n.Err()
	}
}
