package livecaptions

import (
	"context"
	"net"
	"sync"
	"time"

	"shoal/internal/media"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/retry"
)

// ServiceName is the name of the node-to-node service.
const ServiceName = "captions"

// outboxTime is the longest outage after which a node still gets all captions.
const outboxTime = time.Hour

var service = rpc.Service{Name: ServiceName, Timeout: 5 * time.Second, MaxSize: maxMessageBytes}

// request is a message from another node. One field is set.
type request struct {
	Post  *post  `json:"post,omitempty"`  // answered with a receipt
	Batch *batch `json:"batch,omitempty"` // answered with true
	// Saved asks whether the node has seen the captions of this journal in its replay.
	Saved journalID `json:"saved,omitzero"`
}

// cursor is a position in the entries that one process has accepted.
type cursor struct {
	Process string `json:"process"`
	Index   int64  `json:"index"`
}

type batch struct {
	From    cursor  `json:"from"`
	Entries []entry `json:"entries"`
}

// outbox holds the entries that this node has accepted, for the other nodes.
type outbox struct {
	process string

	mu      sync.Mutex
	first   int64 // index of entries[0]
	entries []queuedEntry
	peers   map[string]*progress
}

type queuedEntry struct {
	entry
	at time.Time
}

type progress struct {
	next    int64
	sending bool
}

func (o *outbox) add(e entry) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.entries = append(o.entries, queuedEntry{entry: e, at: time.Now()})
}

// expire drops the entries that are older than outboxTime, and the oldest ones beyond maxLines. It
// reports whether any are left.
func (o *outbox) expire() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.entries) > maxLines || len(o.entries) > 0 && time.Since(o.entries[0].at) > outboxTime {
		o.entries, o.first = o.entries[1:], o.first+1
	}
	if len(o.entries) == 0 {
		o.entries = nil // frees the array
	}
	return o.entries != nil
}

// take returns a node's next batch, or nil if it has everything or a batch is under way.
func (o *outbox) take(node string) *batch {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.peers == nil {
		o.peers = map[string]*progress{}
	}
	if o.peers[node] == nil {
		o.peers[node] = &progress{}
	}
	p := o.peers[node]
	p.next = max(p.next, o.first)
	unsent := o.entries[p.next-o.first:]
	if p.sending || len(unsent) == 0 {
		return nil
	}
	p.sending = true
	b := &batch{From: cursor{Process: o.process, Index: p.next}}
	for _, e := range unsent[:min(len(unsent), maxBatch)] {
		e.Age = time.Since(e.at)
		b.Entries = append(b.Entries, e.entry)
	}
	return b
}

// finish ends the batch that take returned. The node's next batch starts at the index next.
func (o *outbox) finish(node string, next int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	*o.peers[node] = progress{next: next}
}

// replicate sends each node what it lacks. A slow node does not hold up the others.
func (s *Service) replicate(ctx context.Context, tasks *sync.WaitGroup) {
	if hasEntries := s.outbox.expire(); !hasEntries {
		return
	}
	for _, node := range s.opts.Peers() {
		b := s.outbox.take(node)
		if b == nil {
			continue
		}
		tasks.Go(func() {
			next := b.From.Index
			if err := service.Call(ctx, s.opts.Open, node, request{Batch: b}, new(bool)); err == nil {
				next += int64(len(b.Entries))
			} else { // expected if the node runs an older release
				s.opts.Log.Debug("failed to send captions", "node", node, "error", err)
				_ = retry.Sleep(ctx, 2*time.Second) // delays the next attempt
			}
			s.outbox.finish(node, next)
			signal(s.wake)
		})
	}
}

// Serve answers a request from another node.
func (s *Service) Serve(node string, c net.Conn) {
	rpc.Serve(service, c, func(r request) any {
		switch {
		case r.Post != nil:
			return s.accept(*r.Post)
		case r.Batch != nil:
			s.receive(node, r.Batch)
			return true
		}
		return s.journals.wasSaved(r.Saved)
	})
}

// receive adds the entries of a batch from another node. The sender repeats a batch if the answer was
// lost, so entries before this node's cursor for that sender are skipped.
func (s *Service) receive(node string, b *batch) {
	delayed := map[media.LiveID]bool{}
	for _, e := range b.Entries {
		delayed[e.Stream] = s.opts.Delayed(e.Stream)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, e := range b.Entries {
		next, index := s.cursors[node], b.From.Index+int64(i)
		senderRestarted := next.Process != b.From.Process // its indexes then start again
		if senderRestarted || index >= next.Index {
			s.cursors[node] = cursor{Process: b.From.Process, Index: index + 1}
			s.add(e, delayed[e.Stream])
		}
	}
}
