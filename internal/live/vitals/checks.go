package vitals

import "time"

const (
	// Missing frames are reported if they make up 1 % of the last 10 s and are spread over at least
	// three seconds, or if they make up 10 %. The spread is required because a change of frame rate
	// can look like up to 5 % of frames missing over two seconds.
	missingRatio, missingSeconds, severeMissingRatio = 0.01, 3, 0.10
	// The frame rate is variable if more than a fifth of the frame intervals are irregular.
	irregularRatio = 0.2
	// oddRatio is the share of intervals that are not multiples of the usual interval. Above this
	// share, irregular intervals are attributed to a variable frame rate rather than to missing
	// frames.
	oddRatio = 0.1
	// nearLimit is the fraction of the bit rate limit that counts as close to it. While a finding
	// about the limit is active, its threshold is lowered by limitHysteresis.
	nearLimit, limitHysteresis = 0.85, 0.05
	// maxReorderMillis is the acceptable reordering delay in milliseconds. x264's default of three
	// B-frames in a pyramid takes 208 ms at 24 fps.
	maxReorderMillis = 250
	// silentFrameBytes is a threshold for the mean size of audio frames, in bytes. With any
	// encoder, only silence produces smaller frames.
	silentFrameBytes = 16
	// Audio dropouts are reported if dropoutSeconds of the last dropoutSpan seconds have one. A
	// single incident, or the seam of a looped file, has fewer.
	dropoutSeconds, dropoutSpan = 4, 30
	// longSilence is how long silence is taken for a pause. After that it is a warning.
	longSilence = 30 * time.Second
)

// evaluateSecond runs all checks on the second that has just ended.
func (m *Monitor) evaluateSecond() {
	s := &m.seconds
	// Read the longest time without a keyframe first, because countIrregular resets it.
	longestWithoutKeyframe := m.timing.toDuration(m.timing.maxSinceKeyframe)
	hasRateChanged := m.timing.countIrregular(s.current())
	if hasRateChanged {
		// The counts of the last few seconds were made with the old frame rate, so they are wrong.
		for n := max(0, s.currentSecond-4); n <= s.currentSecond; n++ {
			x := s.at(n)
			x.missingFrames, x.irregular, x.nonMultiple = 0, 0, 0
		}
	}
	defer m.updateHistory()
	m.checkReconnects()
	m.checkDelivery()
	// The remaining checks need a whole second of the encoder's media.
	if !m.connected || s.currentSecond < m.firstSecond {
		return
	}
	m.checkFormat()
	m.checkKeyframes(longestWithoutKeyframe)
	m.checkFrames()
	m.checkTracks()
	m.checkDropouts()
	m.checkLateAudio()
	m.checkClock()
	m.checkBitRate()
}

// secondEnd returns the end of the second being evaluated.
func (m *Monitor) secondEnd() time.Duration {
	return time.Duration(m.seconds.currentSecond+1) * time.Second
}

// evaluate records in m.conditions[i] whether rule i holds in this second. A condition that holds
// for long enough becomes active, and is then reported as a finding. The values are those of that
// finding, in the order in which rules[i].values names them.
func (m *Monitor) evaluate(i ruleIndex, holds bool, values ...float64) {
	m.conditions[i].update(&rules[i], holds, m.secondEnd(), values...)
}

// connectedSeconds returns the number of whole seconds for which the encoder has been connected.
func (m *Monitor) connectedSeconds() int64 { return m.seconds.currentSecond - m.firstSecond + 1 }

func (m *Monitor) checkReconnects() {
	n := 0
	for _, at := range m.lostAt[:m.lostCount] {
		if m.now-at < lossSpan {
			n++
		}
	}
	m.conditions[encoderReconnecting].update(&rules[encoderReconnecting], n >= reconnectThreshold, m.now, float64(n))
}

