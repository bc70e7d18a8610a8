package peer

import (
	"context"
	"errors"
	"fmt"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

// This file is the receiving side of a safety delay, which lets viewers keep watching while the
// ingest node's uplink is down. The ingest node (the origin) keeps a backlog: a log of entries,
// each of which holds media or the broadcast's condition (such as its title and privacy). This node
// reads the backlog into a playout, which plays each entry once the delay has passed. The reserve
// is the duration of the media that has arrived but has not been played yet.

// Playout describes a stream that this node delays. It returns false for any other stream.
func (r *Relay) Playout(id media.LiveID) (live.Playout, bool) {
	if p := r.playout(id); p != nil {
		return p.status(), true
	}
	return live.Playout{}, false
}

// Received returns the index of a delayed stream, including the media that is not due yet. Its
// position is where another encoder must continue.
func (r *Relay) Received(id media.LiveID) (*live.Stream, bool) {
	if p := r.playout(id); p != nil && p.received.Info().Init != nil {
		return p.received, true
	}
	return nil, false
}

func (r *Relay) playout(id media.LiveID) *playout {
	r.mu.Lock()
	defer r.mu.Unlock()
	if f := r.follows[id]; f != nil {
		return f.playout
	}
	return nil
}

// delayOrigin is like Delays.Origin, but returns "" for a stream without a delay.
func (f *followedStream) delayOrigin(source string) (node string, known bool) {
	if f.relay.Delays == nil || f.relay.Delays.Setting(f.id) == 0 {
		return "", true
	}
	return f.relay.Delays.Origin(f.id, source)
}

// needsDelay reports whether an undelayed connection to source must give way to a delayed one.
func (f *followedStream) needsDelay(source string) bool {
	origin, _ := f.delayOrigin(source)
	return origin != ""
}

// relayWithDelay is like relayFrom, but applies the stream's safety delay if it has one here.
func (f *followedStream) relayWithDelay(source string) (received bool, err error) {
	origin, known := f.delayOrigin(source)
	configured := origin != "" || !known
	if origin == "" && f.playout != nil {
		origin = f.playout.origin // a broadcast keeps the delay with which it began
	}
	err = errNotFound // the result if there is no ingest node to ask for a backlog
	if origin != "" {
		received, err = f.relayBacklog(origin, source)
	}
	// Keep the delay if the stream is or may be configured for one, if a backlog has just been
	// received, or if the playout can continue. The playout continues while it has a reserve, or
	// while the source is still its ingest node and has not denied having a backlog. Otherwise
	// relay without a delay.
	unreachable := origin == source && !errors.Is(err, errNotFound)
	keepsPlaying := f.playout != nil && (f.playout.status().Reserve > 0 || unreachable)
	if configured || received || keepsPlaying {
		return received, err
	}
	f.setPlayout(nil)
	return f.relayFrom(source)
}

// setPlayout stops the stream's playout, if it has one, and starts p, unless it is nil.
func (f *followedStream) setPlayout(p *playout) {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	if f.playout != nil {
		f.playout.stop()
	}
	f.playout = p
	if p != nil {
		var ctx context.Context
		ctx, p.stop = context.WithCancel(f.relay.stopping)
		f.relay.tasks.Go(func() { p.run(ctx, func(e *live.BacklogEntry) { f.play(p, e) }) })
	}
}

// play applies an entry that is due to the stream that this node's viewers watch. It skips media
// that was broadcast for a smaller audience than the stream has now (see Delays.Withholds).
func (f *followedStream) play(p *playout, e *live.BacklogEntry) {
	r := f.relay
	// The broadcast's privacy is recorded only at intervals, so check the records on both sides of e.
	before, after := p.surroundingNotes()
	isMedia := e.Condition == nil
	if isMedia && (r.Delays.Withholds(f.id, before) || r.Delays.Withholds(f.id, after)) {
		return
	}
	r.mu.Lock()
	// Do not create the stream in the hub if f has been removed or the playout has been replaced.
	if r.follows[f.id] != f || f.playout != p {
		r.mu.Unlock()
		return
	}
	s := r.Hub.Open(f.id, media.Position{})
	r.mu.Unlock()
	// Errors for single chunks are not logged.
	if err := s.Replay(e); err != nil && e.Chunk == nil {
		r.Log.Debug("skipped part of a delayed stream", "live", f.id, "rendition", e.Rendition, "error", err)
	}
	if s.Window(media.Main) != nil {
		f.readyOnce.Do(func() { close(f.ready) })
	}
}

// relayBacklog reads the ingest node's backlog until the connection ends.
func (f *followedStream) relayBacklog(origin, source string) (received bool, err error) {
	ctx, cancel := context.WithCancel(f.relay.stopping)
	defer cancel()
	h := backlogHeader{live: f.id}
	if f.playout != nil {
		h = f.playout.position
	}
	conn, err := f.relay.dial(ctx, origin, backlogFrame, h.append)
	if err != nil {
		return false, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	conn.patient = func() bool { return true } // keep waiting after a read timeout
	kind, body, err := conn.read()
	if err != nil {
		return false, fmt.Errorf("read response: %w", err)
	}
	if kind != backlogFrame {
		return false, errNotFound
	}
	if h, err = readBacklogHeader(body); err != nil {
		return false, err
	}
	if err := f.relay.catchUp(ctx, origin); err != nil {
		return false, err
	}
	p := f.playout
	if p == nil {
		p = newPlayout(f.id, h.delay)
		f.setPlayout(p)
	}
	p.resume(origin, h)
	f.setUpstream(origin, []string{origin})
	f.ensureStream() // sets f.stream, so that removing f also drops the stream from the hub
	f.relay.tasks.Go(func() { f.cancelWhenUnwanted(ctx, cancel, source) })
	return true, f.receiveEntries(ctx, conn, p)
}

// cancelWhenUnwanted ends a backlog's connection if nobody needs the stream, or if it now has to
// come from other nodes than source.
func (f *followedStream) cancelWhenUnwanted(ctx context.Context, cancel context.CancelFunc, source string) {
	for range retry.Every(ctx, sourceCheckInterval) {
		_, hasSource := f.relay.Source(f.id)
		if f.isIdle() || (hasSource && !f.isCandidate(source)) {
			cancel()
		}
	}
}

// receiveEntries adds the backlog's entries to the playout until the connection fails or a better
// connection to the node is available. It stops reading while the playout is full.
func (f *followedStream) receiveEntries(ctx context.Context, conn *upstreamConn, p *playout) error {
	maxBytes := f.relay.Delays.MaxBytes()
	var unrecorded unrecordedList
	for !conn.superseded() {
		if err := p.awaitRoom(ctx, maxBytes); err != nil {
			return err
		}
		if err := conn.acknowledge(); err != nil {
			return fmt.Errorf("write to node %s: %w", p.origin, err)
		}
		kind, body, err := conn.read()
		if err != nil {
			return fmt.Errorf("read from node %s: %w", p.origin, err)
		}
		if kind == heartbeatFrame {
			// A heartbeat can list segments that must not be recorded. markChunk below marks their
			// chunks.
			if err := unrecorded.update(body); err != nil {
				return err
			}
		}
		if kind != entryFrame {
			continue
		}
		e, age, err := readEntry(f.id, body)
		switch {
		case err != nil:
			return err
		case e.Chunk != nil:
			unrecorded.markChunk(e.Chunk)
			f.relay.metrics.received.Add(float64(len(e.Chunk.Data)))
		case e.Checkpoint != nil:
			maxBytes = f.relay.Delays.MaxBytes() // the limit can change, so read it again now and then
		}
		p.add(e, age, len(body))
	}
	return errSuperseded
}
