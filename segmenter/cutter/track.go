package cutter

import (
	"time"

	"shoal/internal/media"
)

// A sample is a frame as it is written to a segment. Samples normally follow each other without
// gaps, so a late frame is absorbed by giving its sample a longer duration. A sample must fit into
// a part, however. If it cannot be made long enough, the written timestamps fall behind the
// encoder's. That difference is the lag, and the following samples are lengthened to recover it.
// Meanwhile, composition offsets keep the frames at their presentation times.

const (
	// videoSlack is how far a video frame may deviate from the written clock before its sample
	// duration is adjusted. RTMP timestamps are whole milliseconds, and uniform durations matter
	// more than one millisecond of accuracy.
	videoSlack = time.Millisecond
	// audioSlack is the equivalent of videoSlack for audio frames. An AAC frame has a fixed
	// duration, so writing a different duration causes a gap or an overlap. Some encoders use
	// capture times, which vary by a few milliseconds, and lip sync tolerates 40 ms (EBU R37).
	audioSlack = 10 * time.Millisecond

	// maxLag is how far a written clock may lag in order to keep parts full. If a unit is later than
	// that, the producer of the units fills the pause or starts a new run.
	maxLag = 500 * time.Millisecond
	// maxReorderedLag replaces maxLag for reordered video, whose pauses cannot be filled between
	// B-frames.
	maxReorderedLag = maxQueuedAudio
	// maxEarly is how early a frame may be presented, so that a small lag needs no composition
	// offsets. Lip sync tolerates it (EBU R37).
	maxEarly = 40 * time.Millisecond
	// maxSlowLag replaces maxLag for frames so long that later frames cannot recover the lag.
	maxSlowLag = 100 * time.Millisecond
)

// track is one track of the current run. Its written clock is the decode time of the next sample,
// which can lag behind the encoder's timestamps. Times are in the track's timescale.
type track struct {
	media.Track
	slack  int64 // videoSlack or audioSlack, in ticks
	padded bool  // repeated frames pad the end of the run; see bframes.IsPadded

	base            int64 // time zero of the run on the written clock
	written         int64 // decode time of the next sample
	started         bool  // a unit has arrived
	frameTicks      int64 // frame duration, from the most recent unit that specified a duration
	lastSampleTicks int64 // duration of the last sample
	reordered       bool  // decode order differs from presentation order
	presentationEnd int64 // latest presentation end time; the next run starts after it
	unrecordedEnd   int64 // end of the last sample that must not be recorded
}

func newTrack(t media.Track, runStart time.Duration) *track {
	slack := videoSlack
	if t.Kind() == media.Audio {
		slack = audioSlack
	}
	// Round up, so that the clock never goes backwards.
	base := ticks(runStart, t.Timescale)
	for media.TicksToDuration(base, t.Timescale) < runStart {
		base++
	}
	// The slack gets one more tick, because ticks rounds down.
	return &track{
		Track: t, slack: ticks(slack, t.Timescale) + 1,
		base: base, written: base, frameTicks: t.Codec.FrameTicks(t.Timescale),
	}
}

// ticks converts a duration to the track's timescale, rounding down.
func (t *track) ticks(d time.Duration) int64 { return ticks(d, t.Timescale) }

// duration converts ticks of the track's timescale to a duration.
func (t *track) duration(n int64) time.Duration { return media.TicksToDuration(n, t.Timescale) }

// recordArrival updates the track for a new unit. The track's first unit in a run starts its clock,
// because one track may start later than the other.
func (t *track) recordArrival(u *media.Unit) {
	if !t.started {
		t.started = true
		t.written = max(t.base, t.base+u.DTS)
	}
	if u.Duration > 0 {
		t.frameTicks = u.Duration
	} else if t.frameTicks <= 0 {
		t.frameTicks = max(1, int64(t.Timescale)/25) // assume 25 frames per second
	}
	t.reordered = t.reordered || u.PTS != u.DTS
}

// nominalDuration returns the sample duration that makes a unit last until the next unit is due. If
// the unit is very late, it first advances the written clock to leave a gap (see gapBefore). limit
// is the maximum sample duration, which the caller enforces.
func (t *track) nominalDuration(u *media.Unit, limit int64) int64 {
	lateTicks := t.base + u.DTS - t.written
	gap := t.gapBefore(lateTicks, limit)
	t.written += gap
	lateTicks -= gap
	if -t.slack <= lateTicks && lateTicks <= t.slack {
		return t.frameTicks
	}
	return max(1, lateTicks+t.frameTicks)
}

// frameFillsPart reports whether one frame fills a part, which leaves later frames no room to
// recover lag. target is the part target in ticks, which is also the maximum sample duration.
func (t *track) frameFillsPart(target int64) bool { return isLongEnough(t.frameTicks, target) }

// allowedLag returns how far the written clock may lag.
func (t *track) allowedLag(target int64) int64 {
	if t.frameFillsPart(target) {
		return t.ticks(maxSlowLag)
	}
	return t.ticks(maxLag)
}

// gapBefore returns the gap to leave in decode time before a late sample. A gap is needed if even a
// sample of the maximum duration would leave too much lag.
//
// At normal frame rates, the clock catches up over the next few samples, so a lag within maxLag
// results in longer samples instead of a gap. If each frame fills a part, the clock would never
// catch up. The gap for such frames is limited to the duration of the previous sample. Media Source
// Extensions treat a decode time step of more than two samples as a discontinuity, and drop
// everything until the next keyframe (section 3.5.8, coded frame processing).
func (t *track) gapBefore(lateTicks, limit int64) int64 {
	// remainingLag is the lag that would be left after a sample of the maximum duration.
	remainingLag := lateTicks + t.frameTicks - limit
	gap := remainingLag - t.ticks(maxLag)
	if t.reordered {
		gap = remainingLag - t.ticks(maxReorderedLag)
	}
	if t.frameFillsPart(limit) {
		gap = max(gap, min(remainingLag-t.ticks(maxSlowLag), t.lastSampleTicks))
	}
	return max(0, min(gap, lateTicks))
}

// compositionOffset returns the composition offset (presentation minus decode time) of the next
// sample. Reordered frames keep the encoder's exact presentation time, because a lagging written
// clock could otherwise change their order. Other frames are presented at their decode time, which
// leaves no gaps, unless that is more than maxEarly too early. An offset that is negative only
// through rounding becomes 0, because ffmpeg shifts a whole track for a single negative offset.
func (t *track) compositionOffset(u *media.Unit) int64 {
	offset := t.base + u.PTS - t.written
	if !t.reordered {
		offset = max(0, offset-t.ticks(maxEarly))
	}
	if -t.slack <= offset && offset < 0 {
		return 0
	}
	const limit = 1<<31 - 1
	return min(max(offset, -limit), limit)
}

// advance moves the written clock past the sample of a unit.
func (t *track) advance(u *media.Unit, duration int64) {
	t.written += duration
	t.lastSampleTicks = duration
	if u.Unrecorded {
		t.unrecordedEnd = t.written
	}
}
