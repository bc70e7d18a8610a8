package broadcast

import "time"

const (
	// bitRateWindow is the period over which the bit rate is averaged, because keyframes and scene
	// changes cause bursts.
	bitRateWindow = 10 * time.Second
	// maxRuns limits a stream's discontinuities per runsWindow, because each discontinuity creates
	// a recording file. The start of a session does not count. Pauses cause at most two
	// discontinuities per second, but jumping timestamps can cause one per frame.
	maxRuns, runsWindow = 150, time.Minute
)

// windowLimiter is a fixed-window rate limit.
type windowLimiter struct {
	limit  int64 // 0 for no limit
	window time.Duration
	start  time.Time
	total  int64
}

// allow adds n and reports whether the total is within the limit.
func (l *windowLimiter) allow(n int64, now time.Time) bool {
	if l.limit == 0 {
		return true
	}
	if now.Sub(l.start) >= l.window {
		l.start, l.total = now, 0
	}
	l.total += n
	return l.total <= l.limit
}
