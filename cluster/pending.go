package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sync"

	"github.com/hashicorp/raft"

	"shoal/cluster/fsm"
)

// A stamp ties a log entry to its proposer and to one Raft term. It is stored in the Extensions of
// each entry that is proposed in a multi-node cluster. The nonce identifies the waiting proposer.
//
// If the entry is appended in any other term, it is void, which means that every node ignores it.
// Without that rule, a delayed entry could reach a leader that has since been re-elected. A
// proposer could then never be sure that the entry will not be applied later.
type stamp struct{ nonce, term uint64 }

// stampSize is the length of an encoded stamp.
const stampSize = 16

func (s stamp) bytes() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(make([]byte, 0, stampSize), s.nonce), s.term)
}

// parseStamp is the inverse of stamp.bytes.
func parseStamp(b []byte) (s stamp, ok bool) {
	if len(b) != stampSize {
		return stamp{}, false
	}
	return stamp{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}, true
}

// isVoid reports whether an entry was appended in a term other than its stamp's.
func isVoid(l *raft.Log) bool {
	s, ok := parseStamp(l.Extensions)
	return ok && s.term != l.Term
}

// maxPending limits the number of waiting proposals. Each holds a caller and its command, which
// can be 100 KB for a batch of remote videos.
const maxPending = 1024

var errBusy = errors.New("too many pending changes")

// pendingProposals tracks a node's proposals in a multi-node cluster. Results always come from the
// local state machine, even if another node is the leader. They therefore keep their Go type, and a
// proposer can read its own writes.
type pendingProposals struct {
	mu        sync.Mutex
	waiting   map[uint64]chan fsm.Result // by nonce
	delivered uint64                     // results have been delivered up to this index
	advanced  chan struct{}              // closed and replaced by deliver
}

func newPendingProposals() *pendingProposals {
	return &pendingProposals{waiting: map[uint64]chan fsm.Result{}, advanced: make(chan struct{})}
}

// register returns a new stamp and the channel that will receive its entry's result. It returns
// false if too many proposals are waiting.
func (p *pendingProposals) register(term uint64) (s stamp, result <-chan fsm.Result, ok bool) {
	c := make(chan fsm.Result, 1)
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.waiting) < maxPending {
		nonce := rand.Uint64()
		if _, taken := p.waiting[nonce]; !taken {
			p.waiting[nonce] = c
			return stamp{nonce, term}, c, true
		}
	}
	return stamp{}, nil, false
}

// unregister stops waiting for a stamp's result.
func (p *pendingProposals) unregister(s stamp) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.waiting, s.nonce)
}

// deliver passes the results of an applied batch to the waiting proposers. It also records
// appliedIndex, the state's index after the batch, and wakes the callers of awaitApplied.
func (p *pendingProposals) deliver(appliedIndex uint64, logs []*raft.Log, results []any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiting) > 0 {
		for i, l := range logs {
			p.deliverEntry(l, results[i])
		}
	}
	p.delivered = max(p.delivered, appliedIndex)
	close(p.advanced)
	p.advanced = make(chan struct{})
}

// deliverEntry passes an entry's result to its proposer, if that is waiting on this node. The caller
// must hold p.mu.
func (p *pendingProposals) deliverEntry(l *raft.Log, result any) {
	s, ok := parseStamp(l.Extensions)
	if !ok {
		return
	}
	c := p.waiting[s.nonce]
	if c == nil {
		return
	}
	if r, ok := result.(fsm.Result); ok {
		c <- r // never blocks, because the channel has room for its only result
	}
	delete(p.waiting, s.nonce)
}

// progress returns the index up to which results have been delivered, and a channel that is closed
// when that may have changed.
func (p *pendingProposals) progress() (delivered uint64, advanced <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.delivered, p.advanced
}

// awaitApplied waits until the entry at index has been applied and its result delivered.
func (n *Node) awaitApplied(ctx context.Context, index uint64) error {
	for {
		delivered, advanced := n.pending.progress()
		if delivered >= index {
			return nil
		}
		select {
		case <-advanced:
		case <-ctx.Done():
			return ctx.Err()
		case <-n.logFailed:
			return n.Err()
		case <-n.machine.Failed():
			return n.Err()
		case <-n.stop:
			return errClosing
		}
	}
}
