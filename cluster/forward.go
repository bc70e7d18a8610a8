package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
	"shoal/internal/sys/retry"
)

// This file sends a proposed log entry to the Raft leader and finds out what became of it. Each
// attempt carries a stamp, which identifies the attempt and holds the proposer's Raft term. If the
// leader appends the entry in another term, the entry is void: every node skips it. When this node's
// state machine applies the entry, it uses the stamp to deliver the result to the waiting caller.
// An "unavailable" error means that the entry will never be applied, so it is safe to send again. An
// "unknown outcome" error means that the entry may have been applied.

var (
	// errNotAccepted means that an entry will never be applied, because it is in no log or was
	// appended in the wrong term (see stamp).
	errNotAccepted = errors.New("leader was lost before it accepted the change")
	// errReplacedBySnapshot means that an entry was applied on another node and arrived here in a
	// snapshot.
	errReplacedBySnapshot = errors.New("result is unavailable because a snapshot from another node replaced the log entry")
)

// maxCommitDelay is the longest that a leader takes to announce a commit: twice Raft's
// CommitTimeout.
const maxCommitDelay = 100 * time.Millisecond

// proposeToLeader sends an entry to the leader. It retries across changes of leader until the
// outcome is known or the time is up.
func (n *Node) proposeToLeader(ctx context.Context, data []byte) (any, error) {
	for {
		v, err := n.sendToLeader(ctx, n.Leader(), data)
		// Only ErrUnavailable guarantees that the entry was not applied, and so allows a retry. Return
		// any other outcome, including success. Also give up if this node itself cannot continue.
		if !errors.Is(err, state.ErrUnavailable) || n.closing() || n.checkAvailable() != nil {
			return v, err
		}
		n.waitBeforeRetry(ctx)
		if ctx.Err() != nil {
			return nil, err
		}
	}
}

// sendToLeader sends an entry to leader once, and returns its result from this node's state
// machine.
func (n *Node) sendToLeader(ctx context.Context, leader string, data []byte) (any, error) {
	if leader == "" {
		return nil, unavailable(errNoLeader)
	}
	entryStamp, result, ok := n.pending.register(n.raft.CurrentTerm())
	if !ok {
		return nil, unavailable(errBusy)
	}
	defer n.pending.unregister(entryStamp)
	submitErr := make(chan error, 1)
	if !n.goTracked(func() { submitErr <- n.submitAndWait(ctx, leader, entryStamp, data) }) {
		return nil, unavailable(errClosing)
	}
	var failure error
	select {
	case r := <-result:
		return r.Value, r.Err
	case failure = <-submitErr:
	case <-ctx.Done():
		failure = unknownOutcome(ctx.Err())
	case <-n.logFailed:
		failure = unknownOutcome(n.Err())
	case <-n.machine.Failed():
		failure = unknownOutcome(n.Err())
	case <-n.stop:
		failure = unknownOutcome(errClosing)
	}
	select {
	case r := <-result: // a result is definite, so it takes precedence
		return r.Value, r.Err
	default:
		return nil, failure
	}
}

// submitAndWait sends an entry to the leader and waits until the entry's result has been delivered
// or can no longer arrive. The returned error applies only if no result was delivered.
func (n *Node) submitAndWait(ctx context.Context, leader string, s stamp, entry []byte) error {
	var resp response
	var err error
	if leader == n.id {
		resp.index, err = n.applyAsLeader(ctx, s, entry)
	} else {
		resp, err = n.request(ctx, leader, []byte{requestPropose}, s.bytes(), entry)
	}
	switch {
	case err == nil:
		if leader != n.id {
			n.announceCommit(ctx, leader, s.term, resp.index)
		}
		if err := n.awaitApplied(ctx, resp.index); err != nil {
			return unknownOutcome(err)
		}
		// Normally the result has been delivered by now, and the caller ignores this error. A
		// missing result means that the entry reached this node inside a snapshot.
		return unknownOutcome(errReplacedBySnapshot)
	case errors.Is(err, state.ErrUnavailable):
		return err
	}
	// The outcome is unknown, so wait until it is certain. If the entry was applied, its result has
	// been delivered by then. Otherwise the entry can never be applied, and is safe to resend.
	if n.awaitCertainOutcome(ctx, leader, s.term) {
		return unavailable(errNotAccepted)
	}
	return err
}

