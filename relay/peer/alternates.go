package peer

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
)

// This file relays alternates, which are the lower-quality renditions of a stream. Each alternate
// has its own connection, so that it cannot delay the main rendition. The source lists its
// alternates in the body of heartbeat frames. Older nodes ignore that body.

// alternatesMark starts the body of a heartbeat frame that lists alternates (the lower qualities).
// A heartbeat body can also hold segment groups (see groups.go). The mark is not a valid varint, so
// it cannot be mistaken for the start of those groups.
var alternatesMark = bytes.Repeat([]byte{0xff}, 11)

// sendHeartbeat tells the follower that the source is alive, and which alternates it has.
func (v *sender) sendHeartbeat() error {
	ids := v.stream.Alternates()
	if len(ids) == 0 {
		return v.w.frame(heartbeatFrame, nil, nil)
	}
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = string(id)
	}
	return v.w.frame(heartbeatFrame, func(b []byte) []byte { return appendTexts(append(b, alternatesMark...), names) }, nil)
}

// readAlternates returns the alternates that a heartbeat frame lists, if any.
func readAlternates(body []byte) (ids []media.RenditionID) {
	list, ok := bytes.CutPrefix(body, alternatesMark)
	if !ok {
		return nil
	}
	for _, name := range (&reader{b: list}).texts(maxRenditions) {
		if id := media.RenditionID(name); m3u8.IsRendition(name) && isAlternate(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// serveAlternate sends an alternate until it is dropped. It returns false if the rendition is
// inactive when the request arrives or when sending stops.
func (r *Relay) serveAlternate(c net.Conn, br *bufio.Reader, w *writer, body []byte, g *guest) bool {
	rd := &reader{b: body}
	id, rendition := rd.live(), rd.rendition()
	parent, ok := r.Hub.Stream(id)
	if g.check(rd.end("rendition request")) != nil || !ok || !g.mayWatch(parent) {
		return false
	}
	s := parent.Alternate(rendition)
	if s == nil {
		return false
	}
	snapshot, reader := s.Subscribe(nil)
	defer reader.Close()
	v := &sender{relay: r, guest: g, conn: c, w: w, stream: s, reader: reader, flow: newFlowControl(), disconnected: make(chan struct{})}
	r.tasks.Go(func() { v.readAcks(br) }) // ends when Serve closes the connection
	if v.send(&live.Event{Seed: snapshot}) == nil {
		v.pump()
	}
	return parent.Alternate(rendition) != nil
}

// alternateFollower receives a stream's alternates from one source node.
type alternateFollower struct {
	follow *followedStream
	source string
	ctx    context.Context
	tasks  *sync.WaitGroup
	active sync.Map // set of the media.RenditionIDs being followed
}

// start follows the alternates that are not being followed yet. After a failure, the source's next
// heartbeat starts another attempt.
func (a *alternateFollower) start(ids []media.RenditionID) {
	for _, id := range ids {
		if _, running := a.active.LoadOrStore(id, true); running {
			continue
		}
		parent := a.follow.ensureStream()
		parent.ExpectAlternate(id)
		a.tasks.Go(func() {
			defer a.active.Delete(id)
			err := a.receive(parent, id)
			a.follow.relay.Log.Debug("stopped relaying rendition", "live", a.follow.id, "rendition", id, "error", err)
		})
	}
}

// receive relays one alternate of the given stream until the connection fails or the alternate is
// dropped. It always returns the reason as an error.
func (a *alternateFollower) receive(parent *live.Stream, id media.RenditionID) error {
	request := func(b []byte) []byte { return appendText(appendText(b, string(parent.ID())), string(id)) }
	conn, err := a.follow.relay.dial(a.ctx, a.source, alternateFrame, request)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(a.ctx, func() { _ = conn.Close() })()
	defer a.follow.useParents(a.ctx, conn, id, alternateFrame, request)()
	feed := feeder{followedStream: a.follow}
	var s *live.Stream
	defer func() {
		if s != nil {
			s.Release()
		}
	}()
	for {
		kind, body, err := conn.next()
		switch {
		case err != nil:
		case kind == heartbeatFrame:
			if s != nil && parent.Alternate(id) != s {
				return live.ErrDropped
			}
			feed.groups = body
		case kind == notFoundFrame:
			parent.DropAlternate(id, feed.epoch)
			return errNotFound
		case s != nil:
			err = feed.applyFrame(s, kind, body)
		case kind == snapshotFrame:
			var n *live.Snapshot
			if n, err = feed.decodeSnapshot(body); err == nil {
				s, err = parent.RelayAlternate(id, n)
			}
		default:
			err = fmt.Errorf("%w: unexpected frame %q", errFrame, kind)
		}
		if err == nil {
			err = conn.acknowledge()
		}
		if err != nil {
			return err
		}
	}
}
