package live

import (
	"cmp"
	"slices"
	"time"

	"shoal/internal/media"
)

// Media arrives in chunks of one video frame or a little audio. Chunks form parts of about 0.2 s,
// and parts form segments of about 2 s. The part and the segment that are still growing are "open".
// A segment is "retained" while it is in memory, and "listed" while it is in the playlist. A Window
// is an immutable copy of that state for readers. A chunk, part or segment is "independent" if playback
// can start there, which for video takes a keyframe.

// rendition assembles chunks into the parts and segments of one rendition. It is guarded by its
// stream's lock.
type rendition struct {
	id               media.RenditionID
	partTarget       time.Duration // PART-TARGET
	init             *media.Init   // the current init; nil while it does not include this rendition
	discontinuitySeq uint64        // discontinuity sequence number of init

	retained        []*media.Segment // complete segments, oldest first
	retainedBytes   int              // total size of retained
	segment         *media.Segment   // the open segment, or nil; replaced instead of modified
	awaitingSegment bool             // no segment has started since init
	chunks          []*media.Chunk   // chunks of the open part
	lastPartEnd     time.Duration    // end time of the last closed part since init
	dirty           bool             // changed since the last window
	firstListed     uint64           // number of the first listed segment; never decreases
	listFrom        uint64           // segments below this number must not be listed; 0 if none
	window          *Window
	skipped         *Window // the segments kept for the recorder when the stream last skipped numbers

	recordable time.Duration // total duration of the complete segments so far that may be recorded

	measureFrom uint64 // the first segment that the usage method includes in its bit rate

	peakBitRate      int // bit/s
	measuredBytes    int64
	measuredDuration time.Duration // total duration of the media counted in measuredBytes
}

// begin sets the rendition's current init.
func (r *rendition) begin(init *media.Init, discontinuitySeq uint64) {
	r.init, r.discontinuitySeq, r.awaitingSegment, r.lastPartEnd = init, discontinuitySeq, true, init.Start
}

// dropSegments drops all complete segments.
func (r *rendition) dropSegments() { r.retained, r.retainedBytes, r.measureFrom = nil, 0, 0 }

func (r *rendition) hasOpenSegment() bool { return r.segment != nil }

// isNextChunk reports whether a chunk's segment and part numbers continue from the previous chunk.
// The second argument is the number that a new segment must have.
func (r *rendition) isNextChunk(c *media.Chunk, nextSegment uint64) bool {
	if !r.hasOpenSegment() {
		return c.Segment == nextSegment && c.Part == 0
	}
	switch part := uint32(len(r.segment.Parts)); {
	case c.Segment == r.segment.Number:
		// The chunk either belongs to the open part, or starts the next part if the open one is not
		// empty.
		return c.Part == part || c.Part == part+1 && len(r.chunks) > 0
	case c.Segment == r.segment.Number+1:
		return c.Part == 0
	}
	return false
}

// add is called with every chunk of the stream, because a chunk of another rendition may end a
// part. newPart is true if a part of the main rendition ends before c.
func (r *rendition) add(c *media.Chunk, newPart bool) {
	if r.init == nil {
		return
	}
	hasTrack := r.init.Carries(r.id, c.Track)
	isAudioOnly := r.id != media.Main && r.video() == nil
	if isAudioOnly {
		if hasTrack {
			r.addAudio(c)
		}
		return
	}
	if newPart {
		r.endPart()
	}
	if hasTrack {
		r.appendChunk(c)
	}
	if c.EndsPart {
		r.endPart()
	}
}

// addAudio adds a chunk to an audio-only rendition. Such a rendition has longer parts than the main
// rendition, because audio parts are small and most of their cost is the HTTP request. Both
// renditions use the same segment numbers.
func (r *rendition) addAudio(c *media.Chunk) {
	if _, partLength := r.openPartSpan(); r.hasOpenSegment() && partLength+c.Length() > r.partTarget {
		r.endPart()
	}
	r.appendChunk(c)
	// End the part now if another chunk of this length would not fit. Below 85% of the part target, the
	// minimum that HLS sets for a part, wait, because the next chunk may be shorter.
	if _, partLength := r.openPartSpan(); partLength >= r.partTarget*85/100 && partLength+c.Length() > r.partTarget {
		r.endPart()
	}
}

func (r *rendition) appendChunk(c *media.Chunk) {
	if !r.hasOpenSegment() {
		r.beginSegment(c)
	}
	r.chunks = append(r.chunks, c)
}

