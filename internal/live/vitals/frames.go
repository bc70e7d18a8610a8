package vitals

import (
	"slices"
	"time"
)

const (
	// intervalSamples is the number of frame intervals from which the usual interval is computed,
	// about a second's worth.
	intervalSamples = 32
	// minIntervalSamples is the minimum number of intervals that this computation needs.
	minIntervalSamples = 8
	// longKeyframeInterval is the keyframe interval above which HLS segments have to start without
	// a keyframe, plus a tolerance for timestamps rounded to milliseconds.
	longKeyframeInterval = 2500*time.Millisecond + 20*time.Millisecond
	// keyframeIntervalSpan is the number of seconds for which a keyframe interval stays relevant.
	keyframeIntervalSpan = 120
	// maxFrameInterval is how long frames may be repeated before the video counts as paused.
	maxFrameInterval = 500 * time.Millisecond
)

// frameTiming measures the intervals between video frames and between keyframes, in media time. A
// run is a series of frames with continuous timestamps. The "usual" interval is medianInterval.
type frameTiming struct {
	timescale   int64
	hasPrevious bool  // the run has a previous frame
	previousDTS int64 // decode time of the previous frame

	intervals      [256]uint32 // ring of frame intervals, in ticks
	count          int         // intervals so far
	pendingCount   int         // intervals in the current second, which countIrregular has yet to examine
	medianInterval uint32      // 0 if not yet known

	sinceKeyframe        int64 // media time since the last keyframe, in ticks
	maxSinceKeyframe     int64 // the maximum of sinceKeyframe in the current second
	hasKeyframe          bool  // the run has had a keyframe, so the next interval is valid
	started              bool  // a frame has arrived since the encoder connected
	keyframeIntervals    [6]keyframeInterval
	lastKeyframeInterval time.Duration // the last keyframe interval
}

// keyframeInterval is a keyframe interval and the second in which it ended.
type keyframeInterval struct {
	length    time.Duration
	endSecond int64
}

// begin starts a run, whose timestamps are unrelated to the previous run's.
func (t *frameTiming) begin(timescale uint32) {
	t.hasPrevious, t.hasKeyframe = false, false
	t.timescale = int64(timescale)
}

// add records a frame that arrived in the given second.
func (t *frameTiming) add(dts int64, isKeyframe bool, second int64) {
	if t.hasPrevious {
		d := dts - t.previousDTS
		t.intervals[t.count%len(t.intervals)] = uint32(min(max(d, 0), 1<<32-1))
		t.count++
		t.pendingCount = min(t.pendingCount+1, len(t.intervals))
		t.sinceKeyframe += d
	}
	t.hasPrevious, t.previousDTS = true, dts
	if !t.started && !isKeyframe {
		// Package ingest/normalize has already waited for noKeyframeTimeout before it passed on
		// this first frame, which is not a keyframe. Count that wait as time without a keyframe.
		t.sinceKeyframe = int64(noKeyframeTimeout/time.Second) * t.timescale
	}
	t.started = true
	if !isKeyframe {
		t.maxSinceKeyframe = max(t.maxSinceKeyframe, t.sinceKeyframe)
		return
	}
	if t.hasKeyframe {
		t.lastKeyframeInterval = t.toDuration(t.sinceKeyframe)
		copy(t.keyframeIntervals[1:], t.keyframeIntervals[:])
		t.keyframeIntervals[0] = keyframeInterval{t.lastKeyframeInterval, second}
	}
	t.hasKeyframe, t.sinceKeyframe = true, 0
}

