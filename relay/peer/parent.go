package peer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"shoal/internal/media"
	"shoal/internal/network/uplink"
	"shoal/internal/sys/retry"
)

// This file lets a follower (a machine that receives a stream) take most of the stream's bytes from
// a parent, which is another, untrusted relay. That spares the uplink of the source, the trusted
// node. The source then sends only a digest (a hash) of each chunk, against which the follower
// verifies the parent's chunks. A parent is "proven" once it has passed its trial (see Parents).

const (
	// Connecting to a parent is retried, because the parent may need a moment to get the stream or
	// to learn that this follower is its child.
	parentAttempts   = 5
	parentRetryDelay = 500 * time.Millisecond
	// A parent may fail maxFaults times in a row, and then once per faultInterval. Some faults are
	// tolerated because even an honest parent is late whenever a machine upstream of it is late. An
	// honest parent also leaves a gap in the alternate renditions when it reconnects.
	maxFaults     = 3
	faultInterval = 20 * time.Second
)

// Parent is an untrusted machine that supplies a stream's chunks in place of the source.
type Parent struct {
	ID string // for Network.Open
	// Timeout is the maximum delay between a digest from the source and the matching chunk from the
	// parent.
	Timeout time.Duration
	// RTT is the round-trip time to the parent.
	RTT time.Duration
	// Forwarded is set if the follower passes the chunks on to children of its own.
	Forwarded bool
}

// maxSilence returns how long a parent may send nothing. The period is long enough to retransmit a
// lost heartbeat. A parent that is only waiting for its own parent still sends heartbeats, so this
// limit detects a dead parent long before Parent.Timeout expires.
func (p Parent) maxSilence() time.Duration {
	return min(heartbeatInterval+50*time.Millisecond+3*p.RTT, readTimeout)
}

// Parents assigns parents to a follower. Its methods must not block.
//
// A follower takes chunks from both its source and its parent until the parent has shown that it
// keeps up. That period is the parent's trial. From then on, the source sends a digest for each
// chunk. The follower accepts only chunks from the parent, and parses a chunk only if it matches a
// digest. If a chunk is late or wrong, the follower reconnects to the source to get that chunk
// again. The parent then gets another trial.
type Parents interface {
	// Parent returns the parent for a stream, if there is one.
	Parent(media.LiveID) (Parent, bool)
	// Failed reports a parent that keeps failing. The Parent method must stop returning that
	// parent.
	Failed(id string, reason error)
}

// parentFaults counts how often a parent has failed to supply one rendition.
type parentFaults struct {
	parent    string
	tolerance *rate.Limiter
}

// allowFault counts a fault, and reports whether the parent gets another trial.
func (f *followedStream) allowFault(parent string, rendition media.RenditionID) bool {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	if f.faultsByRendition[rendition].parent != parent {
		f.faultsByRendition[rendition] = parentFaults{parent, rate.NewLimiter(rate.Every(faultInterval), maxFaults)}
	}
	return f.faultsByRendition[rendition].tolerance.Allow()
}

// digestResolver reads a source's frames, and replaces each digest with the chunk from a parent.
type digestResolver struct {
	parents    Parents
	allowFault func(parent string) bool
	live       media.LiveID
	ctx        context.Context
	frames     chan arrivedFrame
	feed       atomic.Pointer[parentFeed] // never replaced after the parent has passed its trial
}

// arrivedFrame is a frame from the source with its arrival time, or the error that ended reading.
type arrivedFrame struct {
	kind byte
	body []byte
	at   time.Time
	err  error
}

// useParents makes conn take its chunks from a parent whenever one is assigned. The arguments
// "kind" and "request" give the kind and the body of the request frame for the parent. The caller
// must call the returned stop function.
func (f *followedStream) useParents(
	ctx context.Context,
	conn *upstreamConn,
	rendition media.RenditionID,
	kind byte,
	request func([]byte) []byte,
) (stop func()) {
	r := f.relay
	if r.Parents == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	resolver := &digestResolver{parents: r.Parents, live: f.id, ctx: ctx, frames: make(chan arrivedFrame, 256)}
	resolver.allowFault = func(parent string) bool { return f.allowFault(parent, rendition) }
	conn.resolver = resolver
	var tasks sync.WaitGroup
	tasks.Go(func() { resolver.readSource(conn) })
	tasks.Go(func() {
		resolver.readParents(func(id string) (*upstreamConn, error) { return r.dial(ctx, id, kind, request) })
	})
	return func() {
		cancel()
		_ = conn.Close()
		tasks.Wait()
	}
}

