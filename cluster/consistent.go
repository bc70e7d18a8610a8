package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// Consistent is a read barrier. It waits until this node has applied every change that any node
// acknowledged before the call, so that a following Read is linearizable. It costs one round trip
// to the leader and another from the leader to a majority. It returns a state.ErrUnavailable if no
// majority responds within ten seconds or before ctx ends, or if this node is isolated, is
// closing or has disconnected itself.
func (n *Node) Consistent(ctx context.Context) error {
	return n.withStallTimeout(ctx, n.consistent)
}

func (n *Node) consistent(ctx context.Context) error {
	for {
		if err := n.checkAvailable(); err != nil {
			return err
		}
		resp, err := n.requestReadIndex(ctx, n.Leader())
		if err == nil {
			err = n.awaitApplied(ctx, resp.index)
		}
		switch {
		case err == nil:
			return nil
		case n.closing():
			return unavailable(fmt.Errorf("consistent read: %w", errClosing))
		case ctx.Err() != nil, errors.Is(err, errClosing):
			return unavailable(fmt.Errorf("consistent read: %w", err))
		}
		n.waitBeforeRetry(ctx)
	}
}

// requestReadIndex asks the leader which index a linearizable read must wait for. The answer
// includes the leader's term.
func (n *Node) requestReadIndex(ctx context.Context, leader string) (response, error) {
	switch {
	case leader == "":
		return response{}, unavailable(errNoLeader)
	case leader == n.id:
		return n.readIndex(ctx)
	}
	return n.request(ctx, leader, []byte{requestIndex})
}

// readIndex runs on the leader. It returns the index of the last committed command, after a
// majority has confirmed that this node still leads. A leader knows the commit index only once it
// has committed an entry of its own term (Raft paper, section 8).
func (n *Node) readIndex(ctx context.Context) (response, error) {
	if err := n.checkAvailable(); err != nil {
		return response{}, err
	}
	term := n.raft.CurrentTerm()
	// Once per term, commit an empty barrier entry, so that the commit index below is up to date.
	if n.committedTerm.Load() != term {
		if err := n.awaitFuture(ctx, n.raft.Barrier); err != nil {
			return response{}, unavailable(err)
		}
		n.committedTerm.Store(term)
	}
	commit := n.raft.CommitIndex()
	// The pacer normally delays heartbeats to save CPU time. Suspend it, because VerifyLeader waits
	// for a round of heartbeats.
	resumePacing := n.pacer.hurry()
	defer resumePacing()
	if err := n.awaitFuture(ctx, func(time.Duration) raft.Future { return n.raft.VerifyLeader() }); err != nil {
		return response{}, unavailable(err)
	}
	if n.raft.CurrentTerm() != term {
		return response{}, unavailable(raft.ErrLeadershipLost)
	}
	index, err := n.lastCommand(commit)
	if err != nil {
		return response{}, unavailable(err)
	}
	return response{index, term}, nil
}

// lastCommand returns the index of the last command at or before upTo. The log also holds entries
// that are not commands, such as barriers. Those never advance the state machine's applied index, so
// a reader that waited for one could wait forever.
func (n *Node) lastCommand(upTo uint64) (uint64, error) {
	applied := n.machine.Applied()
	for i := upTo; i > applied; i-- {
		var l raft.Log
		err := n.store.GetLog(i, &l)
		if errors.Is(err, raft.ErrLogNotFound) {
			break
		}
		if err != nil {
			return 0, err
		}
		// Skip a void command, which is never applied. A command is void if the leader appended it in
		// a Raft term other than the term in which it was proposed.
		if l.Type == raft.LogCommand && !isVoid(&l) {
			return i, nil
		}
	}
	// No unapplied command was found, so there is nothing more to wait for.
	return min(applied, upTo), nil
}
