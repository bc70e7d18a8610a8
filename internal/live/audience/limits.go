package audience

import "time"

// beatsPerMinute is the number of heartbeats that one viewer sends per window.
const beatsPerMinute = int(window / Beat)

// guests counts each address's new viewers and heartbeats in the current window.
type guests struct {
	from  map[Address]guest
	since time.Time
}

type guest struct{ viewers, signs int32 }

// admit counts a heartbeat and reports whether it is within the limits. Once the table has size
// entries, new addresses are not tracked, and only the total viewer limit applies to them.
func (g *guests) admit(from Address, first bool, limit, size int) bool {
	seen, known := g.from[from]
	if int(seen.signs) >= limit*beatsPerMinute || first && int(seen.viewers) >= limit {
		return false
	}
	seen.signs++
	if first {
		seen.viewers++
	}
	if known || len(g.from) < size {
		g.from[from] = seen
	}
	return true
}

// forget starts a new window if the current one has ended.
func (g *guests) forget(at time.Time) {
	if g.from == nil || at.Sub(g.since) >= window {
		*g = guests{from: map[Address]guest{}, since: at}
	}
}

// generations remembers, for one to two hours, the sessions whose views have been counted.
type generations struct {
	present, past map[uint64]struct{}
	since         time.Time // start of the present generation
}

func (g *generations) has(key uint64) bool {
	_, now := g.present[key]
	_, before := g.past[key]
	return now || before
}

// add remembers a session. If the present generation has reached limit, the past one is dropped
// early.
func (g *generations) add(key uint64, at time.Time, limit int) {
	if len(g.present) >= limit {
		g.turn(at)
	}
	g.present[key] = struct{}{}
}

func (g *generations) forget(at time.Time) {
	switch {
	case g.present == nil, at.Sub(g.since) >= 2*remember:
		*g = generations{present: map[uint64]struct{}{}, since: at}
	case at.Sub(g.since) >= remember:
		g.turn(at)
	}
}

func (g *generations) turn(at time.Time) {
	*g = generations{present: map[uint64]struct{}{}, past: g.present, since: at}
}
