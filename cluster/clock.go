package cluster

import (
	"sync/atomic"
	"time"

	"shoal/internal/sys/clock"
)

// stateClock keeps time on a machine whose system clock is behind the replicated state, by counting
// on from the timestamp of the last applied command.
type stateClock struct {
	sample atomic.Pointer[clockSample]
}

// clockSample pairs a timestamp of the replicated state with the monotonic time at which this node
// first saw it.
type clockSample struct{ state, seenAt time.Time }

// now returns the system time, unless that is before the state's last change. It then returns the
// time of that change plus the time since it was first seen.
func (c *stateClock) now(system, state time.Time) time.Time {
	s := c.sample.Load()
	if s == nil || !s.state.Equal(state) {
		next := &clockSample{state, time.Now()}
		if s != nil && state.After(s.state) {
			// If this change was seen late, date the sample to when it was due, so that the
			// extrapolated time does not fall behind.
			if due := s.seenAt.Add(state.Sub(s.state)); due.Before(next.seenAt) && next.seenAt.Sub(due) < clock.Tolerance {
				next.seenAt = due
			}
		}
		s = next
		c.sample.Store(s)
	}
	extrapolated := state.Add(time.Since(s.seenAt))
	if system.Before(state) || extrapolated.Sub(system) > clock.Tolerance {
		return extrapolated
	}
	return system
}

// Now returns the system time or, if the system clock is behind the state's last change, the time
// of that change plus the time elapsed since. A board without a real-time clock boots in 1970, but
// signatures and expiry times must still be correct.
func (n *Node) Now() time.Time {
	if n.wallClock != nil {
		return n.clock.now(n.wallClock(), n.machine.Time())
	}
	return n.clock.now(time.Now(), n.machine.Time())
}

// StoredTime returns the time of the last change that the state had when the node was opened, or
// the zero time if it was empty.
func (n *Node) StoredTime() time.Time { return n.storedTime }
