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
func (snd *sender) sendHeartbeat() error {
	ids := snd.stream.Alternates()
	if len(ids) == 0 {
		return snd.w.frame(heartbeatFrame, nil, nil)
	}
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = string(id)
	}
	return snd.w.frame(heartbeatFrame, func(b []byte) []byte { return appendTexts(append(b, alternatesMark...), names) }, nil)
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
	mainStream, ok := r.Hub.Stream(id)
	if g.check(rd.end("rendition request")) != nil || !ok || !g.mayWatch(mainStream) {
		return false
	}
	alternate := mainStream.Alternate(rendition)
	if alternate == nil {
		return false
	}
	snapshot, reader := alternate.Subscribe(nil)
	defer reader.Close()
	snd := &sender{relay: r, guest: g, conn: c, w: w, stream: alternate, reader: reader, flow: newFlowControl(), disconnected: make(chan struct{})}
	r.tasks.Go(func() { snd.readAcks(br) }) // ends when Serve closes the connection
	if snd.send(&live.Event{Seed: snapshot}) == nil {
		snd.pump()
	}
	return mainStream.Alternate(rendition) != nil
}

// alternateFollower receives a stream's alternates from one source node.
type alternateFollower struct {
	followed *followedStream
	source   string
	ctx      context.Context
	tasks    *sync.WaitGroup
	active   sync.Map // set of the media.RenditionIDs being followed
}

// start follows the alternates that are not being followed yet. After a failure, the source's next
// heartbeat starts another attempt.
func (a *alternateFollower) start(ids []media.RenditionID) {
	for _, id := range ids {
		if _, running := a.active.LoadOrStore(id, true); running {
			continue
		}
		mainStream := a.followed.ensureStream()
		mainStream.ExpectAlternate(id)
		a.tasks.Go(func() {
			defer a.active.Delete(id)
			err := a.receive(mainStream, id)
			a.followed.relay.Log.Debug("stopped relaying rendition", "live", a.followed.id, "rendition", id, "error", err)
		})
	}
}

// receive relays one alternate of the given stream until the connection fails or the alternate is
// dropped. It always returns the reason as an error.
func (a *alternateFollower) receive(mainStream *live.Stream, id media.RenditionID) error {
	request := func(b []byte) []byte { return appendText(appendText(b, string(mainStream.ID())), string(id)) }
	conn, err := a.followed.relay.dial(a.ctx, a.source, alternateFrame, request)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(a.ctx, func() { _ = conn.Close() })()
	defer a.followed.useParents(a.ctx, conn, id, alternateFrame, request)()
	feed := feeder{followedStream: a.followed}
	var alternate *live.Stream
	defer func() {
		if alternate != nil {
			alternate.Release()
		}
	}()
	for {
		kind, body, err := conn.next()
		switch {
		case err != nil:
		case kind == heartbeatFrame:
			if alternate != nil && mainStream.Alternate(id) != alternate {
				return live.ErrAlternateInactive
			}
			feed.groups = body
		case kind == notFoundFrame:
			mainStream.DropAlternate(id, feed.epoch)
			return errNotFound
		case alternate != nil:
			err = feed.applyFrame(alternate, kind, body)
		case kind == snapshotFrame:
			var snap *live.Snapshot
			if snap, err = feed.decodeSnapshot(body); err == nil {
				alternate, err = mainStream.RelayAlternate(id, snap)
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
