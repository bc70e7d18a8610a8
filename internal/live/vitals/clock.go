package vitals

const (
	// Drift is measured over driftLeast to driftSpan seconds, by comparing edge seconds each at the
	// start, the middle and the end.
	driftSpan, driftLeast, edge = 60, 30, 10
	// settling is the number of seconds ignored at the start of a run, when encoders send buffered
	// media.
	settling = 3
	// Drift is reported if it reaches both this percentage and this many milliseconds. Network
	// delay varies by less, unless the network cannot carry the stream.
	driftPercent, driftMillis = 1.0, 500
)

// drift compares media time with elapsed time, up to the open second, for a run that started in the
// second began. It returns the difference in milliseconds and in percent, positive if media time is
// ahead. ok is false if there is too little data.
func (s *seconds) drift(began int64) (ms, percent float64, ok bool) {
	n := min(s.last-began-settling+1, driftSpan)
	if n < driftLeast {
		return 0, 0, false
	}
	from := s.last - n + 1
	head, middle, tail := s.lead(from, edge), s.lead(from+(n-edge)/2, edge), s.lead(from+n-edge, edge)
	if head == none || middle == none || tail == none {
		return 0, 0, false
	}
	all, first := float64(tail)-float64(head), float64(middle)-float64(head)
	// Real drift is spread over both halves. A step, such as a pause or a change in network delay,
	// falls into only one.
	if share := first / all; all == 0 || share < 0.25 || share > 0.75 {
		return 0, 0, true
	}
	return all, all / 10 / float64(n-edge), true
}
