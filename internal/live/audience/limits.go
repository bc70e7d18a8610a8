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
func (g *addressLimiter) admit(from Address, isNewViewer bool, maxPerAddress, maxAddresses int) bool {
	seen, known := g.byAddress[from]
	if int(seen.heartbeats) >= maxPerAddress*heartbeatsPerWindow || isNewViewer && int(seen.viewers) >= maxPerAddress {
		return false
	}
	seen.heartbeats++
	if isNewViewer {
		seen.viewers++
	}
	if known || len(g.byAddress) < maxAddresses {
		g.byAddress[from] = seen
	}
	return true
}

// resetIfExpired starts a new window if the current one has ended.
func (g *addressLimiter) resetIfExpired(at time.Time) {
	if g.byAddress == nil || at.Sub(g.windowStart) >= limitWindow {
		*g = addressLimiter{byAddress: map[Address]addressCounts{}, windowStart: at}
	}
}

// countedSessions remembers the sessions whose views have been counted. It keeps two generations of
// sessions and drops the older generation every hour, so a session is remembered for one to two
// hours.
type countedSessions struct {
	current, previous map[uint64]struct{}
	since             time.Time // start of the current generation
}

func (g *countedSessions) has(key uint64) bool {
	_, inCurrent := g.current[key]
	_, inPrevious := g.previous[key]
	return inCurrent || inPrevious
}

// add remembers a session. If the current generation is full, the previous generation is dropped
// early.
func (g *countedSessions) add(key uint64, at time.Time, limit int) {
	if len(g.current) >= limit {
		g.rotate(at)
	}
	g.current[key] = struct{}{}
}

func (g *countedSessions) expire(at time.Time) {
	switch {
	case g.current == nil, at.Sub(g.since) >= 2*viewDedupPeriod:
		*g = countedSessions{current: map[uint64]struct{}{}, since: at}
	case at.Sub(g.since) >= viewDedupPeriod:
		g.rotate(at)
	}
}

func (g *countedSessions) rotate(at time.Time) {
	*g = countedSessions{current: map[uint64]struct{}{}, previous: g.current, since: at}
}
