package cutter

import (
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/segmenter/cmaf"
)

const (
	// pauseAfter, plus one part target, is how much audio must arrive beyond the last video frame
	// before audio forms parts on its own. Video up to 0.5 s late still fills the time (later video
	// starts a new run), and some encoders interleave tracks a second at a time.
	pauseAfter = time.Second
	// maxHeld limits how much early audio waits for its video. The excess goes into the open part.
	maxHeld = 1500 * time.Millisecond
	// maxPending limits held audio in every case. No known encoder reaches it.
	maxPending = 5 * time.Second
)

// queue holds the audio frames that are not in a chunk yet, oldest first.
type queue struct {
	samples []cmaf.Sample
	length  int64 // sum of their durations
}

func (q *queue) push(s cmaf.Sample) {
	q.samples = append(q.samples, s)
	q.length += s.Duration
}

// drop removes the first n frames, whose durations add up to length.
func (q *queue) drop(n int, length int64) {
	q.samples = slices.Delete(q.samples, 0, n)
	q.length -= length
}

// sound handles a unit of the audio track.
func (c *Cutter) sound(u *media.Unit) error {
	a := c.audio
	c.arrive(a, u)
	c.planAudio()
	target := a.ticks(c.target)
	length := a.nominal(u, target)
	if c.video == nil {
		return c.soundAlone(u, length, target)
	}
	c.hold(u, min(length, target))
	c.quiet += a.last
	if c.videoPauses() || c.held.length > a.ticks(maxPending) {
		return c.soundParts(false)
	}
	return c.addSound(false)
}

// videoPauses reports whether video has been missing for so long that audio must continue without
// it. Audio that is only catching up with the video does not count.
func (c *Cutter) videoPauses() bool {
	a, v := c.audio, c.video
	ahead := a.written - a.ticks(v.time(v.written))
	return min(c.quiet, ahead) > a.ticks(pauseAfter+c.target)
}

// planAudio chooses the number of audio frames per chunk from the frame duration.
func (c *Cutter) planAudio() {
	if c.planned == c.audio.frame {
		return
	}
	c.planned = c.audio.frame
	frame := c.audio.time(c.audio.frame)
	c.alone = audioChunk(frame, c.target)
	if c.video == nil && !c.fixed {
		c.target = raise(c.target, time.Duration(c.alone)*frame)
	}
	c.chunk = audioChunk(frame, c.audioTarget)
}

// hold puts a unit into the queue as a sample of the given duration.
func (c *Cutter) hold(u *media.Unit, duration int64) {
	c.held.push(cmaf.Sample{Duration: duration, Sync: true, Payload: u.Payload})
	c.audio.advance(duration)
}

// soundAlone handles an audio unit in a run without video. It emits each chunk as soon as it is
// complete, and ends the part when another chunk would not fit.
func (c *Cutter) soundAlone(u *media.Unit, length, target int64) error {
	a := c.audio
	if overflows(c.part.sound+c.held.length, length, target, a.lag(target)) {
		if err := c.endAlone(false); err != nil {
			return err
		}
	}
	c.hold(u, min(length, target-c.part.sound-c.held.length))

	filled := c.part.sound + c.held.length
	full := filled+a.frame > target
	if len(c.held.samples) < c.alone && !full {
		return nil
	}
	ends := full || enough(filled, target) && filled+int64(c.alone)*a.frame > target
	return c.emitSound(len(c.held.samples), c.alone, flags{part: ends, segment: ends && c.segmentEnds(a.time(filled))})
}

// endAlone closes the open part of a run without video. If final is set, it also ends the segment.
func (c *Cutter) endAlone(final bool) error {
	length := c.audio.time(c.part.sound + c.held.length)
	err := c.emitSound(len(c.held.samples), c.alone, flags{part: true, segment: final || c.segmentEnds(length)})
	c.closePart()
	return err
}

