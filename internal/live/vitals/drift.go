package vitals

const (
	// warmupSeconds is the number of seconds ignored at the start of a run, when encoders send
	// buffered media.
	warmupSeconds = 3
	// Drift is reported if it reaches both this percentage and this many milliseconds. Network
	// delay varies by less, unless the network cannot carry the stream.
	driftPercent, driftMillis = 1.0, 500
	// An encoder that is this much too slow empties the viewers' buffers within seconds.
	severeDriftPercent = 20
)

// driftPeriod is a period of minSpan to span seconds. A measurement compares three windows of edge
// seconds: at the start, in the middle and at the end of the period.
type driftPeriod struct{ span, minSpan, edge int64 }

var (
	longDrift  = driftPeriod{span: 60, minSpan: 30, edge: 10}
	shortDrift = driftPeriod{span: 10, minSpan: 10, edge: 2} // only severe drift shows in so short a time
)

// drift compares media time with elapsed time, up to the current second, for a run that started in
// the given second. It returns the difference in milliseconds and in percent, positive if media
// time is ahead. ok is false if there is too little data.
func (s *secondRing) drift(runStart int64, p driftPeriod) (ms, percent float64, ok bool) {
	n := min(s.currentSecond-runStart-warmupSeconds+1, p.span)
	if n < p.minSpan {
		return 0, 0, false
	}
	from := s.currentSecond - n + 1
	// A second's lead is how far media time was ahead of elapsed time, in milliseconds.
	head, middle, tail := s.maxLead(from, p.edge), s.maxLead(from+(n-p.edge)/2, p.edge), s.maxLead(from+n-p.edge, p.edge)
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
	return totalDrift, totalDrift / 10 / float64(n-p.edge), true
}
