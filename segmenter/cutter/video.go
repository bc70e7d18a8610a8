package cutter

import (
	"shoal/internal/media"
	"shoal/segmenter/cmaf"
)

// A unit is one encoded frame. Durations are in the video track's ticks. The part target is the
// longest allowed duration of a part. A part is "long enough" to close at 85% of that target.

// writeVideo handles a unit of the video track, emitting it as a chunk immediately. next is the
// following unit, which is known only when the source is a file (see Config.File), or else nil.
func (c *Cutter) writeVideo(u, next *media.Unit) error {
	video := c.video
	c.recordArrival(video, u)
	c.audioSinceVideo = 0
	if !c.targetsFixed {
		c.partTarget = adjustTarget(c.partTarget, video.duration(video.frameTicks))
	}
	target := video.ticks(c.partTarget)
	// length is the frame's estimated duration. To fit into the open part, the frame may be shortened
	// by up to maxShortening.
	length, maxShortening := video.nominalDuration(u, target), video.allowedLag(target)
	if next != nil {
		// The frame's real duration is known, so it need not be estimated.
		length = min(video.durationUntil(next, length), video.ticks(targetDuration))
		maxShortening = 0
	}
	exceedsPart := next != nil && length > target // such a frame is kept whole, in an overlong part

	isKeyframe := u.Independent()
	if isKeyframe {
		c.measureKeyframes(u.DTS)
	}
	const partAndSegment, partOnly = true, false
	var err error
	filled := c.part.videoTicks
	switch {
	case isKeyframe && c.keyframeEndsSegment():
		err = c.endPart(partAndSegment)
	case exceedsPart && c.segment.length+c.partLength()+video.duration(length) >= segmentLimit:
		err = c.endPart(partAndSegment) // the segment has no room for the frame
	case isKeyframe && isLongEnough(filled, target):
		err = c.endPart(partOnly) // so that the keyframe starts a new part
	case overflows(filled, length, target, maxShortening):
		err = c.endPart(partOnly)
	}
	if err != nil {
		return err
	}
	if c.segment.partNumber == 0 && !c.part.isOpen() {
		c.segment.startsWithKeyframe = isKeyframe
	}

	if !exceedsPart {
		length = min(length, target-c.part.videoTicks)
	}
	sample := [1]cmaf.Sample{{Duration: length, Offset: video.compositionOffset(u), Sync: isKeyframe, Payload: u.Payload}}
	dts := video.written
	video.advance(u, length)
	if !video.padded { // the next run starts after presentationEnd; see latestTime
		video.presentationEnd = max(video.presentationEnd, video.written+sample[0].Offset)
	}
	c.part.videoTicks += length
	endsPart := isLongEnough(c.part.videoTicks, target) && c.part.videoTicks+video.frameTicks > target
	if err := c.addAudio(endsPart); err != nil {
		return err
	}
	return c.emit(video, dts, sample[:], u, endFlags{part: endsPart, segment: endsPart && c.segmentEnds(c.partLength())})
}

// measureKeyframes records the interval since the previous keyframe.
func (c *Cutter) measureKeyframes(dts int64) {
	if c.hadKeyframe {
		c.keyframeInterval = c.video.duration(dts - c.lastKeyframeDTS)
	}
	c.lastKeyframeDTS, c.hadKeyframe = dts, true
}

// overflows reports whether the open part must be closed before a sample is added. The arguments
// are the part's current duration, the sample's duration, the part target, and the most by which
// the sample may be shortened.
//
// If the sample does not fit but the part is still too short to close, the sample is shortened to
// fill the part, and later samples recover the difference. If that difference would exceed
// maxShortening, the part is closed short instead. Players tolerate a short part better than a lip
// sync error.
func overflows(filled, length, target, maxShortening int64) bool {
	room := target - filled
	return filled > 0 && length > room && (isLongEnough(filled, target) || length-room > maxShortening)
}