func (m *Monitor) checkKeyframes(longestWithoutKeyframe time.Duration) {
	timing := &m.timing
	m.evaluate(noKeyframe, longestWithoutKeyframe >= noKeyframeTimeout, longestWithoutKeyframe.Seconds())
	meanInterval := timing.meanLongKeyframeInterval(m.seconds.currentSecond)
	m.evaluate(keyframeDistance, meanInterval > 0, meanInterval.Seconds())
}

func (m *Monitor) checkFrames() {
	recent := m.seconds.sum(min(frameSpan, m.connectedSeconds()-warmupSeconds))
	frameCount := float64(recent.frames)
	isIrregular := float64(recent.irregular) > irregularRatio*frameCount
	hasOddIntervals := float64(recent.nonMultiple) > oddRatio*frameCount
	hasEnoughFrames := recent.frames >= frameSpan // at least one per second
	m.evaluate(frameRateVariable, hasEnoughFrames && isIrregular, m.timing.rate(), percent(recent.irregular, recent.frames))
	missingShare := float64(recent.missingFrames) / max(1, frameCount+float64(recent.missingFrames))
	isSpreadLoss := missingShare >= missingRatio && recent.lossySeconds >= missingSeconds
	hasMissingFrames := isSpreadLoss || missingShare >= severeMissingRatio
	m.evaluate(framesMissing, hasMissingFrames && !hasOddIntervals, float64(recent.missingFrames), 100*missingShare)
	m.evaluate(bFrames, recent.reorderMillis > maxReorderMillis, float64(recent.reorderMillis)/1000)
}

// checkTracks reports video or audio that is missing, unreadable or silent in the last quietSpan
// seconds. A "run" is the media since the last media.Begin, and run.open is false until the first
// one. "Announced" tracks are those that the encoder has declared, whether or not they arrive.
func (m *Monitor) checkTracks() {
	if m.connectedSeconds() < quietSpan {
		return
	}
	recent := m.seconds.sum(quietSpan)
	m.checkVideoTrack(&recent)
	m.checkAudioTrack(&recent)
}

// awaitsAnnouncedAudio reports whether an encoder has announced only audio, and has sent nothing.
func (m *Monitor) awaitsAnnouncedAudio() bool {
	announced := m.format.announced
	return announced.Audio && !announced.Video && !m.run.open
}

func (m *Monitor) checkVideoTrack(recent *totals) {
	run := &m.run
	isUnreadable := recent.frames == 0 && m.secondEnd() < m.format.unreadableVideoUntil
	m.evaluate(videoUnreadable, isUnreadable)

	onlyAudioArrives := recent.frames == 0 && recent.audioFrames > 0
	videoAbsent := !run.open || onlyAudioArrives
	// Do not report missing video if another finding explains it.
	explained := isUnreadable || m.conditions[frameRateLow].active || m.awaitsAnnouncedAudio()
	// The value of the NoVideo finding is 0 for an audio-only encoder, and 1 otherwise.
	isAudioOnlyEncoder := run.open && run.video.ID == 0 && !run.videoExpected
	m.evaluate(noVideo, videoAbsent && !explained, boolToFloat(!isAudioOnlyEncoder))
}

