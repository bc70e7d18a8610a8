package normalize

import (
	"math"
	"slices"
)

// intervalHistory is how many frame intervals are kept: half a second at 30 fps, enough to average
// out millisecond rounding.
const intervalHistory = 15

// steadyIntervals is how many intervals show that a low frame rate is not just a quiet start.
const steadyIntervals = 60

// maxOvershootMillis is how far a frame may last beyond the time of the next one, which is then
// presented that much too late.
const maxOvershootMillis = 70

// frameEstimator predicts a frame's duration from the preceding frame intervals.
type frameEstimator struct {
	ring  [intervalHistory]int32 // milliseconds
	count int                    // intervals recorded
	// shortest is the shortest interval ever seen, in milliseconds, or 0 before the first.
	shortest int64
}

// add records an interval in milliseconds. Intervals over 2 s are pauses, and those too short
// for maxFrameRate come from the backlog after a stall, so neither is typical.
func (e *frameEstimator) add(ms int64) {
	if ms > 0 && (e.shortest == 0 || ms < e.shortest) {
		e.shortest = ms
	}
	if ms >= 1000/maxFrameRate && ms <= 2000 {
		e.ring[e.count%intervalHistory] = int32(ms)
		e.count++
	}
}

// typicalInterval returns the typical interval in milliseconds, or 0 if fewer than three are known.
// It averages the intervals within 1 ms of the median, because rounding biases the median itself
// (at 30 fps, the median of 33, 33 and 34 is 1% short). As the median, it uses the element just
// below the middle of the sorted intervals. That element is less likely to be a pause: with a
// variable frame rate, two out of three intervals may be pauses.
func (e *frameEstimator) typicalInterval() float64 {
	n := min(e.count, intervalHistory)
	if n < 3 {
		return 0
	}
	sorted := e.ring
	slices.Sort(sorted[:n])
	median := sorted[n/2-1]
	sum, count := 0, 0
	for _, d := range sorted[:n] {
		if d >= median-1 && d <= median+1 {
			sum += int(d)
			count++
		}
	}
	return float64(sum) / float64(count)
}

// predict returns a frame's duration in videoTimescale ticks. It uses the first declared rate (in
// fps) that is within 10% of the measured rate. If no declared rate is that close, it uses the
// measured rate. Without a measurement it uses the first valid declared rate, or 30 fps.
func (e *frameEstimator) predict(declared ...float64) int64 {
	measured := e.typicalInterval() * videoTimescale / 1000
	for _, rate := range declared {
		if rate < minFrameRate || rate > maxFrameRate {
			continue
		}
		ticks := videoTimescale / rate
		if measured == 0 || math.Abs(ticks-measured) <= measured/10 {
			return int64(math.Round(ticks))
		}
	}
	if measured == 0 {
		return videoTimescale / 30
	}
	return int64(math.Round(measured))
}

// safeDuration returns the duration of a frame for a predicted interval, both in ticks. A frame is
// written before the next one arrives, and cannot be shortened later. If the next frame may come
// more than maxOvershootMillis earlier than predicted, the duration is therefore the shortest
// possible interval, but at least 1/60 s. declared holds the declared frame rates.
func (e *frameEstimator) safeDuration(interval int64, declared ...float64) int64 {
	minTicks := interval
	if e.shortest > 0 {
		minTicks = min(minTicks, e.shortest*ticksPerMilli)
	}
	// A declared rate also shows how soon the next frame may come. But many cameras declare more
	// than they send, so the rates are ignored once steadyIntervals have been measured, unless the
	// interval exceeds the longest MP4 sample that the segmenter can write (maxSampleTicks).
	if interval > maxSampleTicks || e.count < steadyIntervals {
		for _, rate := range declared {
			if rate >= minFrameRate && rate <= maxFrameRate {
				minTicks = min(minTicks, int64(videoTimescale/rate))
			}
		}
	}
	if interval-minTicks <= maxOvershootMillis*ticksPerMilli {
		return interval
	}
	return max(minTicks, videoTimescale/60)
}
