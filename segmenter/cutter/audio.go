package cutter

import (
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/segmenter/cmaf"
)

// This file packs audio frames into chunks, and chunks into parts (the pieces of a segment that
// LL-HLS players request). The part target (c.partTarget) is the longest allowed duration of a part.
// With video, audio waits in a queue and joins the open part whose video covers its time. Without
// video, or while video pauses, audio forms parts of its own.
//
// A unit is an encoded frame as it arrives, and a sample is that frame as it is written. A run is
// the units between two discontinuities. A track's written clock (the field written) is the
// timestamp that its next sample will get. For audio, it includes the queued frames. Durations of
// type int64 are in ticks of their track's timescale.

const (
	// videoPauseThreshold decides when video counts as paused. Once the audio extends past the last
	// video frame by videoPauseThreshold plus one part target, audio forms parts on its own. The
	// wait is needed because video up to 0.5 s late can still fill the gap, and because some
	// encoders interleave their tracks a second at a time. If the video is more than 0.5 s late,
	// the producer of the units starts a new run.
	videoPauseThreshold = time.Second
	// maxQueuedAudio limits how much audio may be queued because it arrived ahead of the video. The
	// excess goes into the open part.
	maxQueuedAudio = 1500 * time.Millisecond
	// maxPendingAudio is the hard limit on queued audio, which also applies while no part is open.
	// No known encoder reaches it.
	maxPendingAudio = 5 * time.Second
)

// sampleQueue holds the audio frames that are not in a chunk yet, oldest first.
type sampleQueue struct {
	samples []cmaf.Sample
	length  int64 // sum of their durations
}

func (q *sampleQueue) push(s cmaf.Sample) {
	q.samples = append(q.samples, s)
	q.length += s.Duration
}

// drop removes the first n frames, whose durations add up to length.
func (q *sampleQueue) drop(n int, length int64) {
	q.samples = slices.Delete(q.samples, 0, n)
	q.length -= length
}

// framesWithin returns how many of the first frames fit into room, and their total duration. The
// first frame counts even if it does not fit. The queue must not be empty.
func (q *sampleQueue) framesWithin(room int64) (n int, length int64) {
	n, length = 1, q.samples[0].Duration
	for n < len(q.samples) && length+q.samples[n].Duration <= room {
		length += q.samples[n].Duration
		n++
	}
	return n, length
}

// writeAudio handles a unit of the audio track.
func (c *Cutter) writeAudio(u *media.Unit) error {
	audio := c.audio
	c.recordArrival(audio, u)
	c.planAudio()
	target := audio.ticks(c.partTarget)
	// The sample lasts one frame, unless it must also make up for a late or early unit.
	length := audio.nominalDuration(u, target)
	if c.video == nil {
		return c.emitAudioOnly(u, length, target)
	}
	c.queueAudio(u, min(length, target))
	c.audioSinceVideo += audio.lastSampleTicks
	if c.videoIsPaused() || c.audioQueue.length > audio.ticks(maxPendingAudio) {
		if c.heldVideo != nil { // only for a file, whose video frames each wait for the next one
			return c.writeHeldVideo(nil)
		}
		const final = false
		return c.emitAudioParts(final)
	}
	const endsPart = false
	return c.addAudio(endsPart)
}

// videoIsPaused reports whether video has been missing for so long that audio must continue without
// it. Audio counts towards the pause only once it is ahead of the video.
func (c *Cutter) videoIsPaused() bool {
	a, v := c.audio, c.video
	ahead := a.written - a.ticks(v.duration(v.written))
	return min(c.audioSinceVideo, ahead) > a.ticks(videoPauseThreshold+c.partTarget)
}

