package moq

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
	"shoal/relay"
)

// A broadcast reads a live stream once and turns its chunks into the frames of moq-lite tracks.
// Each viewer has a session that sends those frames, and the pacer decides when the sessions send.
// The timeline shifts the stream's timestamps so that they keep increasing across encoder
// reconnects. An alternate is an additional quality of the stream.

const (
	// checkInterval is how often the sessions' tokens and progress are checked.
	checkInterval = 500 * time.Millisecond
	// drainTimeout lets the last frames of a broadcast arrive. Closing a session discards them.
	drainTimeout = 500 * time.Millisecond
	// minGroupDuration is the shortest duration of a group. A group starts at a keyframe and is
	// sent on its own QUIC stream. Every audio chunk is a keyframe, so without a minimum each audio
	// chunk would need a new stream.
	minGroupDuration = 900 * time.Millisecond
)

// broadcast does the work that all viewers of a stream have in common. It never writes to a
// connection, so a slow viewer cannot delay it.
type broadcast struct {
	server       *Server
	stream       *live.Stream
	timeline     *timeline
	pacer        pacer
	ctx          context.Context // ends the sessions
	cancel       context.CancelCauseFunc
	sessionCount int         // sessions that use it; guarded by server.mu
	ended        atomic.Bool // set when the stream ends; new viewers then need a new broadcast
	public       atomic.Bool // the stream was public at the latest check

	mu     sync.Mutex
	tracks map[trackKey]*track
}

func startBroadcast(s *Server, stream *live.Stream, init *media.Init) *broadcast {
	b := &broadcast{server: s, stream: stream, timeline: newTimeline(init), tracks: map[trackKey]*track{}}
	b.ctx, b.cancel = context.WithCancelCause(s.ctx)
	b.pacer.timer = time.NewTimer(shortInterval)
	b.public.Store(true)
	s.running.Go(func() { b.cancel(b.watch()) })
	s.running.Go(b.runTimers)
	return b
}

// watch keeps the timeline current until the broadcast ends, and returns the reason.
func (b *broadcast) watch() error {
	const noBacklog = 0
	sub := b.subscribe(media.Main, noBacklog)
	defer sub.Close()
	for {
		item, err := sub.Next(b.ctx)
		if err == nil {
			b.timeline.place(item)
			continue
		}
		b.ended.Store(true)
		if !errors.Is(err, io.EOF) {
			return err
		}
		_ = retry.Sleep(b.ctx, drainTimeout)
		return errEnded
	}
}

// runTimers drives the pacer's timer, and periodically checks each session for stalls and lost
// access.
func (b *broadcast) runTimers() {
	check := retry.NewTicker(checkInterval)
	for {
		select {
		case <-b.ctx.Done():
			return
		case <-b.pacer.timer.C:
			b.pacer.tickOnTimer()
		case <-check.Next():
			public := b.isPublic()
			for _, s := range b.pacer.sessions() {
				s.checkStall()
				if !public {
					s.authorize()
				}
			}
		}
	}
}

// subscribe returns a subscription that reads a rendition on behalf of all viewers. When the stream
// stops being public, the sessions of viewers without a token are closed before the next chunk is
// returned.
func (b *broadcast) subscribe(rendition media.RenditionID, backlog time.Duration) *relay.Subscription {
	o := live.ViewerOptions{Rendition: rendition, MaxLag: maxLag, MaxBytes: maxQueueBytes, Backlog: backlog}
	return b.server.opts.Source.Share(b.stream, o, func() error {
		public := b.isPublic()
		if !public && b.public.Load() {
			for _, s := range b.pacer.sessions() {
				s.authorize()
			}
		}
		// Store the new value only after the checks above. Otherwise another track's subscription
		// could skip those checks, and deliver a private chunk to sessions that are not closed yet.
		b.public.Store(public)
		return nil
	})
}

func (b *broadcast) isPublic() bool { return b.server.isPublic(b.stream.ID()) }

// admits reports whether a chunk that was added earlier may still be sent to a new viewer.
func (b *broadcast) admits(c *media.Chunk) bool {
	gate := b.server.opts.Source.Gate
	first, _ := relay.FirstSegment(gate, b.stream.ID())
	const streamHasEnded = false
	return c.Segment >= first && gate.AdmitEpoch(b.stream.ID(), c.Epoch, streamHasEnded)
}

// openTrack returns a track, starting it for its first subscriber. The caller must call closeTrack.
func (b *broadcast) openTrack(key trackKey, backlog time.Duration) *track {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.tracks[key]
	if t == nil {
		ctx, stop := context.WithCancel(b.ctx)
		t = &track{key: key, stop: stop}
		b.tracks[key] = t
		b.server.running.Go(func() { b.runTrack(ctx, t, backlog) })
	}
	t.subscriberCount++
	return t
}

