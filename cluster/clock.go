package cluster

import (
	"sync/atomic"
	"time"

	"shoal/internal/sys/clock"
)

// stateClock keeps time on a machine whose system clock is behind the replicated state, by
// extrapolating from the timestamp of the last applied command.
type stateClock struct {
	sample atomic.Pointer[clockSample]
}

// clockSample pairs a timestamp of the replicated state with the monotonic time at which this node
// first saw it.
type clockSample struct{ stateTime, seenAt time.Time }

// now returns the system time, unless the system clock is behind. In that case it returns the
// extrapolated time: the time of the last change to the replicated state plus the time elapsed
// since this node first saw the change. The system clock counts as behind if it is earlier than
// that change, or more than clock.Tolerance earlier than the extrapolated time.
func (c *stateClock) now(systemTime, stateTime time.Time) time.Time {
	s := c.sample.Load()
	if s == nil || !s.stateTime.Equal(stateTime) {
		next := &clockSample{stateTime, time.Now()}
		if s != nil && stateTime.After(s.stateTime) {
			// The state has a newer timestamp than the sample. expectedAt is the monotonic time at
			// which the old sample's extrapolation reaches that timestamp. If this node saw the
			// change slightly later, use expectedAt instead, so that the delay does not set the
			// extrapolated time back.
			expectedAt := s.seenAt.Add(stateTime.Sub(s.stateTime))
			if expectedAt.Before(next.seenAt) && next.seenAt.Sub(expectedAt) < clock.Tolerance {
				next.seenAt = expectedAt
			}
		}
		s = next
		c.sample.Store(s)
	}
	extrapolated := stateTime.Add(time.Since(s.seenAt))
	if systemTime.Before(stateTime) || extrapolated.Sub(systemTime) > clock.Tolerance {
		return extrapolated
	}
	return systemTime
}

// Now returns the current time. That is normally the system time. If the system clock is behind the
// last change to the replicated state, Now extrapolates from the time of that change instead. A
// computer without a real-time clock boots in 1970, but signatures and expiry times must still be
// correct.
func (n *Node) Now() time.Time {
	if n.wallClock != nil {
		return n.clock.now(n.wallClock(), n.machine.Time())
	}
	return n.clock.now(time.Now(), n.machine.Time())
}

// LastChangeAtOpen returns the time of the last change to the replicated state before the node was
// opened. It returns the zero time if the state was empty.
func (n *Node) LastChangeAtOpen() time.Time { return n.storedTime }
