package register

import (
	"time"

	"shoal/internal/sys/clock"
)

// clusterTime converts a time that was read from this node's clock to cluster time, which
// Options.Now reports. It uses the monotonic clock, so the result is correct even if the wall
// clock has been corrected since.
func (r *Register) clusterTime(t time.Time) time.Time {
	if r.Now == nil {
		return t
	}
	now := r.Now()
	date := now.Add(-time.Since(t))
	isInFuture := date.Sub(now) > clock.Tolerance
	switch {
	case isInFuture, !clock.Plausible(date) && clock.Plausible(now):
		return now // an earlier process recorded t while its clock was wrong
	case date.Sub(t.Round(0)).Abs() <= clock.Tolerance: // Round(0) strips the monotonic reading
		return t // this node's clock agrees with the cluster's
	}
	return date
}

// monotonicTime is the inverse of clusterTime. Its result has a monotonic reading, so a later step
// of the wall clock does not change how long a broadcast has lasted.
func (r *Register) monotonicTime(date time.Time) time.Time {
	if r.Now == nil {
		return date
	}
	local := time.Now()
	if now := r.Now().Round(0); now.Sub(local).Abs() > clock.Tolerance {
		return local.Add(date.Sub(now))
	}
	// The clocks agree. This is the same instant as date, but with a monotonic reading.
	return local.Add(date.Sub(local))
}