// planAudio chooses the number of audio frames per chunk from the frame duration.
func (c *Cutter) planAudio() {
	if c.plannedFrameTicks == c.audio.frameTicks {
		return
	}
	c.plannedFrameTicks = c.audio.frameTicks
	frame := c.audio.duration(c.audio.frameTicks)
	c.framesPerAudioOnlyChunk = audioFramesPerChunk(frame, c.partTarget)
	if c.video == nil && c.cfg.SingleAudioFrames {
		c.framesPerAudioOnlyChunk = 1
	}
	if c.video == nil && !c.targetsFixed { // the target is not published yet, so fit it to whole chunks
		c.partTarget = adjustTarget(c.partTarget, time.Duration(c.framesPerAudioOnlyChunk)*frame)
	}
	// The chunks that accompany video also make up the separate audio-only rendition, so they are
	// sized for that rendition's part target instead of c.partTarget.
	c.framesPerChunk = audioFramesPerChunk(frame, c.audioPartTarget)
}

// queueAudio puts a unit into the queue as a sample of the given duration.
func (c *Cutter) queueAudio(u *media.Unit, duration int64) {
	c.audioQueue.push(cmaf.Sample{Duration: duration, Sync: true, Payload: u.Payload})
	c.audio.advance(u, duration)
}

// emitAudioOnly handles an audio unit in a run without video. It emits each chunk as soon as it is
// complete, and ends the part when another chunk would not fit. length is the duration that the
// unit's sample should get, and target is the part target.
func (c *Cutter) emitAudioOnly(u *media.Unit, length, target int64) error {
	audio := c.audio
	// A sample that was stretched over a gap may be shortened by up to maxShortening to fit into the
	// open part. An ordinary frame is never shortened for that: the part ends early instead.
	maxShortening := audio.allowedLag(target)
	if length == audio.frameTicks {
		maxShortening = 0
	}
	if overflows(c.part.audioTicks+c.audioQueue.length, length, target, maxShortening) {
		const final = false
		if err := c.endAudioOnly(final); err != nil {
			return err
		}
	}
	c.queueAudio(u, min(length, target-c.part.audioTicks-c.audioQueue.length))

	filled := c.part.audioTicks + c.audioQueue.length
	full := filled+audio.frameTicks > target
	if len(c.audioQueue.samples) < c.framesPerAudioOnlyChunk && !full {
		return nil
	}
	// End the part if no further frame fits, or if it is long enough (85% of the target) and no
	// further whole chunk fits.
	hasRoomForChunk := filled+int64(c.framesPerAudioOnlyChunk)*audio.frameTicks <= target
	endsPart := full || (isLongEnough(filled, target) && !hasRoomForChunk)
	ends := endFlags{part: endsPart, segment: endsPart && c.segmentEnds(audio.duration(filled))}
	return c.emitAudio(len(c.audioQueue.samples), c.framesPerAudioOnlyChunk, ends)
}

// endAudioOnly closes the open part of a run without video. final is set at the end of the run, and
// ends the segment too.
func (c *Cutter) endAudioOnly(final bool) error {
	length := c.audio.duration(c.part.audioTicks + c.audioQueue.length)
	ends := endFlags{part: true, segment: final || c.segmentEnds(length)}
	err := c.emitAudio(len(c.audioQueue.samples), c.framesPerAudioOnlyChunk, ends)
	c.closePart()
	return err
}

// addAudio adds the audio that is due to the open part. It emits only whole chunks unless endsPart
// is set, which means that the part is about to close.
func (c *Cutter) addAudio(endsPart bool) error {
	if len(c.audioQueue.samples) == 0 || c.part.videoTicks == 0 {
		return nil
	}
	n := c.dueAudioFrames(c.video.written)
	if !endsPart {
		n -= n % c.framesPerChunk
	}
	return c.emitAudio(n, c.framesPerChunk, endFlags{})
}

// dueAudioFrames returns how many queued audio frames belong in the open part. The argument is a
// time on the video's written clock. A frame is due if it starts before that time, or if the queue
// exceeds maxQueuedAudio. If the segment has no room for all due frames, dueAudioFrames stops early
// and marks the segment as full.
func (c *Cutter) dueAudioFrames(videoTime int64) int {
	audio := c.audio
	until := audio.ticks(c.video.duration(videoTime))
	limit := audio.ticks(maxQueuedAudio)
	queued := c.audioQueue.length
	room := audio.ticks(segmentLimit) - c.segment.audioTicks
	for i := range c.audioQueue.samples {
		frameStart := audio.written - queued
		if frameStart >= until && queued <= limit {
			return i
		}
		length := c.audioQueue.samples[i].Duration
		room -= length
		if room <= 0 {
			c.segment.full = true
			return i
		}
		queued -= length
	}
	return len(c.audioQueue.samples)
}

