package cutter

import (
	"shoal/internal/media"
	"shoal/segmenter/cmaf"
)

// writeVideo handles a unit of the video track, emitting it as a chunk immediately.
func (c *Cutter) writeVideo(u *media.Unit) error {
	v := c.video
	c.recordArrival(v, u)
	c.audioSinceVideo = 0
	if !c.targetsFixed {
		c.partTarget = adjustTarget(c.partTarget, v.duration(v.frameTicks))
	}
	target := v.ticks(c.partTarget)
	length := v.nominalDuration(u, target)

	key := u.Independent()
	if key {
		c.measureKeyframes(u.DTS)
	}
	var err error
	switch filled := c.part.videoTicks; {
	case key && c.keyframeEndsSegment():
		err = c.endPart(true)
	case key && isLongEnough(filled, target), overflows(filled, length, target, v.allowedLag(target)):
		err = c.endPart(false)
	}
	if err != nil {
		return err
	}
	if c.segment.part == 0 && !c.part.isOpen() {
		c.segment.startsWithKeyframe = key
	}

	length = min(length, target-c.part.videoTicks)
	sample := [1]cmaf.Sample{{Duration: length, Offset: v.compositionOffset(u), Sync: key, Payload: u.Payload}}
	dts := v.written
	v.advance(length)
	if !v.padded {
		v.presented = max(v.presented, v.written+sample[0].Offset)
	}
	c.part.videoTicks += length
	endsPart := isLongEnough(c.part.videoTicks, target) && c.part.videoTicks+v.frameTicks > target
	if err := c.addAudio(endsPart); err != nil {
		return err
	}
	return c.emit(v, dts, sample[:], u, endFlags{part: endsPart, segment: endsPart && c.segmentEnds(c.partLength())})
}

// measureKeyframes records the interval since the previous keyframe.
func (c *Cutter) measureKeyframes(dts int64) {
	if c.hadKey {
		c.keyframeInterval = c.video.duration(dts - c.lastKey)
	}
	c.lastKey, c.hadKey = dts, true
}

// overflows reports whether the open part must be closed before a sample is added. The arguments
// are the part's current duration, the sample's duration, the part target and the allowed lag.
//
// If the sample does not fit but the part is still too short to close, the sample is shortened to
// fill the part, and later samples recover the difference. If that difference would exceed the
// allowed lag, the part is closed short instead. Players tolerate a short part better than a lip
// sync error.
func overflows(filled, length, target, lag int64) bool {
	room := target - filled
	return filled > 0 && length > room && (isLongEnough(filled, target) || length-room > lag)
}
