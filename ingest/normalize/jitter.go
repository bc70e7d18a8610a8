package normalize

import "slices"

const (
	// jitterFrames is how many frames jitter is measured over.
	jitterFrames = 128
	// jitterOutliers is the share of frames, as a divisor, that the measurement ignores. Occasional
	// overlaps and stalls would otherwise count as jitter, and hide the gaps that follow.
	jitterOutliers = 16
)

// jitterMeter estimates the range within which the leads of audio frames vary (see audioClock). It
// looks only at how far the lead falls, so that gaps, which raise it, never count.
type jitterMeter struct {
	// falls is a ring with an element for each frame: how far the lead has fallen without a break, up
	// to that frame. The element is 0 if the lead did not fall at that frame.
	falls    [jitterFrames]float64
	frames   int64
	lastLead float64
	fall     float64 // the newest element of falls
}

func (m *jitterMeter) add(lead float64) {
	if fall := m.lastLead - lead; m.frames > 0 && fall > roundingMillis {
		m.fall += fall
	} else {
		m.fall = 0
	}
	m.falls[m.frames%jitterFrames] = m.fall
	m.frames++
	m.lastLead = lead
}

// spread returns the estimate in milliseconds.
func (m *jitterMeter) spread() float64 {
	sorted := m.falls
	slices.Sort(sorted[:])
	outliers := min(m.frames, jitterFrames) / jitterOutliers
	return sorted[jitterFrames-1-outliers]
}
