package audience

import "time"

// heartbeatsPerWindow is the number of heartbeats that one viewer sends per window.
const heartbeatsPerWindow = int(limitWindow / HeartbeatInterval)

// addressLimiter counts each address's new viewers and heartbeats in the current window.
type addressLimiter struct {
	byAddress   map[Address]addressCounts
	windowStart time.Time
}

type addressCounts struct{ viewers, heartbeats int32 }

// admit counts a heartbeat and reports whether it is within the limits. Once the table has
// maxAddresses entries, new addresses are not tracked, and only the total viewer limit applies to
// them.
func (l *addressLimiter) admit(from Address, isNewViewer bool, maxPerAddress, maxAddresses int) bool {
	seen, known := l.byAddress[from]
	if int(seen.heartbeats) >= maxPerAddress*heartbeatsPerWindow {
		return false // more heartbeats than maxPerAddress viewers would send
	}
	if isNewViewer && int(seen.viewers) >= maxPerAddress {
		return false
	}
	seen.heartbeats++
	if isNewViewer {
		seen.viewers++
	}
	if known || len(l.byAddress) < maxAddresses {
		l.byAddress[from] = seen
	}
	return true
}

// resetIfExpired starts a new window if the current one has ended.
func (l *addressLimiter) resetIfExpired(at time.Time) {
	if l.byAddress == nil || at.Sub(l.windowStart) >= limitWindow {
		*l = addressLimiter{byAddress: map[Address]addressCounts{}, windowStart: at}
	}
}

// countedSessions remembers the sessions whose views have been counted. It keeps two generations of
// sessions and drops the older generation every hour, so a session is remembered for one to two
// hours.
type countedSessions struct {
	current, previous map[uint64]struct{}
	since             time.Time // start of the current generation
}

func (c *countedSessions) has(key uint64) bool {
	_, inCurrent := c.current[key]
	_, inPrevious := c.previous[key]
	return inCurrent || inPrevious
}

// add remembers a session. If the current generation is full, the previous generation is dropped
// early.
func (c *countedSessions) add(key uint64, at time.Time, limit int) {
	if len(c.current) >= limit {
		c.rotate(at)
	}
	c.current[key] = struct{}{}
}

func (c *countedSessions) expire(at time.Time) {
	switch {
	case c.current == nil, at.Sub(c.since) >= 2*viewDedupPeriod:
		*c = countedSessions{current: map[uint64]struct{}{}, since: at}
	case at.Sub(c.since) >= viewDedupPeriod:
		c.rotate(at)
	}
}

func (c *countedSessions) rotate(at time.Time) {
	*c = countedSessions{current: map[uint64]struct{}{}, previous: c.current, since: at}
}
