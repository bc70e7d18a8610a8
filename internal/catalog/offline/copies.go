package offline

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/clock"
)

// A venue's boards relay and record each other's streams, so any of them can be the first to bring
// media to the server. Each therefore keeps a copy of the others' queues, and commits those too
// before it sends media. An entry applies once, whichever board commits it.

// CopyService names the service that ServeCopy handles.
const CopyService = "offline-queue"

var copyService = rpc.Service{Name: CopyService, Timeout: 2 * time.Second, MaxSize: 2 * maxBytes}

// copyRequest replaces the receiver's copy of the sender's queue. The reply is an empty object.
type copyRequest struct {
	Batch batch     `json:"batch"`
	Now   time.Time `json:"now"` // on the clock to which the batch's dates are corrected
}

// sentCopies tracks what the other boards have of this node's queue.
type sentCopies struct {
	sending  chan struct{} // held while copies are sent, so that they arrive in order
	versions sync.Map      // by node, the version that it has stored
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
// station's play log, to spare their cards.
func (b *batch) copyVersion() string { return fmt.Sprint(b.Queue, b.lastVideoChange(), b.Running) }

// sendCopies sends the queue to the reachable boards whose copy is out of date. The next call
// retries those that fail.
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
	version := b.copyVersion()
	var calls sync.WaitGroup
	for _, node := range q.Peers() {
		stored, _ := q.sent.versions.Load(node)
		if stored == version || !q.InVenue(node) {
			continue
		}
		calls.Go(func() {
			now := clock.Read(q.Node.Now)
			request := copyRequest{Batch: b.forCommit(now), Now: now.Wall}
			err := copyService.Call(ctx, q.Open, node, request, new(struct{}))
			if err != nil {
				q.store.log.Debug("failed to send changes made without quorum", "node", node, "error", err)
				return
			}
			q.sent.versions.Store(node, version)
		})
	}
	calls.Wait()
}

// ServeCopy stores a copy of another board's queue.
func (q *Queue) ServeCopy(node string, c net.Conn) {
	rpc.Serve(copyService, c, func(r copyRequest) any {
		b := r.Batch
		err := b.Unpack(q.Registry)
		if err != nil || b.Node != node {
			return nil
		}
		sentAt := clock.Read(func() time.Time { return r.Now })
		for i := range b.Commands {
			b.Commands[i].addedAt = sentAt
		}
		q.store.update(func(c *changes) {
			c.Copies = slices.DeleteFunc(c.Copies, func(old batch) bool { return old.Node == node })
			c.Copies = append(c.Copies, b)
		})
		q.gate.resetAll()
		return struct{}{}
	})
}

// commitCopies commits the other boards' queues, unless they have done so themselves.
func (q *Queue) commitCopies(ctx context.Context) error {
	for _, b := range q.store.pending.Load().Copies {
		applied, err := state.Get(ctx, q.Node, b.lastApplied)
		if err == nil && applied < b.lastVideoChange() {
			err = q.send(ctx, b.forCommit(clock.Read(q.Node.Now)))
		}
		if err != nil {
			return err
		}
		q.store.update(func(c *changes) {
			c.Copies = slices.DeleteFunc(c.Copies, func(current batch) bool { return current.copyVersion() == b.copyVersion() })
		})
	}
	return nil
}