// readSource reads and acknowledges the source's frames. It runs in its own goroutine, so each
// digest gets its true arrival time even while the consumer is waiting for a chunk. A parent's
// delays therefore cannot add up unnoticed.
func (d *digestResolver) readSource(conn *upstreamConn) {
	var state sourceState
	for {
		kind, body, err := conn.read()
		// Whether this follower has children is looked up again only on heartbeats.
		hasChildren := state.hadChildren
		if kind == heartbeatFrame {
			parent, _ := d.parents.Parent(d.live)
			hasChildren = parent.Forwarded
		}
		if err == nil {
			err = d.reply(conn, &state, hasChildren)
		}
		select {
		case d.frames <- arrivedFrame{kind, body, time.Now(), err}:
		case <-d.ctx.Done():
			return
		}
		if err != nil {
			return
		}
	}
}

// sourceState records what readSource has sent to the source.
type sourceState struct {
	digestsRequested bool
	// hadChildren is whether this follower had children at its last request for digests. If so, it
	// asked for them without batching.
	hadChildren bool
	ackedBytes  uint64
}

// reply sends the source a request for digests or an acknowledgement, if one is due after a frame.
func (d *digestResolver) reply(conn *upstreamConn, state *sourceState, hasChildren bool) error {
	// Once the parent has passed its trial, ask the source for digests. Ask again whenever this
	// follower gains or loses children, because that decides whether digests may be batched.
	needsRequest := !state.digestsRequested || hasChildren != state.hadChildren
	if needsRequest && d.feed.Load().isProven() {
		state.digestsRequested, state.hadChildren = true, hasChildren
		conn.ackedAt = time.Time{} // makes the acknowledgement below due, so that it flushes
		var request []byte
		if hasChildren {
			request = []byte{1} // any non-empty body asks for digests without batching
		}
		_ = conn.w.frame(digestsFrame, nil, request) // sent with the acknowledgement
		return conn.sendAck()
	}
	// Digests need few acknowledgements, so they are acknowledged less often than chunks.
	if state.digestsRequested && conn.receivedBytes-state.ackedBytes <= uplink.MinWindow/4 {
		return nil
	}
	previousAckAt := conn.ackedAt
	err := conn.sendAck()
	if wasSent := conn.ackedAt != previousAckAt; wasSent { // sendAck sends only when one is due
		state.ackedBytes = conn.receivedBytes
	}
	return err
}

// next returns the source's next frame. For a digest frame, it waits for the matching chunk from
// the parent and returns that chunk instead.
func (d *digestResolver) next() (kind byte, body []byte, err error) {
	var frame arrivedFrame
	select {
	case frame = <-d.frames:
	case <-d.ctx.Done():
		return 0, nil, d.ctx.Err()
	}
	feed := d.feed.Load()
	if frame.err != nil {
		return frame.kind, frame.body, frame.err
	}
	if frame.kind == chunkFrame && feed != nil {
		// The source still sends whole chunks. Use them to test whether the parent keeps up.
		feed.compare(digestOf(nil, frame.body), frame.at)
	}
	if frame.kind != digestFrame {
		return frame.kind, frame.body, nil
	}
	if !feed.isProven() || len(frame.body) != len(digest{}) {
		return 0, nil, fmt.Errorf("%w: unexpected digest", errFrame)
	}
	parent, ok := d.parents.Parent(d.live)
	if !ok || parent.ID != feed.id {
		return 0, nil, errMoved
	}
	body, err = feed.await(d.ctx, digest(frame.body), frame.at.Add(parent.Timeout))
	if err == nil || d.ctx.Err() != nil {
		return chunkFrame, body, err // success, or a cancellation for which the parent is not to blame
	}
	// Count a fault only if the parent is still assigned, because a parent stops sending once it
	// learns that it has been replaced.
	if current, ok := d.parents.Parent(d.live); ok && current.ID == feed.id && !d.allowFault(feed.id) {
		d.parents.Failed(feed.id, err)
	}
	// The error is not wrapped, because trySources would mistake the parent's timeout for a timeout
	// of the source, and would then try that source last.
	return 0, nil, fmt.Errorf("parent %s: %s", feed.id, err.Error())
}

// readParents waits for a parent that has the stream, and collects its chunks.
func (d *digestResolver) readParents(dial func(id string) (*upstreamConn, error)) {
	failures, lastParentID := 0, ""
	for range retry.Poll(d.ctx, sourceCheckInterval) {
		parent, ok := d.parents.Parent(d.live)
		if !ok {
			continue
		}
		if parent.ID != lastParentID {
			failures, lastParentID = 0, parent.ID
		}
		feed := newParentFeed(parent)
		conn, err := dial(parent.ID)
		if err == nil {
			conn.timeout = parent.maxSilence()
			d.feed.Store(feed)
			err = feed.collect(d.ctx, conn)
		}
		feed.fail(err)
		if feed.isProven() || d.ctx.Err() != nil {
			return // digestResolver.next reports the error if a chunk is missing
		}
		d.feed.Store(nil)
		// Report the parent after parentAttempts failures, or at once if it was too slow for its
		// trial.
		failures++
		if failures == parentAttempts || errors.Is(err, errParentSlow) {
			failures = 0
			d.parents.Failed(parent.ID, err)
		}
		_ = retry.Sleep(d.ctx, parentRetryDelay)
	}
}
