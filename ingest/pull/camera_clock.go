package pull

import "time"

const (
	// transitWindow is the least time for which the quickest frame is remembered.
	transitWindow = 15 * time.Second
	// A correction changes a frame's duration by at most 1/slewDivisor.
	slewDivisor = 20
)

// cameraClock converts a camera's timestamps to the node's clock. The network only ever adds delay,
// so the recent frame with the shortest transit shows best how the clocks relate. Sender reports
// would not help, because few cameras know the time.
type cameraClock struct {
	// transit holds the lowest arrival time minus timestamp, in this window and the previous one.
	transit   [2]time.Duration
	windowEnd time.Duration // 0 before the first frame

	converted bool
	timestamp time.Duration // the last one converted
	shift     time.Duration // what was added to it
}

// observe records when a frame arrived.
func (c *cameraClock) observe(timestamp, arrival time.Duration) {
	transit := arrival - timestamp
	if c.windowEnd == 0 {
		c.transit[0] = transit
	}
	if c.windowEnd == 0 || arrival >= c.windowEnd {
		c.transit = [2]time.Duration{transit, c.transit[0]}
		c.windowEnd = arrival + transitWindow
	}
	c.transit[0] = min(c.transit[0], transit)
}

// convert returns the time of an observed frame. Repeating a call gives the same result.
func (c *cameraClock) convert(timestamp time.Duration) time.Duration {
	correction := min(c.transit[0], c.transit[1]) - c.shift
	if c.converted {
		// After the first frame, approach the new shift gradually, so that the video does not jump.
		limit := max(timestamp-c.timestamp, 0) / slewDivisor
		correction = min(max(correction, -limit), limit)
	}
	c.converted = true
	c.timestamp = timestamp
	c.shift += correction
	return timestamp + c.shift
}
