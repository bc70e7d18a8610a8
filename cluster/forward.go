package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
)

var (
	// errNever says that an entry is in no log, or void.
	errNever = errors.New("leader was lost before it accepted the change")
	// errCopied says that an entry's result was made on another node.
	errCopied = errors.New("result is unavailable because a snapshot from another node replaced the log entry")
)

// commitSaid is how soon raft's leader says by itself what it has committed: twice raft's CommitTimeout.
const commitSaid = 100 * time.Millisecond

// proposeAmong has whoever leads take an entry, however often that changes, until the outcome is certain or there is no more
// time.
func (n *Node) proposeAmong(ctx context.Context, data []byte) (any, error) {
	for {
		v, err := n.pass(ctx, n.Leader(), data)
		if !errors.Is(err, state.ErrUnavailable) || n.closing() || n.apart() != nil {
			return v, err
		}
		if n.pause(ctx); ctx.Err() != nil {
			return nil, err
		}
	}
}

// pass has the leader take an entry, and gives the result that it has in this node's own state.
func (n *Node) pass(ctx context.Context, leader string, data []byte) (any, error) {
	if leader == "" {
		return nil, unavailable(errNoLeader)
	}
	s, result, ok := n.pending.expect(n.raft.CurrentTerm())
	if !ok {
		return nil, unavailable(errBusy)
	}
	defer n.pending.forget(s)
	ended := make(chan error, 1)
	if !n.begin(func() { ended <- n.follow(ctx, leader, s, data) }) {
		return nil, unavailable(errClosing)
	}
	var end error
	select {
	case r := <-result:
		return r.Value, r.Err
	case end = <-ended:
	case <-ctx.Done():
		end = unknown(ctx.Err())
	case <-n.broken:
		end = unknown(n.Err())
	case <-n.machine.Failed():
		end = unknown(n.Err())
	case <-n.stop:
		end = unknown(errClosing)
	}
	select {
	case r := <-result: // both came, and this is certain
		return r.Value, r.Err
	default:
		return nil, end
	}
}

// follow brings an entry to the leader, and waits until its result must be there if there is one. The error says what the lack
// of a result means.
func (n *Node) follow(ctx context.Context, leader string, s stamp, data []byte) error {
	var said answer
	var err error
	if leader == n.id {
		said.index, err = n.applyFor(ctx, s, data)
	} else {
		said, err = n.ask(ctx, leader, []byte{askPropose}, s.bytes(), data)
	}
	switch {
	case err == nil:
		if leader != n.id {
			n.committed(ctx, leader, s.term, said.index)
		}
		if err := n.reached(ctx, said.index); err != nil {
			return unknown(err)
		}
		return unknown(errCopied)
	case errors.Is(err, state.ErrUnavailable):
		return err
	}
	if n.superseded(ctx, s.term) {
		return unavailable(errNever)
	}
	return err
}

// committed tells raft that the leader of a term has committed an entry of this node's, as soon as the entry is here: it may
// have been committed without this node. It gives up when the leader must have told raft itself.
func (n *Node) committed(ctx context.Context, leader string, term, index uint64) {
	ctx, cancel := context.WithTimeout(ctx, commitSaid)
	defer cancel()
	look := time.NewTicker(2 * time.Millisecond)
	defer look.Stop()
	for n.raft.LastIndex() < index {
		select {
		case <-look.C:
		case <-ctx.Done():
			return
		}
	}
	if n.raft.AppliedIndex() < index {
		n.wire.committed(ctx, leader, term, index)
	}
}

// superseded waits until a leader of a later term has committed something, and this node's state holds all before it. An entry
// that was stamped with the term is in the state by then, or will be nowhere: what that leader has in its log is all that there
// is of earlier terms (Raft, section 5.4), and in a later one the entry is void.
func (n *Node) superseded(ctx context.Context, term uint64) bool {
	for ctx.Err() == nil && !n.closing() && n.Err() == nil {
		if n.raft.CurrentTerm() > term {
			if said, err := n.indexToRead(ctx); err == nil && said.term > term && n.reached(ctx, said.index) == nil {
				return true
			}
		}
		n.pause(ctx)
	}
	return false
}

// applyFor brings an entry into the log, if this node leads in the term of the stamp.
func (n *Node) applyFor(ctx context.Context, s stamp, entry []byte) (index uint64, err error) {
	c, _, undecodable := n.reg.Decode(entry)
	if err := n.takesChanges(c); err != nil {
		return 0, err
	}
	if n.raft.State() != raft.Leader || n.raft.CurrentTerm() != s.term {
		return 0, unavailable(raft.ErrNotLeader)
	}
	// What nobody can read would stop every node's state.
	if undecodable != nil {
		return 0, unavailable(fmt.Errorf("leader cannot decode the command: %w", undecodable))
	}
	type applied struct {
		index uint64
		err   error
	}
	done := make(chan applied, 1)
	if !n.begin(func() {
		f := n.raft.ApplyLog(raft.Log{Data: entry, Extensions: s.bytes()}, patience)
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
			return 0, unknown(a.err)
		}
		return a.index, nil
	case <-ctx.Done():
		return 0, unknown(ctx.Err())
	case <-n.broken:
		return 0, unknown(n.Err())
	}
}

// pause waits a little, or until the leader changes.
func (n *Node) pause(ctx context.Context) {
	t := time.NewTimer(20 * time.Millisecond)
	defer t.Stop()
	select {
	case <-t.C:
	case <-n.Changed():
	case <-ctx.Done():
	case <-n.stop:
	}
}
