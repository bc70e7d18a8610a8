// Package clock provides timekeeping that tolerates a wrong wall clock. On a board without a
// real-time clock, the wall clock may be wrong or jump at any time. Clock detects when the time can
// be trusted, and Ages measures the age of items without relying on the wall clock.
package clock

import (
	"sync"
	"time"
)

const (
	// Tolerance is the largest clock adjustment that does not count as a step. A step is a jump of
	// the wall clock.
	Tolerance = time.Minute
	// ConfirmAfter is how long a synchronized clock must run without a step before it is trusted.
	ConfirmAfter = time.Hour
)

// Plausible reports whether t is recent enough to be a real date. A clock that was never set
// reports a time far in the past.
func Plausible(t time.Time) bool { return t.UTC().Year() >= 2026 }

// Clock is a wall clock. The zero value reads the system clock, and never reports the time as
// confirmed. It is safe for concurrent use.
type Clock struct {
	// Wall replaces time.Now in tests.
	Wall func() time.Time
	// Synchronized reports whether a time server controls the clock. It returns nil if that is
	// unknown.
	Synchronized func() *bool

	mu   sync.Mutex
	last Reading
	// syncedSince is the start of the current period of synchronization without a step. It is zero
	// if the clock is not synchronized.
	syncedSince time.Time
}

// Now returns the wall time.
func (c *Clock) Now() time.Time {
	if c.Wall != nil {
		return c.Wall()
	}
	return time.Now()
}

// Confirmed returns the wall time and reports whether it can be trusted. The time is trusted once
// every call for at least ConfirmAfter has found the clock synchronized and without a step.
func (c *Clock) Confirmed() (now time.Time, ok bool) {
	var synchronized *bool
	if c.Synchronized != nil {
		synchronized = c.Synchronized()
	}
	r := Read(c.Now)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case synchronized == nil || !*synchronized:
		c.syncedSince = time.Time{}
	case c.syncedSince.IsZero() || r.StepSince(c.last) != 0:
		c.syncedSince = r.takenAt
	}
	c.last = r
	return r.Wall, !c.syncedSince.IsZero() && r.takenAt.Sub(c.syncedSince) >= ConfirmAfter
}

// Reading pairs a wall time with the monotonic time at which it was read.
type Reading struct {
	Wall    time.Time
	takenAt time.Time
}

// Read reads a wall clock. Round(0) strips the monotonic reading from the wall time, because Sub
// would otherwise use that reading and miss any step.
func Read(now func() time.Time) Reading { return Reading{now().Round(0), time.Now()} }

// At returns the wall time that r predicts for the moment of another reading, assuming no step.
func (r Reading) At(other Reading) time.Time { return r.Wall.Add(other.takenAt.Sub(r.takenAt)) }

// StepSince returns how far the wall clock jumped between an earlier reading and r. A forward jump
// is positive. It returns 0 if the jump is within Tolerance.
func (r Reading) StepSince(earlier Reading) time.Duration {
	if step := r.Wall.Sub(earlier.At(r)); step.Abs() > Tolerance {
		return step
	}
	return 0
}
