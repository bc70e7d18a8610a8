package peer

import (
	"bufio"
	"errors"
	"net"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/relay"
)

// maxGuestFrame limits a guest's frames, which are only requests and acknowledgements.
const maxGuestFrame = 4 << 10

var errWithheld = errors.New("stream is not public")

// ServeGuest is like Serve for a follower that is not trusted, such as a volunteer's relay. The
// guest gets only the media that the gate admits without a token. If the guest violates the
// protocol, the reject function is called with the reason, possibly from another goroutine.
func (r *Relay) ServeGuest(id string, c net.Conn, gate relay.Gate, reject func(error)) {
	r.serveConn(id, c, &guest{gate, reject})
}

// guest restricts a follower. A nil *guest stands for a cluster member, which may receive all
// media.
type guest struct {
	gate   relay.Gate
	reject func(error)
}

// readFrame reads a follower's frame. A guest's frames are limited to maxGuestFrame bytes.
func (g *guest) readFrame(r *bufio.Reader) (kind byte, body []byte, err error) {
	if g == nil {
		return readFrame(r)
	}
	kind, body, err = readFrameUpTo(r, maxGuestFrame)
	return kind, body, g.check(err)
}

// check rejects the guest if err is a protocol error, and returns err.
func (g *guest) check(err error) error {
	if g != nil && errors.Is(err, errFrame) {
		g.reject(err)
	}
	return err
}

// mayFollow reports whether the follower may request a stream. A guest may request only public
// streams.
func (g *guest) mayFollow(id media.LiveID) bool {
	return g == nil || g.gate.Admit(id, "") == relay.Open
}

// mayWatch is like mayFollow, but also requires that the gate admits some of the stream's current
// media. A public stream may still hold media from an earlier, private broadcast.
func (g *guest) mayWatch(s *live.Stream) bool {
	return g == nil || g.mayFollow(s.ID()) && relay.AdmittedWindow(g.gate, s, media.Main) != nil
}

// mayFetch reports whether the follower may fetch the requested parts.
func (g *guest) mayFetch(s *live.Stream, req *partsRequest) bool {
	if g == nil {
		return true
	}
	w := relay.AdmittedWindow(g.gate, s, req.rendition)
	return w != nil && w.Segment(req.segment) != nil && g.mayHaveEpoch(req.live, req.epoch, w.Ended)
}

// mayHaveEpoch reports whether the guest may receive media from the given epoch (encoder connection)
// of a stream. ended is whether the broadcast has ended. g must not be nil.
func (g *guest) mayHaveEpoch(id media.LiveID, epoch media.Epoch, ended bool) bool {
	epochGate, checksEpochs := g.gate.(relay.WindowGate)
	return g.mayFollow(id) && (!checksEpochs || epochGate.AdmitEpoch(id, epoch, ended))
}

// mayReceive reports whether an event may be sent to the guest. It is checked for every event, so
// nothing is sent after a stream stops being public.
func (g *guest) mayReceive(id media.LiveID, e *live.Event) bool {
	if g == nil {
		return true
	}
	epoch, ended := e.Epoch, false
	switch {
	case e.Chunk != nil:
		if firstAllowed, _ := relay.FirstSegment(g.gate, id); e.Chunk.Segment < firstAllowed {
			return false
		}
		epoch = e.Chunk.Epoch
	case e.Init != nil:
		epoch = e.Init.Epoch
	case e.Seed != nil: // a snapshot of the whole stream
		epoch, ended = e.Seed.Epoch, e.Seed.Ended
	}
	return g.mayHaveEpoch(id, epoch, ended)
}

// restrict resets the fields of a guest's request that the guest could abuse.
func (g *guest) restrict(id string, req *streamRequest) {
	if g == nil {
		return
	}
	// This node refuses to get the stream from any node in the path, so a guest could cut it off from
	// its sources by listing them. The path may therefore name only the guest itself.
	req.path = []string{id}
	req.from = g.resumeFrom(req.live, req.from)
}

// resumeFrom returns the position from which a follower may resume. For a guest, it returns nil if
// the gate hides the stream's earlier segments, because the requested position might lie in them.
func (g *guest) resumeFrom(id media.LiveID, from *cursor) *cursor {
	if g != nil {
		if firstAllowed, _ := relay.FirstSegment(g.gate, id); firstAllowed > 0 {
			return nil
		}
	}
	return from
}
