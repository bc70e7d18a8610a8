package normalize

import "math"

const (
	// maxDrift (2 %) is the largest rate at which the encoder's timestamps are corrected. Shoal's
	// player can slow down by 4 %, so it keeps its buffer even if the audio is 2 % too slow.
	maxDrift = 0.02
	// driftToleranceMillis is the drift that is left uncorrected. Rounding timestamps to 1 ms never
	// exceeds it, so the video of an exact encoder keeps its timestamps.
	driftToleranceMillis = 2
	// maxSyncErrorMillis is how far the correction may fall behind before audio frames are inserted
	// or dropped instead. It leaves a margin to the 40 ms that lip sync tolerates (EBU R37).
	maxSyncErrorMillis = 25
	// meanMillis is the time constant of the moving average audioClock.mean. It is short enough
	// that a drift of 1 % never puts a frame's lead minStepFrames away from the mean, where the
	// drift would be mistaken for a gap.
	meanMillis = 450
	// warmupMillis is how much audio is needed at the start of a run to measure the jitter.
	warmupMillis = 320
	// minWarmupGapMillis is the smallest gap that is filled with silence during the warm-up. A
	// smaller gap is treated as drift, so the video's timestamps are moved instead.
	minWarmupGapMillis = 40
	// minStepJitter is the smallest gap or overlap, as a multiple of the jitter's spread.
	minStepJitter = 1.25
	// roundingMillis is how much rounding alone can make the leads of two frames differ, plus a
	// margin.
	roundingMillis = 3
	// minStepFrames is the smallest gap or overlap, in frames. It exceeds one half, so that the
	// remainder of a filled gap does not count as an overlap.
	minStepFrames = 0.6
)

// audioClock compares the encoder's timestamps with the number of audio samples. A frame's lead is
// its timestamp minus its position in the output. The lead changes for three reasons:
//
//   - Drift changes it slowly, because the sound card has its own crystal. The correction follows
//     it, which moves the video.
//   - Jitter makes it vary around its mean, and is ignored.
//   - A gap or an overlap is a step after which it stays at its new level. The caller undoes the
//     step by inserting or dropping frames.
//
// All values are in milliseconds.
type audioClock struct {
	// correction is subtracted from all of the encoder's timestamps.
	correction int64
	allowance  float64 // by how much the correction may change now; grows at the rate maxDrift

	// Per-run state.
	span   float64 // audio observed so far
	mean   float64 // of the lead
	jitter jitterMeter
}

func (c *audioClock) beginRun() {
	*c = audioClock{correction: c.correction, mean: float64(c.correction)}
}

// observe records the lead of an emitted frame, and adjusts the correction.
func (c *audioClock) observe(lead, duration float64) {
	c.jitter.add(lead)
	if !c.isWarmingUp() && c.isStep(lead, duration) {
		lead = c.mean // a stall of the encoder must not move the video
	}
	c.span += duration
	c.mean += (lead - c.mean) * duration / min(c.span, meanMillis)

	// Move the correction toward the mean in steps of 1 ms, no faster than maxDrift allows.
	c.allowance = min(c.allowance, 1) + maxDrift*duration
	for c.allowance >= 1 && math.Abs(c.syncError()) > driftToleranceMillis {
		c.allowance--
		c.correction += int64(math.Copysign(1, c.syncError()))
	}
}

func (c *audioClock) isWarmingUp() bool { return c.span < warmupMillis }

// syncError returns how far the audio plays ahead of the video.
func (c *audioClock) syncError() float64 { return c.mean - float64(c.correction) }

// isStep reports whether the lead of a frame with the given duration is further from the mean than
// jitter and drift explain.
func (c *audioClock) isStep(lead, duration float64) bool {
	if c.isWarmingUp() {
		return c.span > 0 && lead-c.mean > minWarmupGapMillis
	}
	distance := math.Abs(lead - c.mean)
	if distance <= max(minStepFrames*duration, roundingMillis) {
		return false
	}
	return distance > minStepJitter*c.jitter.spread()
}

// confirms reports whether a later frame's lead has stayed on the same side of the mean as a step.
// step is the lead of the frame at which the lead changed abruptly. The later lead must be at least
// half as far from the mean, and further than jitter explains.
func (c *audioClock) confirms(step, later float64) bool {
	if c.isWarmingUp() {
		return math.Abs(later-step) <= roundingMillis // the jitter is unknown, so allow none
	}
	margin := max(minStepJitter*c.jitter.spread(), math.Abs(step-c.mean)/2)
	if step < c.mean {
		return c.mean-later > margin
	}
	return later-c.mean > margin
}

// confirmations returns how many frames must confirm a step. If there may be jitter, it takes
// several, because one or two could agree with the step by chance.
func (c *audioClock) confirmations() int {
	if !c.isWarmingUp() && c.jitter.spread() == 0 {
		return 1
	}
	return 4
}

// isBehind reports whether the correction has failed to follow the mean lead, in either direction,
// by more than a frame of the given duration and more than maxSyncErrorMillis. That happens if the
// drift exceeds maxDrift, or if jitter has hidden gaps or overlaps.
func (c *audioClock) isBehind(duration float64) bool {
	distance := math.Abs(c.syncError())
	if c.span < meanMillis || distance <= max(maxSyncErrorMillis, duration) {
		return false
	}
	return distance > c.jitter.spread()/2
}

// shift accounts for a frame that was inserted or dropped because of isBehind, which changes all
// later leads by the given amount.
func (c *audioClock) shift(by float64) {
	c.mean += by
	c.jitter.lastLead += by
}