func (m *Monitor) checkAudioTrack(recent *totals) {
	run, announced := &m.run, m.format.announced
	hasVideo, hasAudio := run.video.ID != 0, run.audio.ID != 0
	realAudioFrames := recent.audioFrames - recent.silentFrames
	isUnreadable := realAudioFrames == 0 && m.secondEnd() < m.format.unreadableAudioUntil
	m.evaluate(audioUnreadable, isUnreadable)

	// Audio counts as absent if at least three quarters of it is silence that ingest inserted, or
	// if video arrives without an audio track.
	isMostlyInserted := hasAudio && recent.frames+recent.audioFrames > 0 && recent.silentFrames >= 3*realAudioFrames
	isVideoOnly := !hasAudio && recent.frames > 0
	audioAbsent := run.open && (isMostlyInserted || isVideoOnly)
	// The encoder announced audio, but there is no audio track: either video arrives alone, or an
	// audio-only encoder has sent nothing.
	announcedAudioAbsent := announced.Audio && !hasAudio && (audioAbsent || m.awaitsAnnouncedAudio())

	// The three findings below exclude each other, and the most specific one is reported.
	mismatch := announced.Mismatch.Format != ""
	explained := isUnreadable || mismatch
	m.evaluate(audioMismatch, mismatch, float64(announced.Mismatch.PayloadType))
	m.evaluate(audioMissing, announcedAudioAbsent && !explained, boolToFloat(hasVideo))
	m.evaluate(noAudio, audioAbsent && !explained && !announcedAudioAbsent, boolToFloat(hasAudio))

	silent := recent.audioFrames > 0 && recent.audioBytes < int64(silentFrameBytes*recent.audioFrames)
	c := &m.conditions[audioSilent]
	// The silence began quietSpan seconds before the condition first held.
	hasLasted := c.active && m.secondEnd()-c.since >= longSilence-quietSpan*time.Second
	isLong := m.delivery.DeadAir || hasLasted // DeadAir means that the decoded audio has long been silent
	m.evaluate(audioSilent, !audioAbsent && !m.delivery.OnBreak && (silent || m.delivery.DeadAir), boolToFloat(isLong))
}

func (m *Monitor) checkDropouts() {
	t := m.seconds.sum(min(dropoutSpan, m.connectedSeconds()))
	missing := min(percent(t.fillerFrames, t.audioFrames), 100)
	m.evaluate(audioDropouts, t.audioGapSeconds >= dropoutSeconds, float64(t.audioGaps), missing)
}

// checkClock reports an encoder whose media time drifts from real time. The drift is positive if
// media time is ahead, and must exceed a threshold both in milliseconds and in percent.
func (m *Monitor) checkClock() {
	ms, percentage, ok := m.seconds.drift(m.run.startSecond, shortDrift)
	if !ok || percentage > -severeDriftPercent {
		ms, percentage, ok = m.seconds.drift(m.run.startSecond, longDrift)
	}
	if !ok {
		return // keep the previous findings
	}
	report := func(i ruleIndex, ms, percentage float64) {
		// Halve the thresholds while the finding is active, so that it does not flicker.
		scale := 1.0
		if m.conditions[i].active {
			scale = 0.5
		}
		m.evaluate(i, ms >= scale*driftMillis && percentage >= scale*driftPercent, percentage, ms/1000)
	}
	report(clockSlow, -ms, -percentage)
	report(clockFast, ms, percentage)
}

func (m *Monitor) checkBitRate() {
	s := &m.seconds
	// The collapse finding also says whether media is late or missing, which points to the network
	// rather than to a static scene.
	low, actual, usual := m.collapse.update(s, m.firstSecond)
	late := s.isLate(m.run.startSecond) || s.sum(frameSpan).missingFrames > 0
	m.evaluate(bitRateCollapsed, low, actual, usual, boolToFloat(late))
	if !m.conditions[bitRateCollapsed].active {
		m.collapse = collapseDetector{}
	}

	limit := float64(m.bitRateLimit)
	if m.connectedSeconds() < earlySpan || limit <= 0 {
		return
	}
	rate := s.rate(min(limitSpan, m.connectedSeconds()), m.run.startSecond)
	// Until limitSpan seconds have been measured, only a rate far above the limit is reported.
	if m.connectedSeconds() < limitSpan && rate < earlyExcess*limit {
		return
	}
	above := func(i ruleIndex, ratio float64) bool {
		if m.conditions[i].active {
			ratio -= limitHysteresis
		}
		return rate > ratio*limit
	}
	m.evaluate(bitRateOverLimit, above(bitRateOverLimit, 1), rate, limit)
	m.evaluate(bitRateNearLimit, above(bitRateNearLimit, nearLimit) && !m.conditions[bitRateOverLimit].active, rate, limit)
}

func percent(part, whole int) float64 { return 100 * float64(part) / max(1, float64(whole)) }

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
