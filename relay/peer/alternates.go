package peer

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/network/uplink"
)

// This file relays alternates, which are the lower-quality renditions of a stream. Each alternate
// has its own connection, so that it cannot delay the main rendition. The source lists its
// alternates in the body of heartbeat frames. Older nodes ignore that body.

// alternatesMark starts the body of a heartbeat frame that lists alternates (the lower qualities).
// A heartbeat body can also hold segment groups (see groups.go). The mark is not a valid varint, so
// it cannot be mistaken for the start of those groups.
var alternatesMark = bytes.Repeat([]byte{0xff}, 11)

// resumableMark follows the list if the source accepts a position in an alternateRequest. Older
// sources reject such a request.
const resumableMark = 1

// alternateRequest is a request for an alternate.
type alternateRequest struct {
	live      media.LiveID
	rendition media.RenditionID
	from      *cursor // the requester's position; nil if it has none
}

func (r alternateRequest) append(b []byte) []byte {
	b = appendText(appendText(b, string(r.live)), string(r.rendition))
	if r.from == nil {
		return b
	}
	return appendCursor(b, r.from)
}

func readAlternateRequest(b []byte) (alternateRequest, error) {
	r := &reader{b: b}
	req := alternateRequest{live: r.live(), rendition: r.rendition()}
	if len(r.b) > 0 {
		req.from = r.cursor()
	}
	return req, r.end("rendition request")
}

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
	appendNames := func(b []byte) []byte { return appendTexts(append(b, alternatesMark...), names) }
	return snd.w.frame(heartbeatFrame, appendNames, []byte{resumableMark})
}

// readAlternates returns the alternates that a heartbeat frame lists, if any, and whether the
// source can resume them.
func readAlternates(body []byte) (ids []media.RenditionID, resumable bool) {
	list, ok := bytes.CutPrefix(body, alternatesMark)
	if !ok {
		return nil, false
	}
	r := &reader{b: list}
	for _, name := range r.texts(maxRenditions) {
		if id := media.RenditionID(name); m3u8.IsRendition(name) && isAlternate(id) {
			ids = append(ids, id)
		}
	}
	return ids, r.byte() == resumableMark
}

// serveAlternate sends an alternate until it is dropped. It returns false if the rendition is
// inactive when the request arrives or when sending stops.
func (r *Relay) serveAlternate(node string, c net.Conn, br *bufio.Reader, w *writer, body []byte, g *guest) bool {
	req, err := readAlternateRequest(body)
	id, rendition := req.live, req.rendition
	mainStream, ok := r.Hub.Stream(id)
	if g.check(err) != nil { // check also reports a guest's malformed request
		return false
	}
	if !ok || !g.mayWatch(mainStream) {
		return false
	}
	alternate := mainStream.Alternate(rendition)
	if alternate == nil {
		return false
	}
	snapshot, reader := alternate.Subscribe(g.resumeFrom(id, req.from))
	defer reader.Close()
	flow := r.Uplink.Open(uplink.FlowOptions{Node: node, Stream: id, Rendition: rendition})
	defer flow.Close()
	snd := &sender{
		relay:        r,
		guest:        g,
		conn:         c,
		w:            w,
		stream:       alternate,
		reader:       reader,
		flow:         flow,
		disconnected: make(chan struct{}),
	}
	r.tasks.Go(func() { snd.readAcks(br) }) // ends when Serve closes the connection
	if snapshot == nil || snd.send(&live.Event{Seed: snapshot}) == nil {
		snd.pump()
	}
	return mainStream.Alternate(rendition) != nil // after false, the caller sends notFoundFrame
}

// alternateFollower receives a stream's alternates from one source node.
type alternateFollower struct {
	followed *followedStream
	source   string
	ctx      context.Context
	tasks    *sync.WaitGroup
	active   sync.Map // set of the media.RenditionIDs being followed
	diverged sync.Map // set of those whose copy here no longer matches the source's, and needs a snapshot
}

// start follows the alternates that are not being followed yet. After a failure, the source's next
// heartbeat starts another attempt.
func (a *alternateFollower) start(ids []media.RenditionID, resumable bool) {
	for _, id := range ids {
		if _, running := a.active.LoadOrStore(id, true); running {
			continue
		}
		mainStream := a.followed.ensureStream()
		mainStream.ExpectAlternate(id)
		// Resume this node's existing copy of the alternate, unless the source cannot resume or the
		// last attempt diverged from it. This must happen here and not in the goroutine: once the
		// main rendition has caught up, an alternate that nobody has resumed is dropped as late.
		var resumed *live.Stream
		if _, diverged := a.diverged.LoadAndDelete(id); resumable && !diverged {
			resumed = mainStream.ResumeAlternate(id)
		}
		a.tasks.Go(func() {
			defer a.active.Delete(id)
			err := a.receive(mainStream, resumed, id)
			if errors.Is(err, live.ErrOutOfOrder) || errors.Is(err, live.ErrStaleEpoch) {
				a.diverged.Store(id, true)
			}
			a.followed.relay.Log.Debug("stopped relaying rendition", "live", a.followed.id, "rendition", id, "error", err)
		})
	}
}

// receive relays one alternate of the given stream until the connection fails or the alternate is
// dropped. It always returns the reason as an error. If alternate is not nil, receive continues it.
func (a *alternateFollower) receive(mainStream, alternate *live.Stream, id media.RenditionID) error {
	defer func() {
		if alternate != nil {
			alternate.Release()
		}
	}()
	req := alternateRequest{live: mainStream.ID(), rendition: id}
	feed := feeder{followedStream: a.followed}
	// fromLiveEdge encodes the request for a parent, which is a relay that supplies chunks in place
	// of the source. The method value copies req now, so it lacks the position that is set below.
	fromLiveEdge := req.append
	if alternate != nil {
		if position, ok := alternate.Cursor(); ok {
			req.from = &position
			feed.epoch, feed.hasEpoch = position.Epoch, true
		}
	}
	conn, err := a.followed.relay.dial(a.ctx, a.source, alternateFrame, req.append)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(a.ctx, func() { _ = conn.Close() })()
	// Keep waiting after a read timeout, because the main rendition's connection detects a lost source.
	conn.patient = func() bool { return true }
	stopParents := a.followed.useParents(a.ctx, conn, id, alternateFrame, fromLiveEdge)
	defer stopParents()
	started := false // a frame other than a heartbeat has arrived
	for {
		kind, body, err := conn.next()
		if err != nil {
			return err
		}
		switch {
		case kind == heartbeatFrame:
			if alternate != nil && mainStream.Alternate(id) != alternate {
				return live.ErrAlternateInactive
			}
			err = feed.applyHeartbeat(body)
		case kind == notFoundFrame:
			mainStream.DropAlternate(id, feed.epoch)
			return errNotFound
		case kind == snapshotFrame && !started:
			// The source starts with a snapshot instead of resuming, so replace the old alternate.
			if alternate != nil {
				alternate.Release()
			}
			var snap *live.Snapshot
			if snap, err = feed.decodeSnapshot(body); err == nil {
				alternate, err = mainStream.RelayAlternate(id, snap)
			}
		case alternate != nil:
			err = feed.applyFrame(alternate, kind, body)
		default:
			err = fmt.Errorf("%w: unexpected frame %q", errFrame, kind)
		}
		if err != nil {
			return err
		}
		started = started || kind != heartbeatFrame
		if err := conn.acknowledge(); err != nil {
			return err
		}
	}
}
