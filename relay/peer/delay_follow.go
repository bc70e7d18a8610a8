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
// ingest node's uplink is down. The ingest node, to which the encoder sends, keeps a backlog: a log
// of entries. Most entries hold media. Condition entries, which are added at intervals, hold the
// broadcast's state, such as its privacy. This node reads the backlog into a playout, which plays
// each entry once the delay has passed.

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

// backlogSupplier returns the ingest node if this node must read the stream from that node's
// backlog, instead of relaying it from source without a delay. Otherwise it returns "". known is
// false while this node cannot tell which applies.
func (f *followedStream) backlogSupplier(source string) (node string, known bool) {
	if f.relay.Delays == nil || f.relay.Delays.Setting(f.id) == 0 {
		return "", true
	}
	return f.relay.Delays.Origin(f.id, source)
}

// needsDelay reports whether an undelayed connection to source must give way to a delayed one.
func (f *followedStream) needsDelay(source string) bool {
	ingestNode, _ := f.backlogSupplier(source)
	return ingestNode != ""
}

// relayWithDelay is like relayFrom, but applies the stream's safety delay if it has one here.
// source is the node that would supply the stream without a delay: either the ingest node or a node
// that relays it. A backlog always comes directly from the ingest node.
func (f *followedStream) relayWithDelay(source string) (received bool, err error) {
	ingestNode, known := f.backlogSupplier(source)
	mayNeedDelay := ingestNode != "" || !known
	if ingestNode == "" && f.playout != nil {
		ingestNode = f.playout.ingestNode // a broadcast keeps the delay with which it began
	}
	// From here on, errNotFound means that there is no backlog: either there is no node to ask for
	// one, or the ingest node has replied that it has none.
	err = errNotFound
	if ingestNode != "" {
		received, err = f.relayBacklog(ingestNode, source)
	}
	// After any other error, such as an outage, the ingest node may still have its backlog.
	sourceMayHaveBacklog := ingestNode == source && !errors.Is(err, errNotFound)
	// Reserve is the duration of the media that has arrived but has not been played yet.
	playoutCanContinue := f.playout != nil && (f.playout.status().Reserve > 0 || sourceMayHaveBacklog)
	if mayNeedDelay || received || playoutCanContinue {
		return received, err // keep the delay; followedStream.run tries again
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
	// The privacy may have changed at any time between two condition entries, so check both the one
	// before e and the one after it. A condition's Notes hold the privacy.
	notesBefore, notesAfter := p.surroundingNotes()
	isMedia := e.Condition == nil
	if isMedia && (r.Delays.Withholds(f.id, notesBefore) || r.Delays.Withholds(f.id, notesAfter)) {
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

// relayBacklog reads the ingest node's backlog until the connection ends. It reports whether the
// transfer began. source is needed only to notice when the stream's route changes.
func (f *followedStream) relayBacklog(ingestNode, source string) (received bool, err error) {
	ctx, cancel := context.WithCancel(f.relay.stopping)
	defer cancel()
	h := backlogHeader{live: f.id}
	if f.playout != nil {
		h = f.playout.position
	}
	conn, err := f.relay.dial(ctx, ingestNode, backlogFrame, h.append)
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
	// Apply the ingest node's changes to the cluster's state before using its media (see Barrier).
	if err := f.relay.catchUp(ctx, ingestNode); err != nil {
		return false, err
	}
	p := f.playout
	if p == nil {
		p = newPlayout(f.id, h.delay)
		f.setPlayout(p)
	}
	p.resume(ingestNode, h)
	f.setUpstream(ingestNode, []string{ingestNode})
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
			return fmt.Errorf("write to node %s: %w", p.ingestNode, err)
		}
		kind, body, err := conn.read()
		if err != nil {
			return fmt.Errorf("read from node %s: %w", p.ingestNode, err)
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