// addSound adds the audio that is due to the open part. It emits only whole chunks unless ends is
// set, which means that the part is about to close.
func (c *Cutter) addSound(ends bool) error {
	if len(c.held.samples) == 0 || c.part.pictures == 0 {
		return nil
	}
	n := c.due(c.video.written)
	if !ends {
		n -= n % c.chunk
	}
	return c.emitSound(n, c.chunk, flags{})
}

// due returns how many held frames belong in the open part: those that start before video, a time
// on the video's written clock, and those in excess of maxHeld. If the segment has no room for them
// all, due stops early and marks the segment as full.
func (c *Cutter) due(video int64) int {
	a := c.audio
	until, most, held := a.ticks(c.video.time(video)), a.ticks(maxHeld), c.held.length
	room := a.ticks(limit) - c.segment.sound
	for i := range c.held.samples {
		if a.written-held >= until && held <= most {
			return i
		}
		length := c.held.samples[i].Duration
		if room -= length; room <= 0 {
			c.segment.full = true
			return i
		}
		held -= length
	}
	return len(c.held.samples)
}

// soundParts closes the open part and emits the held audio as audio-only parts. If final is set, it
// emits everything and the last chunk ends the segment. Otherwise it emits only whole parts, and
// the remainder waits for video or more audio.
func (c *Cutter) soundParts(final bool) error {
	a := c.audio
	target := a.ticks(c.target)
	if c.part.pictures > 0 {
		// Include the audio that would have fitted in a full part, to avoid a tiny extra part for
		// the last frame or two.
		end := a.ticks(c.video.time(c.video.written-c.part.pictures)) + target
		if final && a.written <= end && c.segment.sound+c.held.length < a.ticks(limit) {
			return c.emitSound(len(c.held.samples), c.chunk, flags{part: true, segment: true})
		}
		// More parts follow, and only the last part of a segment may be short.
		if err := c.endPart(!enough(c.partLength(), c.target)); err != nil {
			return err
		}
	}
	for len(c.held.samples) > 0 {
		// Audio that arrived too late for earlier parts is included without counting towards the
		// target. At most one part's worth is exempt, or the part could grow as large as a segment.
		start := a.written - c.held.length
		room := target + min(a.ticks(c.end)-start, target)
		if !final && c.held.length+a.frame <= room {
			return nil
		}
		n, length := 1, c.held.samples[0].Duration
		for n < len(c.held.samples) && length+c.held.samples[n].Duration <= room {
			length += c.held.samples[n].Duration
			n++
		}
		if c.segment.sound+length >= a.ticks(limit) {
			c.closeSegment()
		}
		last := final && n == len(c.held.samples)
		err := c.emitSound(n, c.alone, flags{part: true, segment: last || c.segmentEnds(c.soundLength(length, start+length))})
		if err != nil {
			return err
		}
	}
	return nil
}

// soundLength returns the duration of a part without video, given the length and end time of its
// audio in ticks. If the run has video, the part is measured from the end of the previous part,
// wherever its own first frame starts.
func (c *Cutter) soundLength(sound, end int64) time.Duration {
	length := c.audio.time(sound)
	if c.video == nil {
		return length
	}
	if n := c.audio.time(end) - c.end; n > 0 && n <= c.target {
		return n
	}
	return min(length, c.target)
}

// emitSound emits the first n held frames in chunks of at most size frames. The flags go to the last chunk.
func (c *Cutter) emitSound(n, size int, f flags) error {
	for n > 0 {
		k := min(n, size)
		n -= k
		samples := c.held.samples[:k]
		length := int64(0)
		for i := range samples {
			length += samples[i].Duration
		}
		start := c.audio.written - c.held.length
		c.part.sound += length
		c.part.end = start + length
		c.segment.sound += length
		now := flags{}
		if n == 0 {
			now = f
		}
		if err := c.emit(c.audio, start, samples, nil, now); err != nil {
			return err
		}
		c.held.drop(k, length)
	}
	return nil
}