// countIrregular ends a second: it updates the usual interval, resets maxSinceKeyframe, and counts
// the second's missing and irregular frames in s. It reports whether the frame rate has changed, in
// which case the recent counts are wrong.
func (t *frameTiming) countIrregular(s *secondStats) (changed bool) {
	t.maxSinceKeyframe = t.sinceKeyframe
	pending := t.pendingCount
	t.pendingCount = 0
	if t.count < minIntervalSamples {
		return false
	}
	previousMedian := int64(t.medianInterval)
	t.medianInterval = t.median()
	usual := int64(t.medianInterval)
	differsByQuarter := usual > previousMedian*5/4 || usual < previousMedian*3/4
	changed = previousMedian > 0 && differsByQuarter && t.isSteady()
	for i := range pending {
		interval := t.recentInterval(i)
		if t.isRegular(interval) {
			continue
		}
		// The 16-bit counters stop at their maximum instead of overflowing.
		addSaturating(&s.irregular, 1)
		// An interval of about n times the usual one means that n-1 frames are missing.
		multiple := (interval + usual/2) / usual
		deviation, tolerance := interval-multiple*usual, max(usual/4, t.tolerance())
		if multiple >= 2 && deviation <= tolerance && deviation >= -tolerance {
			addSaturating(&s.missingFrames, int(min(multiple-1, 1<<16)))
		} else {
			addSaturating(&s.nonMultiple, 1)
		}
	}
	return changed
}

// recentInterval returns the ith most recent frame interval, starting at 0.
func (t *frameTiming) recentInterval(i int) int64 {
	return int64(t.intervals[(t.count-1-i)%len(t.intervals)])
}

func (t *frameTiming) median() uint32 {
	var sorted [intervalSamples]uint32
	samples := min(t.count, intervalSamples)
	for i := range samples {
		sorted[i] = uint32(t.recentInterval(i))
	}
	slices.Sort(sorted[:samples])
	return max(sorted[samples/2], 1)
}

// tolerance returns the tolerance around the usual interval. Rounding to milliseconds causes up to
// 1 ms of jitter, and encoders that timestamp frames on arrival cause more. The tolerance is
// therefore a fifth of the interval, but at least 2.5 ms (1/400 s).
func (t *frameTiming) tolerance() int64 { return max(int64(t.medianInterval)/5, t.timescale/400) }

func (t *frameTiming) isRegular(d int64) bool {
	deviation := d - int64(t.medianInterval)
	return deviation <= t.tolerance() && deviation >= -t.tolerance()
}

// isSteady reports whether at least 7 in 8 of the recent intervals match the usual interval.
func (t *frameTiming) isSteady() bool {
	samples, n := min(t.count, intervalSamples/2), 0
	for i := range samples {
		if t.isRegular(t.recentInterval(i)) {
			n++
		}
	}
	return n*8 >= samples*7
}

// framesLostIn estimates the number of frames lost in a gap of length d between two frames. A gap
// of n usual intervals lacks n-1 frames. The result is capped at 1<<16, because the caller's
// counter has 16 bits.
func (t *frameTiming) framesLostIn(d time.Duration) int {
	if t.medianInterval == 0 || t.timescale == 0 {
		return 0
	}
	return int(min(max(int64(d.Seconds()*float64(t.timescale))/int64(t.medianInterval)-1, 0), 1<<16))
}

// rate returns the recent average frame rate, or 0 if it is unknown.
func (t *frameTiming) rate() float64 {
	samples := min(t.count, 2*intervalSamples)
	var total int64
	for i := range samples {
		total += t.recentInterval(i)
	}
	if samples < minIntervalSamples || total == 0 {
		return 0
	}
	return float64(samples) * float64(t.timescale) / float64(total)
}

// currentKeyframeInterval returns the last keyframe interval, or the time since the last keyframe
// if that is longer.
func (t *frameTiming) currentKeyframeInterval() time.Duration {
	return max(t.lastKeyframeInterval, t.toDuration(t.sinceKeyframe))
}

// meanLongKeyframeInterval returns the mean of the recent keyframe intervals that were too long,
// or 0 if there were fewer than two.
func (t *frameTiming) meanLongKeyframeInterval(currentSecond int64) time.Duration {
	var n, total time.Duration
	for _, k := range t.keyframeIntervals {
		if k.length > longKeyframeInterval && currentSecond-k.endSecond < keyframeIntervalSpan {
			n, total = n+1, total+k.length
		}
	}
	if n < 2 {
		return 0
	}
	return total / n
}

func (t *frameTiming) toDuration(ticks int64) time.Duration {
	if t.timescale == 0 {
		return 0
	}
	return time.Duration(ticks/t.timescale)*time.Second + time.Duration(ticks%t.timescale*int64(time.Second)/t.timescale)
}
