package vitals

import "time"

// lateAudioSpan is how long a loss of late audio is reported.
const lateAudioSpan = time.Minute

// lateAudio adds up the audio that was dropped because it arrived too late.
type lateAudio struct {
	lost  time.Duration // since the finding was raised
	until time.Duration // the time until which the loss is reported
}

// LateAudio records that audio of the given length was dropped, because silence had taken its place.
func (m *Monitor) LateAudio(length time.Duration, at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.connected {
		return
	}
	m.advance(at)
	if m.now >= m.lateAudio.until {
		m.lateAudio.lost = 0
	}
	m.lateAudio.lost += length
	m.lateAudio.until = m.now + lateAudioSpan
}

func (m *Monitor) checkLateAudio() {
	m.evaluate(audioLate, m.secondEnd() < m.lateAudio.until, m.lateAudio.lost.Seconds())
}