// emitAudioParts closes the open part and emits the queued audio as parts without video. If final
// is set (the run ends), it emits everything and the last chunk ends the segment. Otherwise it emits
// only whole parts, and the remainder waits for video or more audio.
func (c *Cutter) emitAudioParts(final bool) error {
	audio := c.audio
	target := audio.ticks(c.partTarget)
	if c.part.videoTicks > 0 {
		// Include the audio that would have fitted in a full part, to avoid a tiny extra part for
		// the last frame or two.
		partStart := audio.ticks(c.video.duration(c.video.written - c.part.videoTicks))
		fitsOpenPart := audio.written <= partStart+target
		fitsSegment := c.segment.audioTicks+c.audioQueue.length < audio.ticks(segmentLimit)
		if final && fitsOpenPart && fitsSegment {
			return c.emitAudio(len(c.audioQueue.samples), c.framesPerChunk, endFlags{part: true, segment: true})
		}
		// More parts follow, and only the last part of a segment may be short.
		endsSegment := !isLongEnough(c.partLength(), c.partTarget)
		if err := c.endPart(endsSegment); err != nil {
			return err
		}
	}
	for len(c.audioQueue.samples) > 0 {
		// This part may last until one part target after the previous part's end. room is the time
		// from the start of the queued audio to that deadline. Audio that arrived late starts before
		// the previous part's end, so room is capped at two part targets. Otherwise the part could
		// grow as large as a segment.
		start := audio.written - c.audioQueue.length
		deadline := audio.ticks(c.lastPartEnd) + target
		room := min(deadline-start, 2*target)
		if !final && c.audioQueue.length+audio.frameTicks <= room {
			return nil // another frame would fit, so wait for it
		}
		n, length := c.audioQueue.framesWithin(room) // at least one, even if there is no room
		if c.segment.audioTicks+length >= audio.ticks(segmentLimit) {
			c.closeSegment()
		}
		isLast := final && n == len(c.audioQueue.samples)
		_, partDuration := c.audioSpan(length, start+length)
		ends := endFlags{part: true, segment: isLast || c.segmentEnds(partDuration)}
		if err := c.emitAudio(n, c.framesPerAudioOnlyChunk, ends); err != nil {
			return err
		}
	}
	return nil
}

// audioSpan returns the start and duration of a part without video, given the length and end time
// of its audio in ticks. In a run with video, these can differ from the audio's own times, because
// the part normally starts where the previous part ended.
func (c *Cutter) audioSpan(audioTicks, end int64) (start, length time.Duration) {
	start, length = c.audio.duration(end-audioTicks), c.audio.duration(audioTicks)
	if c.video == nil {
		return start, length
	}
	return media.AudioPartSpan(start, length, c.lastPartEnd, c.partTarget)
}

// emitAudio emits the first n queued frames, in chunks of at most framesPerChunk frames. The end
// flags are set on the last chunk.
func (c *Cutter) emitAudio(n, framesPerChunk int, flags endFlags) error {
	for n > 0 {
		k := min(n, framesPerChunk)
		n -= k
		samples := c.audioQueue.samples[:k]
		length := int64(0)
		for i := range samples {
			length += samples[i].Duration
		}
		start := c.audio.written - c.audioQueue.length
		c.part.audioTicks += length
		c.part.audioEnd = start + length
		c.segment.audioTicks += length
		chunkFlags := endFlags{}
		if n == 0 {
			chunkFlags = flags
		}
		if err := c.emit(c.audio, start, samples, nil, chunkFlags); err != nil {
			return err
		}
		c.audioQueue.drop(k, length)
	}
	return nil
}
