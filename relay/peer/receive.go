package peer

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/carrier"
)

// This file is the receiving side of the relay protocol. The follower is this node, and the source
// is the trusted node from which it gets a stream. A parent is an untrusted relay that may supply
// the chunks instead, while the source sends only their digests (hashes). The hop list, or route,
// names the nodes that the stream passes through, and is used to detect loops.

const (
	// openTimeout limits connecting to a source. The same limit then applies to sending the
	// request.
	openTimeout = time.Second
	// readTimeout is the read timeout, a little over three heartbeats. Any byte received resets it.
	readTimeout = 900 * time.Millisecond
	// maxReadTimeouts is how many timeouts in a row end a connection for which upstreamConn.patient
	// returns true. A lossy link can stall for that long, and reconnecting would send the media in
	// flight a second time.
	maxReadTimeouts = 4
	// pauseGrace is an extra wait after a parent's deadline has passed. The delay may have been a
	// stall on this machine, in which case the data is already waiting in the socket.
	pauseGrace = 50 * time.Millisecond
	// ackInterval is the interval between acknowledgements.
	ackInterval = 50 * time.Millisecond
	// parentAckInterval replaces ackInterval on a connection to a parent. It is longer because each
	// packet from each child costs the parent CPU time.
	parentAckInterval = 150 * time.Millisecond
)

// upstreamConn is a follower's connection to a source or a parent.
type upstreamConn struct {
	net.Conn
	r             *bufio.Reader
	w             *writer
	receivedBytes uint64 // total frame bytes received
	ackedAt       time.Time
	timeout       time.Duration   // set for a connection to a parent; replaces readTimeout
	resolver      *digestResolver // if set, the resolver reads and acknowledges the frames
	patient       func() bool     // reports whether to keep waiting after readTimeout; may be nil
}

// next returns the next frame. If the connection has a resolver, digests are replaced with chunks.
func (c *upstreamConn) next() (kind byte, body []byte, err error) {
	if c.resolver != nil {
		return c.resolver.next()
	}
	return c.read()
}

// read reads one frame directly from the connection.
func (c *upstreamConn) read() (kind byte, body []byte, err error) {
	kind, body, err = readFrame(c.r)
	c.receivedBytes += uint64(frameHeaderSize + len(body))
	return kind, body, err
}

// Read reads from the connection, and fails if nothing arrives in time.
func (c *upstreamConn) Read(p []byte) (int, error) {
	if c.isParent() {
		return c.readFromParent(p)
	}
	return c.readFromSource(p)
}

// isParent reports whether the connection leads to a parent instead of a source.
func (c *upstreamConn) isParent() bool { return c.timeout != 0 }

// readFromSource retries after a timeout for as long as c.patient allows, up to maxReadTimeouts.
func (c *upstreamConn) readFromSource(p []byte) (int, error) {
	for timeouts := 1; ; timeouts++ {
		n, err := c.readWithin(readTimeout, p)
		if n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) || timeouts == maxReadTimeouts {
			return n, err
		}
		if c.patient == nil || !c.patient() || c.superseded() {
			return n, err
		}
	}
}

// readFromParent makes one more short read after a timeout; see pauseGrace.
func (c *upstreamConn) readFromParent(p []byte) (int, error) {
	if n, err := c.readWithin(c.timeout, p); n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
		return n, err
	}
	return c.readWithin(pauseGrace, p)
}

func (c *upstreamConn) readWithin(timeout time.Duration, p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

// dial connects to a node and sends a request frame.
func (r *Relay) dial(ctx context.Context, node string, kind byte, request func([]byte) []byte) (*upstreamConn, error) {
	openCtx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	c, err := r.Network.Open(openCtx, node, Service)
	if err != nil {
		return nil, fmt.Errorf("connect to node %s: %w", node, err)
	}
	conn := &upstreamConn{Conn: c, w: newWriter(c)}
	conn.r = bufio.NewReaderSize(conn, 32<<10)
	_ = c.SetWriteDeadline(time.Now().Add(openTimeout))
	_ = conn.w.frame(kind, request, nil) // Flush reports any error
	if err := conn.w.Flush(); err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("send request to node %s: %w", node, err)
	}
	return conn, nil
}