// announceCommit tells the local Raft instance that the leader has committed the entry at index, so
// that this node applies the entry without waiting for the leader's next message. It first waits for
// the entry to arrive, because a majority may have committed it without this node. It gives up after
// maxCommitDelay, because by then the leader has announced the commit itself.
func (n *Node) announceCommit(ctx context.Context, leader string, term, index uint64) {
	ctx, cancel := context.WithTimeout(ctx, maxCommitDelay)
	defer cancel()
	for n.raft.LastIndex() < index {
		if retry.Sleep(ctx, 2*time.Millisecond) != nil {
			return
		}
	}
	if n.raft.AppliedIndex() < index {
		n.transport.announceCommit(ctx, leader, term, index)
	}
}

// awaitCertainOutcome waits until a forwarded entry has been applied on this node or can never be
// applied, and reports whether that point was reached. The entry was stamped with the given term and
// sent to the node sentTo. The outcome is certain in two cases:
//
//   - A leader of a later term has committed an entry, and this node has applied all earlier
//     entries. The new leader's log holds all surviving entries of earlier terms (Raft paper,
//     section 5.4), and the forwarded entry is void in a later term.
//   - A node other than sentTo is the leader of the stamped term. This can happen because Raft
//     briefly reports the old leader with the new term while leadership moves.
func (n *Node) awaitCertainOutcome(ctx context.Context, sentTo string, term uint64) bool {
	for ctx.Err() == nil && !n.closing() && n.Err() == nil {
		if n.outcomeIsCertain(ctx, sentTo, term) {
			return true
		}
		n.waitBeforeRetry(ctx)
	}
	return false
}

// outcomeIsCertain checks the two cases of awaitCertainOutcome once.
func (n *Node) outcomeIsCertain(ctx context.Context, sentTo string, term uint64) bool {
	leader := n.Leader()
	if leader == sentTo && n.raft.CurrentTerm() <= term {
		return false // leadership has not changed
	}
	// The leader responds with its term and its last committed command, once a majority has
	// confirmed that it still leads.
	resp, err := n.requestReadIndex(ctx, leader)
	if err != nil {
		return false
	}
	if resp.term > term {
		return n.awaitApplied(ctx, resp.index) == nil
	}
	return resp.term == term && leader != sentTo
}

// applyAsLeader appends an entry to the log and waits for it to be applied, provided that this node
// is the leader in the stamp's term.
func (n *Node) applyAsLeader(ctx context.Context, s stamp, entry []byte) (index uint64, err error) {
	c, _, decodeErr := n.reg.Decode(entry)
	// If decoding failed, c is nil. That error is returned below, after the checks of this node.
	if err := n.checkWritable(c); err != nil {
		return 0, err
	}
	if n.raft.State() != raft.Leader || n.raft.CurrentTerm() != s.term {
		return 0, unavailable(raft.ErrNotLeader)
	}
	// An undecodable entry would stop the state machine on every node.
	if decodeErr != nil {
		return 0, unavailable(fmt.Errorf("leader cannot decode the command: %w", decodeErr))
	}
	type applied struct {
		index uint64
		err   error
	}
	done := make(chan applied, 1)
	if !n.goTracked(func() {
		f := n.raft.ApplyLog(raft.Log{Data: entry, Extensions: s.bytes()}, proposeTimeout)
		err := f.Error()
		done <- applied{f.Index(), err}
	}) {
		return 0, unavailable(errClosing)
	}
	select {
	case a := <-done:
		switch {
		case notApplied(a.err):
			return 0, unavailable(a.err)
		case a.err != nil:
			return 0, unknownOutcome(a.err)
		}
		return a.index, nil
	case <-ctx.Done():
		return 0, unknownOutcome(ctx.Err())
	case <-n.logFailed:
		return 0, unknownOutcome(n.Err())
	}
}

// waitBeforeRetry waits briefly before a retry, or until the leader changes.
func (n *Node) waitBeforeRetry(ctx context.Context) {
	t := time.NewTimer(20 * time.Millisecond)
	defer t.Stop()
	select {
	case <-t.C:
	case <-n.Changed():
	case <-ctx.Done():
	case <-n.stop:
	}
}
