package offline

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/clock"
)

// A board is a node at a venue. While it is cut off from the public server, it collects its changes
// as entries in a queue. Those changes may restrict or delete media, so they must be committed
// before that media leaves the venue.
//
// The boards relay and record each other's streams, so any of them can be the first to send media
// to the server. Each board therefore keeps a copy of the other boards' queues, and commits those
// too before it sends media. An entry applies once, whichever board commits it.

// CopyService names the service that ServeCopy handles.
const CopyService = "offline-queue"

var copyService = rpc.Service{Name: CopyService, Timeout: 2 * time.Second, MaxSize: 4 << 20}

// maxCopyBytes is how much of a queue one request carries to a board that accepts it in parts.
const maxCopyBytes = 512 << 10

// copyRequest updates the receiver's copy of the sender's queue.
type copyRequest struct {
	tail
	Now time.Time `json:"now"` // on the clock to which the batch's dates are corrected
}

// copyReply is empty if the receiver runs Shoal 0.5.0, which needs the whole queue in each request.
type copyReply struct {
	Last int64 `json:"last,omitempty"` // the sequence number at which the receiver's copy ends
}

// sentCopies tracks what the other boards have of this node's queue.
type sentCopies struct {
	sending chan struct{} // held while copies are sent, so that they arrive in order
	stored  sync.Map      // by node, a storedCopy
}

// storedCopy describes the copy that another board has: its copyVersion, the ID of the queue, and
// the sequence number of its last entry.
type storedCopy struct {
	version string // set once the copy is complete
	queue   string
	last    int64
}

// lastVideoChange returns the sequence number of the last change to a stream or replay, or 0.
func (b *batch) lastVideoChange() int64 {
	for _, e := range slices.Backward(b.Commands) {
		if e.Video != "" {
			return e.Seq
		}
	}
	return 0
}

// copyVersion changes whenever the other boards need a new copy. It ignores entries such as a
// station's play log, to spare those boards' SD cards the writes.
func (b *batch) copyVersion() string { return fmt.Sprint(b.Queue, b.lastVideoChange(), b.Running) }

// sendCopies sends the queue to the reachable boards whose copy is out of date. The next call
// retries those that fail. It does nothing unless the queue changes a stream or replay, and this
// node can queue broadcasts.
func (q *Queue) sendCopies(ctx context.Context) {
	if !q.ChangesVideos() || !q.AcceptsSessions() {
		return
	}
	select {
	case q.sent.sending <- struct{}{}:
		defer func() { <-q.sent.sending }()
	case <-ctx.Done():
		return
	}
	b := q.store.pending.Load().Batch
	if b.lastVideoChange() == 0 {
		return
	}
	var calls sync.WaitGroup
	for _, node := range q.Peers() {
		if !q.InVenue(node) {
			continue
		}
		calls.Go(func() {
			if err := q.sendCopy(ctx, node, b); err != nil {
				q.store.log.Debug("failed to send changes made without quorum", "node", node, "error", err)
			}
		})
	}
	calls.Wait()
}

// sendCopy sends a board the entries of b that it lacks.
func (q *Queue) sendCopy(ctx context.Context, node string, b batch) error {
	value, _ := q.sent.stored.Load(node)
	stored, _ := value.(storedCopy)
	acceptsParts := q.canStage()
	// Send parts until the board has a complete copy of this version. A board that runs Shoal 0.5.0
	// gets the whole queue in one request.
	for stored.version != b.copyVersion() {
		t := tail{Batch: b}
		if acceptsParts {
			t = b.tailAfter(stored.queue, stored.last)
			t.Batch.Commands = firstEntries(t.Batch.Commands, maxCopyBytes)
		}
		now := clock.Read(q.Node.Now)
		t.Batch = t.Batch.forCommit(now)
		var reply copyReply
		if err := copyService.Call(ctx, q.Open, node, copyRequest{tail: t, Now: now.Wall}, &reply); err != nil {
			return err
		}
		next := storedCopy{queue: b.Queue, last: reply.Last}
		if !acceptsParts || reply.Last >= b.lastSeq() {
			next.version = b.copyVersion()
		}
		if next == stored {
			return errors.New("the copy has not grown")
		}
		stored = next
		q.sent.stored.Store(node, stored)
	}
	return nil
}

// ServeCopy stores a copy of another board's queue.
func (q *Queue) ServeCopy(node string, c net.Conn) {
	rpc.Serve(copyService, c, func(r copyRequest) any {
		if r.Batch.adopt(q.Registry) != nil || r.Batch.Node != node {
			return nil
		}
		// The dates are correct for the sender's clock at r.Now. Record that reading, so that a later
		// jump of the clock can be corrected when this board commits the copy.
		sentAt := clock.Read(func() time.Time { return r.Now })
		for i := range r.Batch.Commands {
			r.Batch.Commands[i].addedAt = sentAt
		}
		var reply copyReply
		q.store.update(ordinary, func(c *changes) { reply.Last = c.extendCopy(node, r.tail) })
		// The copy may withdraw media, so stop sending media out of the venue until it is committed.
		q.gate.resetAll()
		return reply
	})
}

// extendCopy adds t to the copy of a board's queue, and returns the sequence number at which the copy
// then ends. If entries are missing, it stores nothing, and the number tells the sender where to
// continue.
func (c *changes) extendCopy(node string, t tail) (last int64) {
	old := c.copyOf(node)
	if old.Queue != t.Batch.Queue {
		old = batch{}
	}
	if !t.continues(old) {
		return old.lastSeq()
	}
	b := t.applyTo(old)
	c.Copies = slices.DeleteFunc(c.Copies, func(other batch) bool { return other.Node == node })
	c.Copies = append(c.Copies, b)
	return b.lastSeq()
}

// continues reports whether t, the new part of a queue, can be applied to an earlier version of that
// queue without leaving a gap in the sequence numbers.
func (t tail) continues(old batch) bool {
	// next is the first sequence number that old lacks and that is still in the sender's queue.
	next := max(t.First, old.lastSeq()+1)
	switch {
	case t.First == 0: // t is the whole queue
		return true
	// t brings no entries, so it is only of use if the earlier entries are already here.
	case len(t.Batch.Commands) == 0:
		return len(old.Commands) > 0
	}
	return t.Batch.Commands[0].Seq <= next
}

// commitCopies commits the other boards' queues, unless those boards have already committed every
// change to a stream or replay. It then deletes each copy, unless a newer version has arrived
// meanwhile.
func (q *Queue) commitCopies(ctx context.Context) error {
	for _, b := range q.store.pending.Load().Copies {
		applied, err := state.Get(ctx, q.Node, b.lastApplied)
		if err != nil {
			return err
		}
		if applied < b.lastVideoChange() {
			err = q.send(ctx, b.forCommit(clock.Read(q.Node.Now)))
		} else {
			// That board has committed its queue, but may have lost its uplink before it could
			// repeat the withdrawals that the merge refused.
			err = q.repeatLostWithdrawals(ctx, &b)
		}
		if err != nil {
			return err
		}
		q.store.update(ordinary, func(c *changes) {
			c.Copies = slices.DeleteFunc(c.Copies, func(current batch) bool { return current.copyVersion() == b.copyVersion() })
		})
	}
	return nil
}