// awaitRoute waits for the source's hop list. The source sends the list once it has accepted the
// request. That can take a while, because the source may have to get the stream from another node.
func (c *upstreamConn) awaitRoute(self string) ([]string, error) {
	for {
		kind, body, err := c.next()
		switch {
		case err != nil:
			return nil, fmt.Errorf("read response: %w", err)
		case kind == heartbeatFrame:
			continue
		case kind != routeFrame:
			return nil, errNotFound
		}
		return readLoopFreeRoute(body, self)
	}
}

// readLoopFreeRoute decodes a hop list, and returns errLoop if it includes this node.
func readLoopFreeRoute(body []byte, self string) ([]string, error) {
	hops, err := readRoute(body)
	if err == nil && slices.Contains(hops, self) {
		err = errLoop
	}
	return hops, err
}

// canSupply reports whether a node can supply the stream.
func (f *followedStream) canSupply(ctx context.Context, node string) bool {
	req := streamRequest{live: f.id, path: []string{f.relay.Self}}
	conn, err := f.relay.dial(ctx, node, liveFrame, req.append)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	_, err = conn.awaitRoute(f.relay.Self)
	return err == nil
}

// relayFrom relays the stream from source until the connection ends, the stream goes idle or a
// better source appears. It reports whether anything was received.
func (f *followedStream) relayFrom(source string) (received bool, err error) {
	path, err := f.waitingNodes(source)
	if err != nil {
		return false, err
	}
	f.setUpstream(source, nil)
	ctx, cancel := context.WithCancelCause(f.relay.stopping)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel(nil)
	req := streamRequest{live: f.id, path: path}
	if s, ok := f.relay.Hub.Stream(f.id); ok {
		if position, ok := s.Cursor(); ok {
			req.from = &position
		}
	}
	conn, err := f.relay.dial(ctx, source, liveFrame, req.append)
	if err != nil {
		return false, err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	// Wait out a stalled connection only if no other node could supply the stream.
	conn.patient = func() bool {
		nodes, _ := f.relay.sources(f.id)
		return slices.Equal(nodes, []string{source})
	}
	wg.Go(func() { f.watchSource(ctx, cancel, source) })
	hops, err := conn.awaitRoute(f.relay.Self)
	if err == nil {
		// Apply the source's changes to the cluster's state before using its media (see Barrier).
		err = f.relay.catchUp(ctx, source)
	}
	if err == nil {
		f.setUpstream(source, hops)
		wg.Go(func() { f.backfill(ctx) })                       // fetches older media if this node is the stream's standby
		parentRequest := &streamRequest{live: f.id, path: path} // no position: start at the live edge
		stopParents := f.useParents(ctx, conn, media.Main, liveFrame, parentRequest.append)
		defer stopParents()
		alternates := &alternateFollower{followed: f, source: source, ctx: ctx, tasks: &wg}
		received, err = f.receiveFrames(conn, source, req.from, alternates)
	}
	// If watchSource has closed the connection, report its reason instead of the resulting read error.
	if cause := context.Cause(ctx); cause != nil && !errors.Is(cause, context.Canceled) {
		err = cause
	}
	return received, err
}

// receiveFrames reads the source's frames and applies them to the stream.
func (f *followedStream) receiveFrames(
	conn *upstreamConn,
	source string,
	from *cursor,
	alternates *alternateFollower,
) (received bool, err error) {
	feed := feeder{followedStream: f}
	if from != nil {
		feed.epoch, feed.hasEpoch = from.Epoch, true
	}
	for {
		kind, body, err := conn.next()
		if err != nil {
			return received, fmt.Errorf("read from node %s: %w", source, err)
		}
		switch kind {
		case heartbeatFrame:
			if err := feed.applyHeartbeat(body); err != nil {
				return received, err
			}
			alternates.start(readAlternates(body))
		case routeFrame:
			hops, err := readLoopFreeRoute(body, f.relay.Self)
			if err != nil {
				return received, err
			}
			f.setUpstream(source, hops)
		default:
			if err := feed.applyFrame(f.ensureStream(), kind, body); err != nil {
				return received, err
			}
			received = true
			f.signalReady()
			if kind == snapshotFrame {
				f.relay.resumeViewers(f.stream)
			}
		}
		if err := conn.acknowledge(); err != nil {
			return received, fmt.Errorf("write to node %s: %w", source, err)
		}
		if received && conn.superseded() {
			return received, errSuperseded
		}
	}
}

// superseded reports whether the network now has a better kind of connection to the same node. A
// follower then reconnects, and resumes at the first chunk that it lacks.
func (c *upstreamConn) superseded() bool {
	s, ok := c.Conn.(carrier.Supersedable)
	return ok && s.Superseded()
}

// acknowledge tells the source how many bytes have arrived, if an acknowledgement is due.
func (c *upstreamConn) acknowledge() error {
	if c.resolver != nil {
		return nil // the resolver sends the acknowledgements
	}
	return c.sendAck()
}

// sendAck sends an acknowledgement if the interval has passed. While received frames are still
// buffered, it waits up to ackInterval longer, so that one acknowledgement covers those frames too.
func (c *upstreamConn) sendAck() error {
	now, interval := time.Now(), ackInterval
	if c.isParent() {
		interval = parentAckInterval
	}
	if c.r.Buffered() > 0 {
		interval += ackInterval
	}
	if now.Sub(c.ackedAt) < interval {
		return nil
	}
	c.ackedAt = now
	_ = c.SetWriteDeadline(now.Add(readTimeout))
	_ = c.w.frame(ackFrame, func(b []byte) []byte { return binary.AppendUvarint(b, c.receivedBytes) }, nil)
	return c.w.Flush()
}

// feeder applies frames to a followed stream.
type feeder struct {
	*followedStream
	epoch      media.Epoch    // epoch of the incoming chunks
	hasEpoch   bool           // epoch is set, by an init, a snapshot or the resume position
	groups     []byte         // encoded groups of the next snapshot
	unrecorded unrecordedList // segments that may be played live but must not be recorded
}

// applyHeartbeat keeps what the body of a heartbeat says about the following frames.
func (f *feeder) applyHeartbeat(body []byte) error {
	// The heartbeat just before a snapshot holds that snapshot's segment groups. Keep every
	// heartbeat's body, because only decodeSnapshot reads it, and by then it is the right one.
	f.groups = body
	return f.unrecorded.update(body)
}

func (f *feeder) decodeSnapshot(body []byte) (*live.Snapshot, error) {
	snap, err := readSnapshot(f.id, body)
	if err == nil {
		err = readGroups(snap, f.groups)
	}
	if err != nil {
		return nil, err
	}
	f.unrecorded.markSnapshot(snap)
	f.epoch, f.hasEpoch = snap.Epoch, true
	return snap, nil
}

func (f *feeder) applyFrame(s *live.Stream, kind byte, body []byte) error {
	switch kind {
	case snapshotFrame:
		snap, err := f.decodeSnapshot(body)
		if err != nil {
			return err
		}
		return s.Seed(snap)
	case initFrame:
		init, err := readInit(f.id, body)
		if err != nil {
			return err
		}
		f.epoch, f.hasEpoch = init.Epoch, true
		if position, ok := s.Cursor(); ok && position.Epoch == init.Epoch && init.Index <= position.Init {
			return nil // duplicate from a source that is behind
		}
		return s.Begin(init)
	case chunkFrame:
		return f.applyChunk(s, body)
	case interruptFrame, endFrame:
		e, err := readEpoch(body)
		if err != nil {
			return err
		}
		// Ignore the end of an older epoch, sent by a source that is behind.
		if position, ok := s.Cursor(); ok && e.Compare(position.Epoch) < 0 {
			return nil
		}
		if kind == endFrame {
			s.End(e)
		} else {
			s.Interrupt(e)
		}
		return nil
	}
	return fmt.Errorf("%w: unexpected frame %q", errFrame, kind)
}

func (f *feeder) applyChunk(s *live.Stream, body []byte) error {
	position, hasPosition := s.Cursor()
	if !f.hasEpoch {
		return fmt.Errorf("%w: chunk received before init segment", errFrame)
	}
	c, err := readChunk(f.id, f.epoch, body)
	if err != nil {
		return err
	}
	f.relay.metrics.received.Add(float64(len(c.Data)))
	if hasPosition && position.Epoch == c.Epoch && c.Seq < position.Chunk {
		return nil // duplicate from a source that is behind
	}
	f.unrecorded.markChunk(c)
	return s.Append(c)
}
