package recorder

import "time"

// pollMode decides whether a recorder is in fast mode, in which it polls on every change of the
// stream instead of once per pollInterval.
type pollMode struct {
	onChange      bool // fast mode is on
	wasIdle       bool // the previous measurement found no new media
	measuredSince time.Time
	newMedia      time.Duration // recorded since measuredSince
}

// update counts the new media of a poll, and chooses the mode again once per poll interval.
func (m *pollMode) update(now time.Time, newMedia time.Duration) {
	m.newMedia += newMedia
	// The margin allows for a previous poll that ran slightly late.
	if now.Sub(m.measuredSince) < pollInterval-pollInterval/10 {
		return
	}
	// Stay in fast mode while the stream is idle or sends media much faster than real time. After a
	// pause, stay in fast mode for one more interval, so that the rate is measured from when media
	// resumes.
	isIdle := m.newMedia == 0
	m.onChange = m.wasIdle || isIdle || m.newMedia >= fastPollThreshold
	m.wasIdle = isIdle
	m.measuredSince, m.newMedia = now, 0
}