func (r *rendition) beginSegment(c *media.Chunk) {
	r.segment = &media.Segment{
		Number:                c.Segment,
		Init:                  r.init,
		Discontinuity:         r.awaitingSegment && r.init.Discontinuity,
		DiscontinuitySequence: r.discontinuitySeq,
		Date:                  r.init.Date.Add(c.Start() - r.init.Start),
		Start:                 c.Start(),
	}
	r.awaitingSegment = false
}

// endPart closes the open part, unless it is empty.
func (r *rendition) endPart() {
	if len(r.chunks) == 0 {
		return
	}
	s := *r.segment
	start, length := r.openPartSpan()
	p := r.buildPart(s.Number, uint32(len(s.Parts)), length)
	// The first part sets the segment's start. Its first video chunk, or its first chunk if it has
	// no video, decides whether playback can start at the segment.
	if len(s.Parts) == 0 {
		first := p.Chunks[0]
		if v := slices.IndexFunc(p.Chunks, r.isVideo); v >= 0 {
			first = p.Chunks[v]
		}
		s.Start = start
		s.Date = s.Init.Date.Add(s.Start - s.Init.Start)
		s.Independent = first.Independent
	}
	s.Unrecorded = s.Unrecorded || slices.ContainsFunc(p.Chunks, isUnrecorded)
	// A chunk with a RemoteSize has no bytes here, because another node dropped them on the way.
	if slices.ContainsFunc(p.Chunks, func(c *media.Chunk) bool { return c.RemoteSize > 0 }) {
		p.Chunks, p.Dropped = nil, true // an incomplete part is useless, so it is fetched as a whole
	}
	r.lastPartEnd = max(r.lastPartEnd, start+length)
	s.Parts = append(slices.Clip(s.Parts), p)
	s.Duration += p.Duration
	s.Size += p.Size
	r.segment, r.chunks, r.dirty = &s, nil, true
	r.measuredBytes += int64(p.Size)
	r.measuredDuration += p.Duration
}

// buildPart builds an immutable part from the open chunks. They are ordered by start time, with
// audio first on a tie, because a player that gets video first loses the start of the audio.
func (r *rendition) buildPart(segment uint64, number uint32, length time.Duration) *media.Part {
	p := &media.Part{Segment: segment, Number: number, Duration: length, Chunks: r.chunks}
	slices.SortStableFunc(p.Chunks, func(a, b *media.Chunk) int {
		return cmp.Or(cmp.Compare(a.Start(), b.Start()), cmp.Compare(r.sortRank(a), r.sortRank(b)))
	})
	hasVideo := false
	for _, c := range p.Chunks {
		p.Size += c.Size()
		if r.isVideo(c) {
			hasVideo = true
			p.Independent = p.Independent || c.Independent
		}
	}
	// Playback can start at a part without video only if the whole rendition has no video.
	if !hasVideo {
		p.Independent = r.video() == nil
	}
	return p
}

// video returns the rendition's video track, or nil.
func (r *rendition) video() *media.Track { return r.init.TrackOf(r.id, media.Video) }

func (r *rendition) isVideo(c *media.Chunk) bool {
	v := r.video()
	return v != nil && v.ID == c.Track
}

// sortRank orders audio before video among chunks with the same start time.
func (r *rendition) sortRank(c *media.Chunk) int {
	if r.isVideo(c) {
		return 1
	}
	return 0
}

// openPartSpan returns the start and duration of the open part, measured by its video or, if it has
// none, its audio. It sums ticks, because durations such as 1/30 s are not whole nanoseconds.
func (r *rendition) openPartSpan() (start, length time.Duration) {
	var first *media.Chunk
	var totalTicks int64
	hasVideo := slices.ContainsFunc(r.chunks, r.isVideo)
	for _, c := range r.chunks {
		if r.isVideo(c) != hasVideo {
			continue
		}
		if first == nil {
			first = c
		}
		totalTicks += c.Duration
	}
	if first == nil {
		return r.lastPartEnd, 0
	}
	start, length = first.Start(), media.TicksToDuration(totalTicks, first.Timescale)
	if hasVideo || r.video() == nil {
		return start, length
	}
	// The rendition has video, but this part has only audio, as when the video pauses.
	return media.AudioPartSpan(start, length, r.lastPartEnd, r.partTarget)
}

