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

// stamp is what the entry of a proposal carries in its extensions when there are several nodes: who waits for its result, and
// the term in which it was meant for the leader's log. In another term it is void on every node, so that whoever sees a later
// leader knows what became of it: an entry that is on its way can lose a leader and find it again.
type stamp struct{ nonce, term uint64 }

// stampSize is how long a stamp is.
const stampSize = 16

// bytes gives it as it is in an entry.
func (s stamp) bytes() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(make([]byte, 0, stampSize), s.nonce), s.term)
}

// parseStamp reads what bytes has made, and nothing else.
func parseStamp(b []byte) (s stamp, ok bool) {
	if len(b) != stampSize {
		return stamp{}, false
	}
	return stamp{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}, true
}

// void says whether an entry got into the log in another term than it was meant for.
func void(l *raft.Log) bool {
	s, ok := parseStamp(l.Extensions)
	return ok && s.term != l.Term
}

// mostPending is how many proposals may wait at once: each has a caller, and some are about other people's videos, 100 KB long.
const mostPending = 1024

var errBusy = errors.New("too many pending changes")

// pending are the proposals of a node of several: their results come from this node's own state, when it has got so far,
// whoever leads. So they have the command's type, and whoever proposes reads what it wrote.
type pending struct {
	mu      sync.Mutex
	waiting map[uint64]chan fsm.Result // by nonce
	settled uint64                     // up to this entry, results were handed out
	more    chan struct{}              // closed when settled has moved
}

func newPending() *pending {
	return &pending{waiting: map[uint64]chan fsm.Result{}, more: make(chan struct{})}
}

// expect makes a stamp and gives where the result of the entry that carries it will come. False if too many wait.
func (p *pending) expect(term uint64) (s stamp, result <-chan fsm.Result, ok bool) {
	c := make(chan fsm.Result, 1)
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.waiting) < mostPending {
		nonce := rand.Uint64()
		if _, taken := p.waiting[nonce]; !taken {
			p.waiting[nonce] = c
			return stamp{nonce, term}, c, true
		}
	}
	return stamp{}, nil, false
}

// forget takes a stamp back.
func (p *pending) forget(s stamp) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.waiting, s.nonce)
}

// settle tells whoever waits what became of a batch that brings the state up to an entry.
func (p *pending) settle(upTo uint64, logs []*raft.Log, results []any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiting) > 0 {
		for i, l := range logs {
			s, ok := parseStamp(l.Extensions)
			if !ok {
				continue
			}
			if c := p.waiting[s.nonce]; c != nil {
				if r, ok := results[i].(fsm.Result); ok {
					c <- r
				}
				delete(p.waiting, s.nonce)
			}
		}
	}
	p.settled = max(p.settled, upTo)
	close(p.more)
	p.more = make(chan struct{})
}

// upTo says how far results were handed out, and what is closed when that has moved.
func (p *pending) upTo() (settled uint64, more <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.settled, p.more
}

// reached waits until the state holds the entry of an index, and its result was handed out.
func (n *Node) reached(ctx context.Context, index uint64) error {
	for {
		settled, more := n.pending.upTo()
		if settled >= index {
			return nil
		}
		select {
		case <-more:
		case <-ctx.Done():
			return ctx.Err()
		case <-n.broken:
			return n.Err()
		case <-n.machine.Failed():
			return n.Err()
		case <-n.stop:
			return errClosing
		}
	}
}