func (b *broadcast) closeTrack(t *track) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t.subscriberCount--
	if t.subscriberCount == 0 {
		b.dropTrack(t)
	}
}

// dropTrack stops a track and removes it, so that the next subscriber starts a new track. The
// caller holds b.mu.
func (b *broadcast) dropTrack(t *track) {
	t.stop()
	if b.tracks[t.key] == t {
		delete(b.tracks, t.key)
	}
}

func (b *broadcast) runTrack(ctx context.Context, t *track, backlog time.Duration) {
	if t.key.name == catalogTrack {
		b.addCatalogs(ctx, t)
	} else {
		b.addMedia(ctx, t, backlog)
	}
	b.mu.Lock()
	b.dropTrack(t)
	b.mu.Unlock()
	t.finish()
	b.pacer.notifyAll()
}

// addCatalogs feeds the catalog track. The catalog is the JSON list of the stream's tracks. A new
// catalog frame is added whenever the list changes.
func (b *broadcast) addCatalogs(ctx context.Context, t *track) {
	var (
		listed   []listing
		previous []byte
	)
	// Poll, because no event signals that an alternate has started or ended, or that video is withheld.
	alternatesTick := retry.NewTicker(checkInterval / 2)
	for {
		init, changed := b.timeline.current()
		if tracks := listTracks(b.stream, init); !slices.Equal(tracks, listed) {
			catalog, err := b.server.catalog(tracks, b.stream.Info().Rates, t.key.interval)
			if err != nil {
				b.server.opts.Log.Warn("failed to build moq-lite catalog", "live", b.stream.ID(), "error", err)
				return
			}
			listed = tracks
			if !bytes.Equal(catalog, previous) {
				f := newFrame(0, catalog) // a catalog has no timestamp, and is a group of its own
				f.startsGroup, f.endsGroup = true, true
				previous = catalog
				t.add(f)
				b.pacer.notifyAll()
			}
		}
		select {
		case <-changed:
		case <-alternatesTick.Next():
		case <-ctx.Done():
			return
		}
	}
}

// addMedia adds chunks to a track as frames. It starts at a keyframe in the past, so that new
// viewers get about backlog of earlier media. It returns when the subscription ends, or when the
// encoder's configuration changes so that the track no longer exists under its name.
func (b *broadcast) addMedia(ctx context.Context, t *track, backlog time.Duration) {
	sub := b.subscribe(t.key.rendition, backlog)
	defer sub.Close()
	var (
		source         *media.Track // the stream's track whose chunks t carries
		inGroup        bool
		groupStart     time.Duration
		previousMicros int64         // timestamp of the group's previous frame, in microseconds
		offset         time.Duration // what the timeline adds to the chunks' timestamps
		onTimeline     = true        // false while the timeline does not cover an alternate's position
	)
	for {
		item, err := sub.Next(ctx)
		if err != nil {
			return // broadcast.watch ends the sessions
		}
		if item.Restart { // the first chunk, or the first after a gap or a new encoder configuration
			source = item.Init.TrackOf(t.key.rendition, t.key.kind)
			if source == nil || trackName(source, t.key.rendition) != t.key.name {
				return
			}
			inGroup = false
			// An alternate takes its offset from the main rendition's timeline. The other
			// renditions extend that timeline themselves, with each chunk (see place below).
			if isAlternate(t.key.rendition) {
				offset, onTimeline = b.timeline.alternateOffset(ctx, item.Init)
			}
		}
		c := item.Chunk
		awaitsKeyframe := !inGroup && !c.Independent
		if !onTimeline || c.Track != source.ID || awaitsKeyframe {
			continue
		}
		startsGroup := c.Independent && (!inGroup || c.Start()-groupStart >= minGroupDuration)
		if startsGroup {
			inGroup, groupStart, previousMicros = true, c.Start(), 0
		}
		if !isAlternate(t.key.rendition) {
			offset = b.timeline.place(item)
		}
		timestamp := (c.Start() + offset).Microseconds()
		// A frame's header holds the difference from the previous timestamp, or from 0 in a new group.
		f := newFrame(timestamp-previousMicros, shifted(c, offset))
		f.startsGroup, f.chunk, f.timestamp = startsGroup, c, timestamp
		previousMicros = timestamp
		t.add(f)
		b.scheduleFrame(source, c, offset)
	}
}

// scheduleFrame decides when the sessions send the frame that was just added for a chunk. With few
// viewers, each frame is sent at once. Otherwise it waits for the pacer's next tick, which the end
// of an audio frame can trigger.
func (b *broadcast) scheduleFrame(source *media.Track, c *media.Chunk, offset time.Duration) {
	switch {
	case !b.server.isCrowded():
		b.pacer.notifyAll()
	case source.Kind() == media.Audio:
		b.pacer.deferFrame(offset + c.Start() + c.Length())
	default:
		b.pacer.deferFrame(0) // 0 means that the frame is not audio
	}
}
