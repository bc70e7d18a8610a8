package live

import (
	"cmp"
	"io"
	"slices"
	"sync"
	"time"

	"shoal/internal/media"
)

// Default bounds of a Viewer's queue.
const (
	defaultViewerLag   = time.Second
	defaultViewerBytes = 4 << 20
)

// MaxExtraBacklog is how far beyond ViewerOptions.Backlog an earlier keyframe may lie.
const MaxExtraBacklog = 3 * time.Second

// ViewerOptions selects what a Viewer receives and how far it may fall behind.
type ViewerOptions struct {
	// Rendition selects the tracks. The default is media.Main.
	Rendition media.RenditionID
	// MaxLag is how long a chunk may wait in the queue. The default is one second.
	MaxLag time.Duration
	// MaxBytes bounds the queue. The default is 4 MiB.
	MaxBytes int
	// Backlog is how much past media the viewer wants at its start. If the latest keyframe is younger
	// than this, it starts at an earlier one, as far as the media is in memory.
	Backlog time.Duration
}

// Item is a playable chunk with the init that describes it.
type Item struct {
	Init  *media.Init
	Chunk *media.Chunk
	// Keyframe reports that playback of the selected tracks can start at this chunk.
	Keyframe bool
	// Restart is set on the first item, and on the first item after a gap or a change of Init. It
	// implies Keyframe.
	Restart bool
}

// Viewer delivers a stream's chunks to one consumer, starting at the latest keyframe. It never
// blocks the stream: a consumer that falls behind loses its queue and resumes at the next
// keyframe. It stays subscribed while the encoder reconnects. If an upstream node drops only video,
// the audio continues, as it does when an encoder's video pauses.
type Viewer struct {
	stream  *Stream
	opts    ViewerOptions
	wake    chan struct{}
	epoch   media.Epoch // of the last item queued; guarded by the stream's lock
	nextSeq uint64      // follows that item; guarded by the stream's lock

	mu          sync.Mutex // taken under the stream's lock
	queue       []queuedItem
	queuedBytes int
	synced      bool // false while waiting for a keyframe
	videoPaused bool // an upstream node has dropped video since the latest keyframe
	ended       bool
	skips       int
}

type queuedItem struct {
	Item
	at time.Time
}

// Watch returns a Viewer, which delivers playable chunks. The caller must close it. To copy the
// stream's complete state, use Subscribe.
func (s *Stream) Watch(o ViewerOptions) *Viewer {
	o.Rendition = cmp.Or(o.Rendition, media.Main)
	o.MaxLag = cmp.Or(o.MaxLag, defaultViewerLag)
	o.MaxBytes = cmp.Or(o.MaxBytes, defaultViewerBytes)
	s.mu.Lock()
	defer s.mu.Unlock()
	s = s.streamOf(o.Rendition)
	v := &Viewer{stream: s, opts: o, wake: make(chan struct{}, 1)}
	v.ended = s.ended || s.alt != nil && s.alt.dropped
	s.startViewer(v)
	s.viewers = append(s.viewers, v)
	return v
}

// ResumeViewers starts the viewers that have received nothing of the current epoch, or nothing
// since a gap, at the latest keyframe. That is needed after Seed or Fill, which add media to the stream
// without passing it to viewers. ResumeViewers returns false if a viewer still waits because some of
// the media is not in memory.
func (s *Stream) ResumeViewers() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.init == nil {
		return true
	}
	resumed := true
	for _, v := range s.viewers {
		if !v.follows(s.init.Epoch) {
			s.startViewer(v)
			resumed = resumed && v.follows(s.init.Epoch)
		}
	}
	return resumed
}

// follows reports whether the viewer is receiving an epoch. The caller must hold the stream's lock.
func (v *Viewer) follows(epoch media.Epoch) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.epoch == epoch && v.synced
}

// startViewer pushes the chunks from the latest keyframe on, except those that the viewer has already
// had. The caller must hold s.mu.
func (s *Stream) startViewer(v *Viewer) {
	now := time.Now()
	for _, c := range s.sinceKeyframe(v.opts.Rendition, v.opts.Backlog) {
		if c.Epoch != v.epoch || c.Seq >= v.nextSeq {
			v.push(s.init, Event{Chunk: c}, now)
		}
	}
}

// Backlog returns the duration of the past media with which a Viewer of the main rendition would
// start now, given its ViewerOptions.Backlog.
func (s *Stream) Backlog(atLeast time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	chunks := s.sinceKeyframe(media.Main, atLeast)
	if len(chunks) == 0 {
		return 0
	}
	return latestStart(chunks) - chunks[0].Start()
}

func latestStart(chunks []*media.Chunk) (latest time.Duration) {
	for _, c := range chunks {
		latest = max(latest, c.Start())
	}
	return latest
}

// sinceKeyframe returns the chunks from a rendition's latest keyframe on, or nil if any of them is
// not in memory. If that keyframe is younger than backlog, it starts at an earlier one if possible.
func (s *Stream) sinceKeyframe(id media.RenditionID, backlog time.Duration) (since []*media.Chunk) {
	if s.init == nil || s.runClosed {
		return nil
	}
	chunks, edge := s.recentChunks(id, backlog)
	// Start at the latest usable keyframe, and move to earlier ones while the backlog is too short.
	for i, c := range slices.Backward(chunks) {
		// The count of chunks shows whether any chunk after the keyframe is missing.
		isUnbroken := uint64(len(chunks)-i) == s.nextChunkSeq-c.Seq
		if !startsPlayback(s.init, id, c) || !isUnbroken {
			continue
		}
		// Keep the keyframe already chosen if it is old enough, or if this one is too old.
		hasEnoughBacklog := since != nil && edge-since[0].Start() >= backlog
		isTooOld := since != nil && edge-c.Start() > backlog+MaxExtraBacklog
		if hasEnoughBacklog || isTooOld {
			break
		}
		since = chunks[i:]
	}
	return since
}

