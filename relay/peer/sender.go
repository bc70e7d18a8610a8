package peer

import (
	"bufio"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/carrier"
	"shoal/internal/network/uplink"
)

// A follower is a node or volunteer's relay that receives a stream from this node. A follower that
// gets its chunks from another relay, its parent, is sent only their digests (hashes). The
// scheduler (uplink.Flow) decides how much may be sent over this node's uplink. The hop list names
// the nodes that the stream has passed through.

// sender sends a stream to one follower.
type sender struct {
	relay        *Relay
	followed     *followedStream // nil when sending an alternate (a lower quality)
	node         string          // the follower
	guest        *guest          // restricts a volunteer's relay; nil for a cluster member
	conn         net.Conn
	w            *writer
	stream       *live.Stream
	reader       *live.Reader
	flow         *uplink.Flow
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
		if err != nil {
			return
		}
		// A request for digests that changes nothing is treated as an unexpected frame below.
		if kind == digestsFrame && snd.requestDigests(body) {
			continue
		}
		if kind != ackFrame {
			_ = snd.guest.check(fmt.Errorf("%w: unexpected frame %q", errFrame, kind)) // rejects a guest
			return
		}
		rd := &reader{b: body}
		n := rd.number(math.MaxInt64)
		if snd.guest.check(rd.end("count")) != nil {
			return
		}
		// This connection is about to be replaced with a faster one, so the scheduler must not take its
		// lag for a slow uplink.
		if c, ok := snd.conn.(carrier.Switcher); ok && c.Switching() {
			snd.flow.Excuse()
		}
		snd.flow.Acknowledged(n)
	}
}

func (snd *sender) sendRoute(hops []string) error {
	snd.hops = hops
	return snd.w.frame(routeFrame, func(b []byte) []byte { return appendTexts(b, hops) }, nil)
}

// pump sends stream events and heartbeats until the follower disconnects, the stream is dropped or
// the relay closes.
func (snd *sender) pump() {
	tick := time.NewTimer(heartbeatInterval)
	defer tick.Stop()
	// heartbeatIsEarly is true while the next heartbeat has been moved forward. sentAtEarlyHeartbeat is
	// the number of bytes that had been sent when that last happened.
	heartbeatIsEarly, sentAtEarlyHeartbeat := false, uint64(0)
	for {
		blocked, err := snd.drain()
		if err != nil {
			return
		}
		// A follower acknowledges only when a frame arrives, so a blocked sender moves its next
		// heartbeat forward to get an acknowledgement sooner. It does so at most once per MinWindow bytes.
		if blocked && !heartbeatIsEarly && snd.w.sentBytes-sentAtEarlyHeartbeat > uplink.MinWindow {
			heartbeatIsEarly, sentAtEarlyHeartbeat = true, snd.w.sentBytes
			tick.Reset(ackInterval)
		}
		select {
		case <-snd.reader.Ready():
		case <-snd.flow.Ready():
		case <-snd.disconnected:
			return
		case <-snd.relay.stopping.Done():
			return
		case <-tick.C:
			tick.Reset(heartbeatInterval)
			heartbeatIsEarly = false
			if !snd.keepAlive() {
				return
			}
		}
	}
}

// drain sends queued events for as long as the scheduler allows, and reports whether the scheduler
// stopped it.
func (snd *sender) drain() (blocked bool, err error) {
	_ = snd.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	// Digests are small, so a connection that carries only digests bypasses the scheduler.
	digestsOnly := snd.digestsOnly.Load()
	for digestsOnly || snd.flow.CanSend() {
		e, ok, err := snd.reader.Next()
		if err != nil {
			return false, err
		}
		if !ok {
			if !digestsOnly {
				snd.w.pad(snd.flow)
			}
			return false, snd.flush()
		}
		if e.Chunk != nil && !digestsOnly {
			e.Chunk = snd.relay.admit(snd.flow, snd.flow.Rendition, &e)
		}
		_ = snd.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
		if err := snd.send(&e); err != nil {
			return false, err
		}
		if !digestsOnly {
			snd.flow.Sent(snd.w.sentBytes)
		}
	}
	return true, snd.flush()
}

// admit returns an event's chunk, without its data if the uplink has no room for it.
func (r *Relay) admit(flow *uplink.Flow, rendition media.RenditionID, e *live.Event) *media.Chunk {
	send, dropsGroup := flow.Admit(rendition, e.Chunk, e.IsVideo, e.At)
	if dropsGroup {
		r.metrics.skips.Inc()
	}
	if !send {
		return e.Chunk.WithoutData()
	}
	return e.Chunk
}

// pad writes the padding with which the scheduler probes the uplink. Followers of all releases ignore
// a heartbeat that is filled with zeros. Flush reports any error.
func (w *writer) pad(flow *uplink.Flow) {
	if n := flow.Padding(); n > 0 {
		_ = w.frame(heartbeatFrame, nil, make([]byte, n))
		flow.Sent(w.sentBytes)
	}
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
	// There is a loop if this node gets the stream from the follower, directly or through other
	// nodes.
	followerIsSource := snd.followed.source == snd.node && !snd.followed.isIngest
	loop := slices.Contains(hops, snd.node) || followerIsSource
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
// the event or runs a release that cannot parse its codecs.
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
	if e.Chunk != nil {
		snd.w.announceChunk(e.Chunk)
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
	case e.Seed != nil: // a snapshot of the whole stream
		return snd.w.snapshot(e.Seed)
	case e.Ended:
		return sendEpoch(endFrame, e.Epoch)
	}
	return sendEpoch(interruptFrame, e.Epoch)
}
