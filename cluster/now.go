package cluster

import (
	"sync/atomic"
	"time"

	"shoal/internal/sys/clock"
)

// stateClock continues the time of the state's last change where the system's clock is behind it.
type stateClock struct {
	seen atomic.Pointer[sighting]
}

// sighting is when a time of the state was seen first, by the monotonic clock.
type sighting struct{ state, at time.Time }

// now gives the time, by the system's clock and the time of the state's last change. It goes on between changes.
func (c *stateClock) now(system, state time.Time) time.Time {
	s := c.seen.Load()
	if s == nil || !s.state.Equal(state) {
		next := &sighting{state, time.Now()}
		if s != nil && state.After(s.state) {
			// Noticing a change late must not slow the time down.
			if due := s.at.Add(state.Sub(s.state)); due.Before(next.at) && next.at.Sub(due) < clock.Tolerance {
				next.at = due
			}
		}
		s = next
		c.seen.Store(s)
	}
	continued := state.Add(time.Since(s.at))
	if system.Before(state) || continued.Sub(system) > clock.Tolerance {
		return continued
	}
	return system
}

// Now is the time: that of the system's clock, or of the state's last change and what has gone by since, whichever is later. A
// board without a battery believes at first that it is 1970; what is signed, or has an end, must be right there too.
func (n *Node) Now() time.Time {
	if n.wall != nil {
		return n.clock.now(n.wall(), n.machine.Time())
	}
	return n.clock.now(time.Now(), n.machine.Time())
}

// StoredTime returns the time of the last change that the state had when the node was opened, or the
// zero time if it was empty.
func (n *Node) StoredTime() time.Time { return n.storedTime }