// recentChunks returns the latest chunks of all renditions in order, and the live edge, which is
// their latest start time. It goes back segment by segment, until rendition id has a keyframe at
// least backlog before the edge, or the current init has no earlier segment in memory.
func (s *Stream) recentChunks(id media.RenditionID, backlog time.Duration) (chunks []*media.Chunk, edge time.Duration) {
	for _, r := range s.renditions {
		chunks = append(chunks, r.chunks...)
	}
	isEarlyKeyframe := func(c *media.Chunk) bool { return startsPlayback(s.init, id, c) && edge-c.Start() >= backlog }
	for n := s.position.Segment - 1; ; n-- {
		found := false
		for _, r := range s.renditions {
			segment := r.segmentByNumber(n)
			if segment == nil || segment.Init != s.init {
				continue
			}
			found = true
			for _, p := range segment.Parts {
				chunks = append(chunks, p.Chunks...)
			}
		}
		edge = latestStart(chunks)
		if !found || slices.ContainsFunc(chunks, isEarlyKeyframe) {
			break
		}
	}
	// Renditions share chunks, so sort them and remove the duplicates.
	slices.SortFunc(chunks, func(a, b *media.Chunk) int { return cmp.Compare(a.Seq, b.Seq) })
	chunks = slices.CompactFunc(chunks, func(a, b *media.Chunk) bool { return a.Seq == b.Seq })
	return chunks, edge
}

// segmentByNumber returns segment n, open or complete, or nil if it is not in memory.
func (r *rendition) segmentByNumber(n uint64) *media.Segment {
	if r.hasOpenSegment() && r.segment.Number == n {
		return r.segment
	}
	if i := slices.IndexFunc(r.retained, func(segment *media.Segment) bool { return segment.Number == n }); i >= 0 {
		return r.retained[i]
	}
	return nil
}

// startsPlayback reports whether c is a video keyframe of the rendition or, if the rendition has no
// video, any of its independent chunks.
func startsPlayback(init *media.Init, r media.RenditionID, c *media.Chunk) bool {
	if !c.Independent || !init.Carries(r, c.Track) {
		return false
	}
	video := init.TrackOf(r, media.Video)
	return video == nil || video.ID == c.Track
}

// Ready returns a channel that receives a value when Next may have something new to return.
func (v *Viewer) Ready() <-chan struct{} { return v.wake }

// Next returns the next item without blocking; ok is false if there is none. After the last item of
// the broadcast, the error is io.EOF.
func (v *Viewer) Next() (item Item, ok bool, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.queue) == 0 {
		if v.ended {
			err = io.EOF
		}
		return Item{}, false, err
	}
	item = v.queue[0].Item
	v.queue = slices.Delete(v.queue, 0, 1)
	v.queuedBytes -= len(item.Chunk.Data)
	return item, true, nil
}

// Skips returns how many times the viewer has lost its queue by falling behind.
func (v *Viewer) Skips() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.skips
}

// Close unsubscribes the viewer. It may be called more than once.
func (v *Viewer) Close() {
	s := v.stream
	s.mu.Lock()
	defer s.mu.Unlock()
	s.viewers = slices.DeleteFunc(s.viewers, func(other *Viewer) bool { return other == v })
	v.push(nil, Event{Ended: true}, time.Time{})
}

// cannotDecode reports whether a video chunk was dropped upstream, or depends on one that was. The
// caller must hold v.mu.
func (v *Viewer) cannotDecode(c *media.Chunk) bool {
	return c.Data == nil || v.videoPaused && !c.Independent
}

// push applies a stream event to the viewer. init is the stream's current init. init and now are
// used only for a chunk, so they may be zero for an Ended event.
func (v *Viewer) push(init *media.Init, e Event, now time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch c := e.Chunk; {
	case v.ended, c != nil && !init.Carries(v.opts.Rendition, c.Track):
		return
	case e.Ended, e.Seed != nil && e.Seed.Ended:
		v.ended = true
	case c != nil && v.cannotDecode(c) && init.IsVideo(c):
		v.videoPaused = true
		return
	case c == nil, c.Data == nil: // a discontinuity, or audio that an upstream node dropped
		v.synced = false
		return
	default:
		v.enqueue(Item{Init: init, Chunk: c, Keyframe: startsPlayback(init, v.opts.Rendition, c)}, now)
	}
	select {
	case v.wake <- struct{}{}:
	default:
	}
}

// enqueue queues an item. If the viewer has fallen behind, it drops the queue and everything up to
// the next keyframe.
func (v *Viewer) enqueue(item Item, now time.Time) {
	size := len(item.Chunk.Data)
	hasFallenBehind := len(v.queue) > 0 && (v.queuedBytes+size > v.opts.MaxBytes || now.Sub(v.queue[0].at) > v.opts.MaxLag)
	if hasFallenBehind {
		v.queue, v.queuedBytes, v.synced = nil, 0, false
		v.skips++
	}
	if !v.synced && !item.Keyframe {
		return
	}
	item.Restart = !v.synced
	v.synced = true
	if item.Keyframe {
		v.videoPaused = false
	}
	v.epoch, v.nextSeq = item.Init.Epoch, item.Chunk.Seq+1
	v.queue = append(v.queue, queuedItem{item, now})
	v.queuedBytes += size
}
