package peer

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

const (
	// heartbeatInterval is the interval between a source's heartbeats.
	heartbeatInterval = 250 * time.Millisecond
	// upstreamWait is how long a follower may be kept waiting while this node gets the requested
	// stream from another node.
	upstreamWait = 1500 * time.Millisecond
	// writeTimeout is the write timeout, after which the follower is assumed to have stopped
	// reading.
	writeTimeout = 10 * time.Second
)

// Serve answers another node's request for a stream or for parts of one, and closes the connection.
// It must be registered with the network under Service. It returns when the request is complete,
// the follower disconnects or the relay closes.
func (r *Relay) Serve(node string, c net.Conn) { r.serveConn(node, c, nil) }

// serveConn implements Serve and ServeGuest. The guest is nil for a cluster member.
func (r *Relay) serveConn(node string, c net.Conn, g *guest) {
	defer func() { _ = c.Close() }()
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return
	}
	r.tasks.Add(1)
	r.mu.Unlock()
	defer r.tasks.Done()
	defer context.AfterFunc(r.stopping, func() { _ = c.Close() })()
	_ = c.SetDeadline(time.Now().Add(setupTimeout))
	br := bufio.NewReaderSize(c, 4<<10)
	kind, body, err := g.readFrame(br)
	if err != nil {
		return
	}
	_ = c.SetReadDeadline(time.Time{})
	w := newWriter(c)
	switch kind {
	case liveFrame:
		req, err := readStreamRequest(body)
		if g.check(err) != nil || !g.mayFollow(req.live) || !r.serve(node, c, br, w, req, g) {
			_ = w.frame(notFoundFrame, nil, nil)
		}
	case alternateFrame:
		if !r.serveAlternate(c, br, w, body, g) {
			_ = w.frame(notFoundFrame, nil, nil)
		}
	case partsFrame:
		req, err := readPartsRequest(body)
		if g.check(err) != nil || !r.sendParts(c, w, req, g) {
			_ = w.frame(notFoundFrame, nil, nil)
		}
	default:
		_ = g.check(fmt.Errorf("%w: unexpected frame %q", errFrame, kind))
	}
	_ = c.SetWriteDeadline(time.Now().Add(setupTimeout))
	_ = w.Flush()
}

// serve sends a stream to a follower. It returns false if the stream is unavailable or would form a
// relay loop.
func (r *Relay) serve(node string, c net.Conn, br *bufio.Reader, w *writer, req *streamRequest, g *guest) bool {
	g.restrict(node, req)
	s, ok := r.awaitStream(c, w, req)
	if !ok || !g.mayWatch(s) {
		return false
	}
	f, hops, ok := r.addFollower(node, req)
	if !ok {
		return false
	}
	defer func() {
		r.mu.Lock()
		f.followers = slices.Delete(f.followers, slices.Index(f.followers, node), slices.Index(f.followers, node)+1)
		f.lastUsed = time.Now()
		r.mu.Unlock()
		r.metrics.followers.Dec()
	}()
	r.metrics.followers.Inc()
	snapshot, reader := s.Subscribe(req.from)
	snd := &sender{relay: r, followed: f, node: node, guest: g, conn: c, w: w, stream: s, reader: reader, flow: newFlowControl(), hops: hops, disconnected: make(chan struct{})}
	r.tasks.Go(func() { snd.readAcks(br) })
	defer func() {
		reader.Close()
		r.metrics.skips.Add(float64(reader.Skips()))
		_ = c.Close()
		<-snd.disconnected
	}()
	if r.checkCodecs(node, s.Info().Init) != nil || r.checkSnapshotCodecs(node, snapshot) != nil {
		_ = w.frame(notFoundFrame, nil, nil)
		_ = w.Flush()
		return true
	}
	if snd.sendRoute(hops) != nil {
		return true
	}
	if len(s.Alternates()) > 0 && snd.sendHeartbeat() != nil {
		return true
	}
	if snapshot != nil && snd.send(&live.Event{Seed: snapshot}) != nil {
		return true
	}
	snd.pump()
	return true
}

