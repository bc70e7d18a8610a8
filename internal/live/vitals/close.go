package vitals

import "time"

const (
	// Missing frames are reported at 1 % of the last 10 s if they are spread over at least three
	// seconds, and always at 10 %. A change of frame rate can look like up to 5 % missing over two
	// seconds.
	missingShare, missingSeconds, missingAtOnce = 0.01, 3, 0.10
	// The frame rate is variable if more than a fifth of the frame intervals are irregular.
	irregularShare = 0.2
	// oddShare is the share of intervals that are not multiples of the usual one, above which the
	// cause is a variable frame rate rather than missing frames.
	oddShare = 0.1
	// nearLimit is the fraction of the bit rate limit that counts as close to it. margin is the
	// hysteresis.
	nearLimit, margin = 0.85, 0.05
	// reorderLong is the acceptable reordering delay in milliseconds. x264's default of three
	// B-frames in a pyramid takes 208 ms at 24 fps.
	reorderLong = 250
	// silentFrame is the mean audio frame size, in bytes, below which any encoder's output is
	// silence.
	silentFrame = 16
)

// close evaluates the second that has just ended.
func (m *Monitor) close() {
	s := &m.seconds
	longest := m.pictures.time(m.pictures.longest)
	if m.pictures.close(s.open()) {
		for n := max(0, s.last-4); n <= s.last; n++ {
			x := s.at(n)
			x.missing, x.irregular, x.odd = 0, 0, 0
		}
	}
	m.lookLosses()
	if !m.connected || s.last < m.first {
		return
	}
	m.checkFormat()
	m.lookKeys(longest)
	m.lookPictures()
	m.lookTracks()
	m.lookClock()
	m.lookBits()
}

// end returns the end of the second being evaluated.
func (m *Monitor) end() time.Duration { return time.Duration(m.seconds.last+1) * time.Second }

func (m *Monitor) look(i index, holds bool, values ...float64) {
	m.conditions[i].look(&rules[i], holds, m.end(), values...)
}

// age returns the number of whole seconds for which the encoder has been connected.
func (m *Monitor) age() int64 { return m.seconds.last - m.first + 1 }

func (m *Monitor) lookLosses() {
	n := 0
	for _, at := range m.lost[:m.lostCount] {
		if m.now-at < lossSpan {
			n++
		}
	}
	m.conditions[encoderReconnecting].look(&rules[encoderReconnecting], n >= losses, m.now, float64(n))
}

func (m *Monitor) lookKeys(longest time.Duration) {
	p := &m.pictures
	m.look(noKeyframe, longest >= noKeyFor, longest.Seconds())
	long := p.long(m.seconds.last)
	m.look(keyframeDistance, long > 0, long.Seconds())
}

func (m *Monitor) lookPictures() {
	t := m.seconds.sum(min(pictureSpan, m.age()-settling))
	all := float64(t.frames)
	irregular, odd := float64(t.irregular) > irregularShare*all, float64(t.odd) > oddShare*all
	m.look(frameRateVariable, t.frames >= pictureSpan && irregular, m.pictures.rate(), percent(t.irregular, t.frames))
	share := float64(t.missing) / max(1, all+float64(t.missing))
	missing := share >= missingShare && t.lossy >= missingSeconds || share >= missingAtOnce
	m.look(framesMissing, missing && !odd, float64(t.missing), 100*share)
	m.look(bFrames, t.reorder > reorderLong, float64(t.reorder)/1000)
}

func (m *Monitor) lookTracks() {
	if m.age() < quietSpan {
		return
	}
	r, t := &m.run, m.seconds.sum(quietSpan)
	sound := t.audio - t.silent
	video, audio := r.video.ID != 0, r.audio.ID != 0

	expected := 1.0
	if r.open && !video && !r.expected {
		expected = 0
	}
	badVideo := t.frames == 0 && m.end() < m.format.unreadableVideo
	badAudio := sound == 0 && m.end() < m.format.unreadableAudio
	m.look(videoUnreadable, badVideo)
	m.look(audioUnreadable, badAudio)
	announced := m.format.announced
	radio := announced.Audio && !announced.Video
	explained := badVideo || m.conditions[frameRateLow].active || radio && !r.open
	m.look(noVideo, !explained && (!r.open || t.frames == 0 && t.audio > 0), expected)
	quiet := r.open && (audio && t.frames+t.audio > 0 && t.silent >= 3*sound || !audio && t.frames > 0)
	mismatch := announced.Mismatch.Format != ""
	missing := announced.Audio && !audio && (quiet || radio && !r.open)
	m.look(audioMismatch, mismatch, float64(announced.Mismatch.PayloadType))
	m.look(audioMissing, missing && !badAudio && !mismatch, truth(video))
	m.look(noAudio, quiet && !badAudio && !mismatch && !missing, truth(audio))
	m.look(audioSilent, !quiet && t.audio > 0 && t.sound < int64(silentFrame*t.audio))
}

func (m *Monitor) lookClock() {
	ms, share, ok := m.seconds.drift(m.run.began)
	if !ok {
		return // keep the previous findings
	}
	wrong := func(i index, ms, share float64) {
		least := 1.0
		if m.conditions[i].active {
			least = 0.5
		}
		m.look(i, ms >= least*driftMillis && share >= least*driftPercent, share, ms/1000)
	}
	wrong(clockSlow, -ms, -share)
	wrong(clockFast, ms, share)
}

func (m *Monitor) lookBits() {
	s := &m.seconds
	low, actual, usual := m.fall.look(s, m.first)
	late := s.late(m.run.began) || s.sum(pictureSpan).missing > 0
	m.look(bitRateCollapsed, low, actual, usual, truth(late))
	if !m.conditions[bitRateCollapsed].active {
		m.fall = fall{}
	}

	limit := float64(m.limit)
	if m.age() < earlySpan || limit <= 0 {
		return
	}
	rate := s.rate(min(limitSpan, m.age()), m.run.began)
	if m.age() < limitSpan && rate < earlyExcess*limit {
		return
	}
	above := func(i index, share float64) bool {
		if m.conditions[i].active {
			share -= margin
		}
		return rate > share*limit
	}
	m.look(bitRateOverLimit, above(bitRateOverLimit, 1), rate, limit)
	m.look(bitRateNearLimit, above(bitRateNearLimit, nearLimit) && !m.conditions[bitRateOverLimit].active, rate, limit)
}

func percent(part, whole int) float64 { return 100 * float64(part) / max(1, float64(whole)) }

func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
