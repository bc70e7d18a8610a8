package broadcast

import "time"

const (
	// meterSpan is over what time a bit rate counts: encoders send keyframes and scene changes in bursts.
	meterSpan = 10 * time.Second
	// maxRuns is how often in runsSpan a live's media may begin anew beside the beginnings of sessions. Each is a file of the recording. An
	// encoder that pauses cannot do so more than twice a second; one whose clock jumps does with each picture.
	maxRuns, runsSpan = 150, time.Minute
)

// meter holds encoders to so much of something in a span of time.
type meter struct {
	limit int64 // 0 for none
	span  time.Duration
	began time.Time
	sum   int64
}

// pass counts and says whether that keeps to the limit.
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