// awaitStream returns the requested stream. If this node lacks it, awaitStream starts following it
// and waits, sending heartbeats to the follower.
func (r *Relay) awaitStream(c net.Conn, w *writer, req *streamRequest) (*live.Stream, bool) {
	if len(req.path) == 0 || slices.Contains(req.path, r.Self) {
		return nil, false
	}
	if s, ok := r.Hub.Stream(req.live); ok {
		return s, true
	}
	if nodes, isIngest := r.sources(req.live); isIngest || len(nodes) == 0 {
		return nil, false
	}
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return nil, false
	}
	f := r.ensureFollowed(req.live)
	if slices.Contains(req.path, f.source) {
		r.mu.Unlock()
		return nil, false // the two nodes would wait for each other
	}
	f.waiting = append(f.waiting, req.path...)
	r.mu.Unlock()
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		f.waiting = slices.DeleteFunc(f.waiting, func(n string) bool { return slices.Contains(req.path, n) })
	}()
	timeout := time.NewTimer(upstreamWait)
	defer timeout.Stop()
	tick := time.NewTicker(heartbeatInterval)
	defer tick.Stop()
	for {
		select {
		case <-f.ready:
			return r.Hub.Stream(req.live)
		case <-f.done:
			return nil, false
		case <-timeout.C:
			return nil, false
		case <-r.stopping.Done():
			return nil, false
		case <-tick.C:
			// If the encoder has moved to this node, no part will arrive from another node.
			if _, isIngest := r.sources(req.live); isIngest {
				if s, ok := r.Hub.Stream(req.live); ok {
					return s, true
				}
			}
			_ = c.SetWriteDeadline(time.Now().Add(setupTimeout))
			_ = w.frame(heartbeatFrame, nil, nil)
			if w.Flush() != nil {
				return nil, false
			}
		}
	}
}

// addFollower registers node as a follower and returns the hop list to send to it. It returns false
// if the relay is closed or if serving the node would form a loop.
func (r *Relay) addFollower(node string, req *streamRequest) (f *followedStream, hops []string, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil, nil, false
	}
	f = r.ensureFollowed(req.live)
	hops = r.hops(f)
	if f.source == node || len(hops) > maxHops || slices.Contains(hops, node) {
		return nil, nil, false
	}
	for _, n := range req.path {
		if slices.Contains(hops, n) {
			return nil, nil, false
		}
	}
	f.followers = append(f.followers, node)
	return f, hops, true
}

// hops returns the nodes that a stream passes through on its way to a follower, starting with this
// one. The caller must hold r.mu.
func (r *Relay) hops(f *followedStream) []string { return append([]string{r.Self}, f.hops...) }

// sender sends a stream to one follower.
type sender struct {
	relay        *Relay
	followed     *followedStream
	node         string
	guest        *guest
	conn         net.Conn
	w            *writer
	stream       *live.Stream
	reader       *live.Reader
	flow         *flowControl
	hops         []string      // as last sent to the follower
	disconnected chan struct{} // closed when the follower disconnects

	digestsOnly   atomic.Bool // the follower gets its chunks from a parent
	promptDigests atomic.Bool // the follower has children, so its digests are sent promptly
	urgent        bool        // a buffered frame must not wait
	flushedAt     time.Time
}

// readAcks reads the follower's acknowledgements until the connection ends.
func (snd *sender) readAcks(br *bufio.Reader) {
	defer close(snd.disconnected)
	for {
		kind, body, err := snd.guest.readFrame(br)
		if err == nil && kind == digestsFrame && snd.requestDigests(body) {
			continue
		}
		if err == nil && kind != ackFrame {
			err = snd.guest.check(fmt.Errorf("%w: unexpected frame %q", errFrame, kind))
		}
		if err != nil {
			return
		}
		rd := &reader{b: body}
		n := rd.number(math.MaxInt64)
		if snd.guest.check(rd.end("count")) != nil {
			return
		}
		snd.flow.ack(n)
	}
}

func (snd *sender) sendRoute(hops []string) error {
	snd.hops = hops
	return snd.w.frame(routeFrame, func(b []byte) []byte { return appendTexts(b, hops) }, nil)
}

// pump sends stream events and heartbeats until the follower disconnects, the stream is dropped or
// the relay closes.
func (snd *sender) pump() {
	tick := time.NewTicker(heartbeatInterval)
	defer tick.Stop()
	for {
		if snd.drain() != nil {
			return
		}
		select {
		case <-snd.reader.Ready():
		case <-snd.flow.wake:
		case <-snd.disconnected:
			return
		case <-snd.relay.stopping.Done():
			return
		case <-tick.C:
			if !snd.keepAlive() {
				return
			}
		}
	}
}

// drain sends queued events for as long as flow control allows.
func (snd *sender) drain() error {
	for snd.flow.canSend(time.Now()) {
		e, ok, err := snd.reader.Next()
		if err != nil {
			return err
		}
		if !ok {
			break
		}
		sentBefore := snd.w.sentBytes
		_ = snd.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
		if err := snd.send(&e); err != nil {
			return err
		}
		if snd.w.sentBytes-sentBefore > 0 {
			snd.flow.recordSent(snd.w.sentBytes, time.Now())
		}
	}
	return snd.flush()
}

