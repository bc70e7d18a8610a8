package cluster

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/sys/effect/loss"
)

// Trial is like fsm.Machine.Trial.
func (n *Node) Trial(base state.Command, f func(state.Trial) error) error {
	return n.machine.Trial(base, n.Now(), f)
}

// checkLosses is loss.Check on this node's state. It stops waiting when ctx ends, because a trial waits
// for the writes to a disk that may hang.
func (n *Node) checkLosses(ctx context.Context, c state.Command) error {
	if !loss.Applies(ctx, c) {
		return nil
	}
	done := make(chan error, 1)
	check := func() {
		done <- loss.Check(ctx, c, func(f func(state.Trial) error) error { return n.Trial(nil, f) })
	}
	if !n.goTracked(check) {
		return unavailable(errClosing)
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return unavailable(ctx.Err())
	}
}
