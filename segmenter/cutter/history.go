package cutter

import (
	"slices"

	"shoal/internal/media"
)

// The Cutter keeps a history of the main rendition's recent parts, so that it can cut each
// alternate (an additional video track, whose frames arrive later) at the same boundaries.
//
// The encoder's clock has the timestamps with which frames arrive. The written clock has the
// timestamps that go into the segments.

// mainPart describes a part of the main rendition. Each alternate emits a matching part, with the
// same audio and its own video.
type mainPart struct {
	init        *media.Init
	segment     uint64
	number      uint32
	endsSegment bool
	unrecorded  bool
	audio       []*media.Chunk
	videoSeq    uint64 // sequence number of the first video chunk

	// start and end bound the part's video, in video ticks on the written clock (see the package
	// comment). They are equal if the part has no video.
	start, end int64
	// clockOffset is the written clock minus the encoder's clock.
	clockOffset int64

	// The remaining fields describe the frames that the encoder sent, excluding repeated frames.
	// Times are on the encoder's clock, in video ticks.
	frameCount         int
	startsWithKeyframe bool // the first frame is a keyframe
	firstDTS, endDTS   int64
	firstPTS, maxPTS   int64
}

// startsGroup reports whether the part starts a segment with a keyframe, so that players can switch
// renditions there.
func (p *mainPart) startsGroup() bool { return p.number == 0 && p.startsWithKeyframe }

// history holds the recent parts of the main rendition.
type history struct {
	parts      []mainPart // closed parts, oldest first
	firstIndex int        // index of parts[0] among all parts of the epoch
	open       mainPart   // the unfinished part; its init is nil if there is none
}

// nextIndex returns the index that the next closed part will have.
func (h *history) nextIndex() int { return h.firstIndex + len(h.parts) }

// addToHistory adds a chunk of the main rendition to the history. u is the chunk's frame for video,
// and nil for audio.
func (c *Cutter) addToHistory(chunk *media.Chunk, u *media.Unit) {
	if c.alternateOut == nil || c.video == nil {
		return
	}
	p := &c.history.open
	if p.init != nil && (p.segment != chunk.Segment || p.number != chunk.Part) {
		endsSegment := p.segment != chunk.Segment
		c.closeHistoryPart(endsSegment)
	}
	// origin and c.video.base are the same moment, the last discontinuity or the start of the
	// stream. origin is on the encoder's clock, and base is on the written clock.
	origin := c.video.ticks(c.origin)
	if p.init == nil {
		*p = mainPart{init: c.init, segment: chunk.Segment, number: chunk.Part, clockOffset: c.video.base - origin}
	}
	p.unrecorded = p.unrecorded || chunk.Unrecorded
	if chunk.Track != c.video.ID {
		p.audio = append(p.audio, chunk)
	} else {
		p.addVideo(chunk, u, origin, c.video.frameTicks)
	}
	if chunk.EndsPart {
		c.closeHistoryPart(chunk.EndsSegment)
	}
}

// addVideo extends the part by a video chunk and its frame u. Adding origin to a frame's timestamp
// gives its time on the encoder's clock. frameTicks is the duration of a frame.
func (p *mainPart) addVideo(chunk *media.Chunk, u *media.Unit, origin, frameTicks int64) {
	if p.start == p.end { // the part's first video chunk
		p.start, p.videoSeq = chunk.DTS, chunk.Seq
	}
	p.end = chunk.DTS + chunk.Duration
	if u.Repeat {
		return
	}
	dts, pts := origin+u.DTS, origin+u.PTS
	p.frameCount++
	if p.frameCount == 1 {
		p.startsWithKeyframe = u.Independent()
		p.firstDTS, p.firstPTS, p.maxPTS = dts, pts, pts
	}
	p.endDTS = dts + frameTicks
	p.maxPTS = max(p.maxPTS, pts)
}

// closeHistoryPart moves the open part into the history, and lets each alternate emit it.
func (c *Cutter) closeHistoryPart(endsSegment bool) {
	h := &c.history
	if h.open.init == nil {
		return
	}
	h.open.endsSegment = endsSegment
	if len(h.parts) > int(historySpan/c.partTarget) {
		h.parts = slices.Delete(h.parts, 0, 1)
		h.firstIndex++
	}
	h.parts = append(h.parts, h.open)
	h.open = mainPart{}
	for _, a := range c.alternates {
		c.advanceAlternate(a)
	}
}
