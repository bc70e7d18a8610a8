package vitals

const (
	// Drift is measured over a period of minDriftSpan to driftSpan seconds. The measurement
	// compares three windows of driftEdge seconds: at the start, in the middle and at the end of
	// the period.
	driftSpan, minDriftSpan, driftEdge = 60, 30, 10
	// warmupSeconds is the number of seconds ignored at the start of a run, when encoders send
	// buffered media.
	warmupSeconds = 3
	// Drift is reported if it reaches both this percentage and this many milliseconds. Network
	// delay varies by less, unless the network cannot carry the stream.
	driftPercent, driftMillis = 1.0, 500
)

// drift compares media time with elapsed time, up to the current second, for a run that started in
// the given second. It returns the difference in milliseconds and in percent, positive if media
// time is ahead. ok is false if there is too little data.
func (s *secondRing) drift(runStart int64) (ms, percent float64, ok bool) {
	n := min(s.currentSecond-runStart-warmupSeconds+1, driftSpan)
	if n < minDriftSpan {
		return 0, 0, false
	}
	from := s.currentSecond - n + 1
	// A second's lead is how far media time was ahead of elapsed time, in milliseconds.
	head, middle, tail := s.maxLead(from, driftEdge), s.maxLead(from+(n-driftEdge)/2, driftEdge), s.maxLead(from+n-driftEdge, driftEdge)
	if head == noLead || middle == noLead || tail == noLead {
		return 0, 0, false
	}
	totalDrift, firstHalfDrift := float64(tail)-float64(head), float64(middle)-float64(head)
	// Real drift is spread over both halves. A step, such as a pause or a change in network delay,
	// falls into only one half.
	if ratio := firstHalfDrift / totalDrift; totalDrift == 0 || ratio < 0.25 || ratio > 0.75 {
		return 0, 0, true
	}
	// Milliseconds per second, divided by 10, are percent.
	return totalDrift, totalDrift / 10 / float64(n-driftEdge), true
}
