package vitals

import "slices"

const (
	// limitSpan is the number of seconds over which the bit rate is compared with the limit. Ingest
	// enforces the limit over the same period.
	limitSpan = 10
	// A rate of earlyExcess times the limit is reported after only earlySpan seconds, so that the
	// warning appears before the encoder is disconnected.
	earlySpan, earlyExcess = 2, 1.5
	// The usual bit rate is the median of the last usualSpan seconds. It is computed only if there
	// are at least minUsualSpan seconds of data.
	usualSpan, minUsualSpan = 60, 20
	// collapseSpan is the number of seconds for which the bit rate must be low.
	collapseSpan = 3
	// The bit rate has collapsed if it is below 40 % of the usual rate and no single second reaches
	// 60 %. It has recovered at 60 %.
	collapseRatio, recoveryRatio = 0.4, 0.6
	// minCollapseRate is the lowest usual rate, in bit/s, for which a collapse is reported.
	minCollapseRate = 32_000
	// newNormalSeconds is the number of seconds after which a low rate becomes the new usual rate.
	newNormalSeconds = 120
	// lateMillis is how far media time must fall behind, in milliseconds, for frames to count as
	// late.
	lateMillis = 1000
)

// rate returns the bit rate of the last n seconds, including the current second, in bit/s. It
// divides by the elapsed time or the media time, whichever is longer, so that a burst after a stall
// does not look like a high rate.
func (s *secondRing) rate(n, runStart int64) float64 {
	seconds := float64(n)
	if from, ok := s.mediaTime(s.currentSecond-n, runStart); ok {
		to, _ := s.mediaTime(s.currentSecond, runStart)
		seconds = max(seconds, float64(to-from)/1000)
	}
	return float64(s.sum(n).bytes*8) / seconds
}

// mediaTime returns the media time at the end of second n, in milliseconds from an arbitrary
// origin. That is the real time plus the lead, which is how far media time is ahead of real time.
// If nothing arrived in second n, the latest earlier second with media is used. Media time is
// unknown before runStart, the second in which the current run of continuous timestamps began.
func (s *secondRing) mediaTime(n, runStart int64) (ms int64, ok bool) {
	for ; n >= runStart && n > s.currentSecond-chartSpan; n-- {
		if lead := s.at(n).leadMillis; lead != noLead {
			return n*1000 + int64(lead), true
		}
	}
	return 0, false
}

// collapseDetector detects a collapse of the bit rate.
type collapseDetector struct {
	usual float64 // the rate before the current collapse; 0 while there is no collapse
	since int64   // the second in which it collapsed
}

// update reports whether the bit rate has collapsed as of the current second, and returns the
// current and usual rates. firstSecond is the first whole second since the encoder connected.
func (d *collapseDetector) update(s *secondRing, firstSecond int64) (low bool, actual, usual float64) {
	actual = float64(s.sum(collapseSpan).bytes) * 8 / collapseSpan
	// During a collapse, compare with the rate from before it, until the low rate becomes the norm.
	if d.usual > 0 {
		if s.currentSecond-d.since < newNormalSeconds {
			return actual < recoveryRatio*d.usual, actual, d.usual
		}
		d.usual = 0
	}
	// The usual rate is the median of the n seconds before the last collapseSpan seconds.
	n := min(s.currentSecond-collapseSpan-firstSecond+1, usualSpan)
	if n < minUsualSpan {
		return false, actual, 0
	}
	var sorted [usualSpan]uint32
	for i := range n {
		sorted[i] = s.at(s.currentSecond - collapseSpan - i).bytes
	}
	slices.Sort(sorted[:n])
	usual = float64(sorted[n/2]) * 8
	maxBytes := uint32(0)
	for i := range int64(collapseSpan) {
		maxBytes = max(maxBytes, s.at(s.currentSecond-i).bytes)
	}
	// There is no collapse if the usual rate is tiny, if the average has not fallen far enough, or
	// if one of the last seconds was nearly normal.
	if usual < minCollapseRate || actual >= collapseRatio*usual || float64(maxBytes)*8 >= recoveryRatio*usual {
		return false, actual, usual
	}
	d.usual, d.since = usual, s.currentSecond
	return true, actual, usual
}

// isLate reports whether media is arriving late or not at all.
func (s *secondRing) isLate(runStart int64) bool {
	n := min(s.currentSecond-runStart+1, usualSpan)
	if n <= collapseSpan {
		return false
	}
	// The lead is how far media time is ahead of real time. It falls when media arrives late.
	peakLead, recentLead := s.maxLead(s.currentSecond-n+1, n), s.maxLead(s.currentSecond-collapseSpan+1, collapseSpan)
	return recentLead == noLead || int64(peakLead)-int64(recentLead) > lateMillis
}