// keepAlive sends a heartbeat, or the hop list if it has changed. It returns false if the stream
// has left the hub, a loop has formed or the write fails.
func (snd *sender) keepAlive() bool {
	if snd.followed == nil { // an alternate, whose reader fails when it is dropped
		_ = snd.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
		return snd.sendHeartbeat() == nil && snd.w.Flush() == nil
	}
	if s, ok := snd.relay.Hub.Stream(snd.followed.id); !ok || s != snd.stream || !snd.guest.mayWatch(s) {
		return false
	}
	snd.relay.mu.Lock()
	hops := snd.relay.hops(snd.followed)
	loop := slices.Contains(hops, snd.node) || snd.followed.source == snd.node && !snd.followed.isIngest
	snd.relay.mu.Unlock()
	if loop {
		return false
	}
	_ = snd.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	if !slices.Equal(hops, snd.hops) {
		_ = snd.sendRoute(hops) // Flush reports any error
	} else {
		_ = snd.sendHeartbeat()
	}
	return snd.w.Flush() == nil
}

// send writes one stream event to the buffer. It fails if the follower is not allowed to receive
// the event or is too old to parse its codecs.
func (snd *sender) send(e *live.Event) error {
	sendEpoch := func(kind byte, epoch media.Epoch) error {
		return snd.w.frame(kind, func(b []byte) []byte { return appendEpoch(b, epoch) }, nil)
	}
	if !snd.guest.mayReceive(snd.stream.ID(), e) {
		return errWithheld
	}
	if err := errors.Join(snd.relay.checkCodecs(snd.node, e.Init), snd.relay.checkSnapshotCodecs(snd.node, e.Seed)); err != nil {
		return err // the follower's next request is refused
	}
	if c := e.Chunk; c != nil && len(c.Data) > 0 && snd.digestsOnly.Load() {
		return snd.sendDigest(c)
	}
	snd.urgent = true
	switch {
	case e.Chunk != nil:
		snd.relay.metrics.sent.Add(float64(len(e.Chunk.Data)))
		return snd.w.chunk(e.Chunk)
	case e.Init != nil:
		return snd.w.frame(initFrame, func(b []byte) []byte { return appendInit(b, e.Init) }, nil)
	case e.Seed != nil:
		return snd.w.snapshot(e.Seed)
	case e.Ended:
		return sendEpoch(endFrame, e.Epoch)
	}
	return sendEpoch(interruptFrame, e.Epoch)
}

// sendParts sends the requested parts. It returns false if any part is unavailable, and the caller
// then sends notFoundFrame. After a write error it returns true, because no reply can be sent.
func (r *Relay) sendParts(c net.Conn, w *writer, req *partsRequest, follower *guest) bool {
	s, ok := r.Hub.Stream(req.live)
	if !ok || req.hops >= maxHops || !follower.mayFetch(s, req) {
		return false
	}
	if missing := missingParts(s, req); len(missing) > 0 {
		// This node relays the stream too, and has only the index entries of these parts. Fetch
		// their bytes first.
		upstreamReq := *req
		upstreamReq.parts, upstreamReq.hops = missing, req.hops+1
		r.load(r.stopping, &upstreamReq)
	}
	seg := findSegment(s, req)
	if seg == nil {
		return false
	}
	r.touch(req.live)
	for _, n := range req.parts {
		if int64(n) >= int64(len(seg.Parts)) || seg.Parts[n].Absent() || !follower.mayFetch(s, req) {
			return false
		}
		p := seg.Parts[n]
		_ = c.SetWriteDeadline(time.Now().Add(writeTimeout))
		err := w.frame(partFrame, func(b []byte) []byte {
			return binary.AppendUvarint(binary.AppendUvarint(b, uint64(n)), uint64(len(p.Chunks)))
		}, nil)
		for _, c := range p.Chunks {
			if err == nil {
				err = w.chunk(c)
			}
		}
		if err != nil {
			return true
		}
		r.metrics.sent.Add(float64(p.Size))
	}
	return true
}

// findSegment returns the segment that a request refers to, or nil if it is not in the window.
func findSegment(s *live.Stream, req *partsRequest) *media.Segment {
	w := s.Window(req.rendition)
	if w == nil {
		return nil
	}
	if seg := w.Segment(req.segment); seg != nil && seg.Init.Epoch == req.epoch {
		return seg
	}
	return nil
}

// missingParts returns the requested parts that are listed in the window without their bytes.
func missingParts(s *live.Stream, req *partsRequest) (parts []uint32) {
	seg := findSegment(s, req)
	if seg == nil {
		return nil
	}
	for _, n := range req.parts {
		if int64(n) < int64(len(seg.Parts)) && seg.Parts[n].Absent() {
			parts = append(parts, n)
		}
	}
	return parts
}
