package peer

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/uplink"
)

// This file answers the requests of followers, which are the nodes and volunteers' relays (guests)
// that get a stream from this node. Two lists prevent loops. A request's path names the nodes that
// are waiting for the stream, and the hop list names the nodes that the stream has passed through.
// No node may be in both.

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
		if !r.serveAlternate(node, c, br, w, body, g) {
			_ = w.frame(notFoundFrame, nil, nil)
		}
	case backlogFrame:
		isGuest := g != nil // only cluster members may read a backlog
		if isGuest || !r.serveBacklog(node, c, br, w, body) {
			_ = w.frame(notFoundFrame, nil, nil)
		}
	case partsFrame:
		w.Reset(r.Uplink.Conn(node, c)) // send the parts through the uplink's scheduler
		req, err := readPartsRequest(body)
		if g.check(err) != nil || !r.sendParts(c, w, req, g) {
			_ = w.frame(notFoundFrame, nil, nil)
		}
	default:
		_ = g.check(fmt.Errorf("%w: unexpected frame %q", errFrame, kind)) // rejects a guest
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
	defer r.removeFollower(f, node)
	r.metrics.followers.Inc()
	snapshot, reader := s.Subscribe(req.from)
	flow := r.Uplink.Open(uplink.FlowOptions{Node: node, Stream: req.live, Rendition: media.Main})
	defer flow.Close()
	snd := &sender{
		relay:        r,
		followed:     f,
		node:         node,
		guest:        g,
		conn:         c,
		w:            w,
		stream:       s,
		reader:       reader,
		flow:         flow,
		hops:         hops,
		disconnected: make(chan struct{}),
	}
	r.tasks.Go(func() { snd.readAcks(br) })
	defer func() {
		reader.Close()
		_ = c.Close()
		<-snd.disconnected
	}()
	// Every return from here on is true, because the connection is closed on return and the caller can
	// send nothing more. A refusal must therefore be sent here.
	if r.checkCodecs(node, s.Info().Init) != nil || r.checkSnapshotCodecs(node, snapshot) != nil {
		_ = w.frame(notFoundFrame, nil, nil)
		_ = w.Flush()
		return true
	}
	if snd.sendRoute(hops) != nil {
		return true
	}
	// A heartbeat lists the alternates (lower qualities). Send one now, so the follower can request them.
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
	f, ok := r.addWaitingPath(req)
	if !ok {
		return nil, false
	}
	defer r.removeWaitingPath(f, req)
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

// addWaitingPath follows the requested stream, and records that the nodes on the request's path are
// waiting for it. It returns false if the relay is closed or if waiting would form a loop.
func (r *Relay) addWaitingPath(req *streamRequest) (*followedStream, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil, false
	}
	f := r.ensureFollowed(req.live)
	if slices.Contains(req.path, f.source) {
		return nil, false // the two nodes would wait for each other
	}
	f.waiting = append(f.waiting, req.path...)
	return f, true
}

// removeWaitingPath undoes addWaitingPath.
func (r *Relay) removeWaitingPath(f *followedStream, req *streamRequest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f.waiting = slices.DeleteFunc(f.waiting, func(n string) bool { return slices.Contains(req.path, n) })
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

// removeFollower undoes addFollower, and stops counting the follower in the metrics.
func (r *Relay) removeFollower(f *followedStream, node string) {
	r.mu.Lock()
	i := slices.Index(f.followers, node)
	f.followers = slices.Delete(f.followers, i, i+1)
	f.lastUsed = time.Now()
	r.mu.Unlock()
	r.metrics.followers.Dec()
}

// hops returns the nodes that a stream passes through on its way to a follower, starting with this
// one. The caller must hold r.mu.
func (r *Relay) hops(f *followedStream) []string { return append([]string{r.Self}, f.hops...) }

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
		if writePart(w, n, p) != nil {
			return true
		}
		r.metrics.sent.Add(float64(p.Size))
	}
	return true
}

// writePart writes a frame with the part's number and chunk count, followed by its chunks.
func writePart(w *writer, number uint32, p *media.Part) error {
	appendHeader := func(b []byte) []byte {
		b = binary.AppendUvarint(b, uint64(number))
		return binary.AppendUvarint(b, uint64(len(p.Chunks)))
	}
	if err := w.frame(partFrame, appendHeader, nil); err != nil {
		return err
	}
	for _, c := range p.Chunks {
		if err := w.chunk(c); err != nil {
			return err
		}
	}
	return nil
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
