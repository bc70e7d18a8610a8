package cutter

import "time"

const (
	// targetDuration is EXT-X-TARGETDURATION (live.TargetDuration), the intended segment duration.
	targetDuration = 2 * time.Second
	// segmentLimit is the exclusive upper bound on a segment's duration. A segment of 2.5 s would
	// round to more than the target duration (RFC 8216, section 4.3.3.1). One millisecond is
	// reserved for rounding in playlists.
	segmentLimit = targetDuration + 500*time.Millisecond - time.Millisecond
)

// segment is the state of the segment that is being filled. It may still be empty.
type segment struct {
	number             uint64        // media sequence number
	partNumber         uint32        // number of the open part, or of the next part if none is open
	length             time.Duration // duration of the closed parts in the main rendition
	audioTicks         int64         // audio duration, in audio ticks
	startsWithKeyframe bool
	full               bool // the segment had no room for audio that was due, and must end
}

// part is the state of the part that is being filled, called the open part. It is the zero value if
// no part is open. In a stream with video, the output never sees an open part without video.
type part struct {
	videoTicks int64 // video duration, in video ticks
	audioTicks int64 // audio duration, in audio ticks
	audioEnd   int64 // decode time at which the audio ends
}

func (p part) isOpen() bool { return p.videoTicks > 0 || p.audioTicks > 0 }

// partLength returns the duration of the open part in the main rendition. That is the duration of
// its video, or of its audio if it has no video.
func (c *Cutter) partLength() time.Duration {
	switch {
	case c.part.videoTicks > 0:
		return c.video.duration(c.part.videoTicks)
	case c.part.audioTicks > 0:
		_, length := c.audioSpan(c.part.audioTicks, c.part.audioEnd)
		return length
	}
	return 0
}

// segmentEnds reports whether the segment must end with the part being closed, which has the given
// length. The segment must end if another part could reach the limit, or if there is no room for
// more audio.
func (c *Cutter) segmentEnds(length time.Duration) bool {
	return c.segment.length+length+c.partTarget >= segmentLimit || c.segment.full
}

// closePart moves on to the next part, and to the next segment if this one must end.
func (c *Cutter) closePart() {
	if !c.part.isOpen() {
		return
	}
	length := c.partLength()
	endsSegment := c.segmentEnds(length)
	if c.part.videoTicks > 0 {
		c.lastPartEnd = max(c.lastPartEnd, c.video.duration(c.video.written))
	} else {
		start, _ := c.audioSpan(c.part.audioTicks, c.part.audioEnd)
		c.lastPartEnd = max(c.lastPartEnd, start+length)
	}
	c.part = part{}
	c.segment.partNumber++
	c.segment.length += length
	if endsSegment {
		c.closeSegment()
	}
}

// closeSegment moves on to the next segment, unless the current one is empty.
func (c *Cutter) closeSegment() {
	if c.segment.partNumber == 0 && !c.part.isOpen() {
		return
	}
	c.segment = segment{number: c.segment.number + 1}
	c.part = part{}
}

// keyframeEndsSegment reports whether a keyframe should start a new segment. It should if the open
// segment did not start with a keyframe. It also should if the segment has reached the target
// duration, with a tolerance of half a frame because encoders round their timestamps. Finally, it
// should if the segment would reach segmentLimit before the next keyframe, assuming a constant
// keyframe interval.
func (c *Cutter) keyframeEndsSegment() bool {
	length := c.segment.length + c.partLength()
	switch {
	case length == 0:
		return false // the keyframe starts this empty segment
	case !c.segment.startsWithKeyframe:
		return true
	case length+c.video.duration(c.video.frameTicks)/2 >= targetDuration:
		return true
	}
	return c.keyframeInterval > 0 && length+c.keyframeInterval >= segmentLimit
}
