package broadcast

import "time"

const (
	// meterSpan is the period over which the bit rate is averaged, because keyframes and scene
	// changes cause bursts.
	meterSpan = 10 * time.Second
	// maxRuns limits a stream's discontinuities per runsSpan, not counting the starts of sessions,
	// because each creates a recording file. Pauses cause at most two per second, but jumping
	// timestamps can cause one per frame.
	maxRuns, runsSpan = 150, time.Minute
)

// meter is a fixed-window rate limit.
type meter struct {
	limit int64 // 0 for no limit
	span  time.Duration
	began time.Time
	sum   int64
}

// pass adds n and reports whether the total is within the limit.
func (m *meter) pass(n int64, now time.Time) bool {
	if m.limit == 0 {
		return true
	}
	if now.Sub(m.began) >= m.span {
		m.began, m.sum = now, 0
	}
	m.sum += n
	return m.sum <= m.limit
}