// endSegment closes the open part and segment. It returns the segment, or nil if none was open.
func (r *rendition) endSegment() *media.Segment {
	if !r.hasOpenSegment() {
		return nil
	}
	r.endPart()
	s := *r.segment
	s.Finish()
	r.segment, r.dirty = nil, true
	r.retain(&s)
	return &s
}

// endAlignedSegment closes the segment that corresponds to the given segment of the main rendition.
// If this rendition got no chunks for it, a gap (a segment without parts) is inserted, so that the
// numbers stay aligned.
func (r *rendition) endAlignedSegment(main *media.Segment) {
	if r.hasOpenSegment() && r.segment.Number == main.Number {
		r.endSegment()
		return
	}
	if len(r.retained) == 0 && r.window == nil {
		return // the rendition has not started yet
	}
	// Within a run, the gap starts where this rendition's last segment ended, which is rarely where
	// main starts. Otherwise the playlist's dates would not be contiguous.
	start := main.Start
	if n := len(r.retained); n > 0 && !r.awaitingSegment {
		start = r.retained[n-1].Start + r.retained[n-1].Duration
	}
	r.retain(&media.Segment{
		Number:                main.Number,
		Init:                  main.Init,
		Discontinuity:         r.awaitingSegment && main.Init.Discontinuity,
		DiscontinuitySequence: r.discontinuitySeq,
		Date:                  main.Date.Add(start - main.Start),
		Start:                 start,
		Duration:              main.Duration,
		Complete:              true,
		Unrecorded:            main.Unrecorded,
	})
	r.awaitingSegment, r.dirty = false, true
}

// retain appends a complete segment and updates the peak bit rate.
func (r *rendition) retain(s *media.Segment) {
	r.retained = append(r.retained, s)
	r.retainedBytes += s.Size
	if !s.Unrecorded {
		r.recordable += s.Duration
	}
	// In a short segment, the keyframe alone would look like a peak.
	if s.Duration >= TargetDuration/2 {
		r.peakBitRate = max(r.peakBitRate, int(float64(s.Size)*8/s.Duration.Seconds()))
	}
}

// rate returns the measured bit rates. Until a segment is complete, the peak equals the average.
func (r *rendition) rate() Rate {
	if r.measuredDuration == 0 {
		return Rate{}
	}
	avg := int(float64(r.measuredBytes) * 8 / r.measuredDuration.Seconds())
	return Rate{Peak: max(r.peakBitRate, avg), Average: avg}
}

// floorBytesFactor limits Config.Floor, the minimum duration to keep. That minimum applies only while
// the media takes at most floorBytesFactor times Config.Bytes. By default, that is enough for 20 s at
// 20 Mbit/s. Without this limit, an encoder whose timestamps barely advance would exhaust memory.
const floorBytesFactor = 4

// openSize returns the size of the open segment, including its open part.
func (r *rendition) openSize() int {
	if !r.hasOpenSegment() {
		return 0
	}
	size := r.segment.Size
	for _, c := range r.chunks {
		size += c.Size()
	}
	return size
}

// expire drops the oldest segments that exceed the limits, and returns the number of the first
// segment that is kept. It returns 0 and drops nothing if no segment would remain.
func (r *rendition) expire(cfg Config) uint64 {
	var length time.Duration
	for _, s := range r.retained {
		length += s.Duration
	}
	dropCount := 0
	for size := r.retainedBytes; dropCount < len(r.retained); dropCount++ {
		s := r.retained[dropCount]
		isWithinLimits := length <= cfg.Window && size <= cfg.Bytes
		isNeededForFloor := length-s.Duration < cfg.Floor && size <= floorBytesFactor*cfg.Bytes
		if isWithinLimits || isNeededForFloor {
			break
		}
		length -= s.Duration
		size -= s.Size
	}
	if dropCount < len(r.retained) {
		r.dropBefore(r.retained[dropCount].Number)
		return r.retained[0].Number
	}
	return 0
}

// dropBefore removes the segments that precede the given segment number.
func (r *rendition) dropBefore(first uint64) {
	n := 0
	for ; n < len(r.retained) && r.retained[n].Number < first; n++ {
		r.retainedBytes -= r.retained[n].Size
	}
	if n > 0 {
		// Copy, because windows share the old array and it would keep the dropped segments alive.
		// The spare capacity is for the next few segments.
		r.retained = append(make([]*media.Segment, 0, len(r.retained)+8), r.retained[n:]...)
	}
}
