package vitals

import (
	"bytes"
	"sync"
	"time"

	"shoal/internal/media"
)

const (
	// noKeyframeTimeout is how long a stream may go without a keyframe before that is reported. New
	// viewers cannot start playback without a keyframe.
	noKeyframeTimeout = 4 * time.Second
	// quietSpan is the number of seconds without data after which a track counts as missing.
	quietSpan = 5
	// frameSpan is the number of seconds over which frames are evaluated.
	frameSpan = 10
	// An encoder is reported as reconnecting after this many lost connections within lossSpan.
	reconnectThreshold = 2
	lossSpan           = 5 * time.Minute
)

// Monitor tracks the health of one stream, across its encoders. It is safe for concurrent use.
type Monitor struct {
	mu sync.Mutex
	measurements
	history []Problem
	cleared []Problem // the history before ClearHistory

	lostSince time.Time // when the encoder was lost; zero unless it is still missing

	checked   Checked
	checkedAt time.Time // zero until ReportChecks is called
}

// measurements is the part of a Monitor that follows an encoder from a rehearsal to its broadcast.
type measurements struct {
	base time.Time     // the time origin; zero before the first encoder
	now  time.Duration // the latest time seen, relative to base

	seconds    secondRing
	timing     frameTiming
	collapse   collapseDetector
	conditions [ruleCount]condition
	lostAt     [8]time.Duration // when connections were lost, latest first
	lostCount  int
	format     formatState
	lateAudio  lateAudio
	rejection  Finding // its Code is empty if there is none
	delivery   Delivery

	connected    bool
	connectedAt  time.Duration
	soundAt      time.Duration // when the audio last had sound
	bitRateLimit int64         // in bit/s; 0 for no limit
	firstSecond  int64         // the first whole second since the encoder connected
	run          runState
}

// runState is the state of the current run: the frames since the last media.Begin, which have the
// same tracks and continuous timestamps. A unit is one video or audio frame.
type runState struct {
	startSecond int64         // the second in which the run started
	firstUnitAt time.Duration // when its first unit arrived
	started     bool          // a unit has arrived
	open        bool          // Begin has been called, although no unit may have arrived yet
	hasVideoGap bool          // the video has paused, so the next frame must count the missing ones
	lastVideoAt time.Duration // when the last video frame arrived, in any run

	video, audio  media.Track // the ID is 0 if there is no such track
	videoExpected bool        // the encoder announced video
	silence       []byte      // the silent audio frame that ingest inserts
	hasRealAudio  bool        // the encoder has sent an audio frame
	fillerFrames  int         // silent frames inserted since the last real one

	recovering  bool  // the last keyframe was not an IDR frame
	recoveryPTS int64 // presentation time of that keyframe
}

// New returns a Monitor for a stream that has had no encoder yet.
func New() *Monitor {
	m := &Monitor{}
	m.seconds.current().leadMillis = noLead
	return m
}

// Connected records a new encoder. It resets the measurements, but keeps the samples and the
// history of lost connections. The limit is in bit/s, or 0 for none.
func (m *Monitor) Connected(at time.Time, bitRateLimit int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.base.IsZero() {
		m.base = at
	}
	m.advance(at)
	m.reset()
	m.connected, m.bitRateLimit, m.firstSecond = true, bitRateLimit, m.seconds.currentSecond+1
	m.connectedAt, m.rejection = m.now, Finding{}
	m.endOutage()
}

// Continue is like Connected, for an encoder that moves here from another Monitor without
// reconnecting. Its measurements and findings still apply.
func (m *Monitor) Continue(previous *Monitor, bitRateLimit int64) {
	previous.mu.Lock()
	inherited := previous.measurements
	previous.mu.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.measurements = inherited
	m.endOutage()
	m.bitRateLimit = bitRateLimit
}

// Disconnected records the end of the encoder's connection. The boolean argument is false only if
// the connection was lost, which suggests a bad network.
func (m *Monitor) Disconnected(at time.Time, cleanStop bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.connected {
		return
	}
	m.advance(at)
	m.reset()
	if !cleanStop {
		copy(m.lostAt[1:], m.lostAt[:])
		m.lostAt[0] = m.now
		m.lostCount = min(m.lostCount+1, len(m.lostAt))
		m.checkReconnects()
		m.addEvent(SourceLost, at)
		m.lostSince = at
	}
}

// reset discards the current encoder's measurements.
func (m *Monitor) reset() {
	m.connected = false
	m.timing, m.collapse, m.run, m.format = frameTiming{}, collapseDetector{}, runState{}, formatState{}
	m.lateAudio = lateAudio{}
	for i := range firstDeliveryRule { // only the rules before it depend on the encoder
		// The finding about reconnects spans several connections, so it is kept.
		if i != encoderReconnecting {
			m.conditions[i] = condition{}
		}
	}
}

// Begin records the start of a run of units.
func (m *Monitor) Begin(b media.Begin, at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.connected {
		return
	}
	m.advance(at)
	// The reason "late" means that the encoder's clock advanced during a pause. That counts as
	// missing frames, unless no video had arrived before it.
	r := runState{
		open: true, startSecond: m.seconds.currentSecond, videoExpected: b.VideoExpected,
		lastVideoAt: m.run.lastVideoAt, hasVideoGap: b.Reason == "late" && m.timing.started,
	}
	// Measure the first video track and the first audio track. A track without a timescale is
	// skipped.
	for _, t := range b.Tracks {
		switch {
		case t.Timescale == 0:
		case t.Kind() == media.Video && r.video.ID == 0:
			r.video = t
		case t.Kind() == media.Audio && r.audio.ID == 0:
			r.audio, r.silence = t, t.Codec.Silence()
		}
	}
	m.run = r
	m.timing.begin(r.video.Timescale)
}

// Unit records a unit that arrived at the given time. It takes about 50 ns and does not retain u.
func (m *Monitor) Unit(u *media.Unit, at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := &m.run
	if !r.open || u.Track == 0 {
		return
	}
	m.advance(at)
	if u.Repeat { // the server repeated a frame because the encoder's video has paused
		// The next real frame counts a long pause as missing frames, and measures no interval across
		// it. A short one is an interval like any other, as with a variable frame rate.
		if m.timing.toDuration(u.DTS-m.timing.previousDTS) > maxFrameInterval {
			r.hasVideoGap, m.timing.hasPrevious, m.timing.hasKeyframe = true, false, false
		}
		return
	}
	s := m.seconds.current()
	s.bytes += uint32(len(u.Payload))
	switch u.Track {
	case r.video.ID:
		m.observeVideo(u, s)
		m.recordLead(u.DTS, r.video.Timescale, s)
	case r.audio.ID:
		m.observeAudio(u, s)
		m.recordLead(u.DTS, r.audio.Timescale, s)
	}
}

func (m *Monitor) observeAudio(u *media.Unit, s *secondStats) {
	r := &m.run
	addSaturating(&s.audioFrames, 1)
	s.audioBytes += uint32(len(u.Payload))
	m.observeSound(u, s)
	if len(r.silence) > 0 && bytes.Equal(u.Payload, r.silence) {
		addSaturating(&s.silentFrames, 1)
	}
	if u.Filler {
		r.fillerFrames++
		return
	}
	// Silence before the first real frame only aligns the start of the tracks.
	if r.hasRealAudio && r.fillerFrames > 0 {
		addSaturating(&s.audioGaps, 1)
		addSaturating(&s.fillerFrames, r.fillerFrames)
	}
	r.hasRealAudio, r.fillerFrames = true, 0
}

func (m *Monitor) observeVideo(u *media.Unit, s *secondStats) {
	r := &m.run
	m.observeFormat(u)
	addSaturating(&s.frames, 1)
	if u.Independent() {
		addSaturating(&s.keyframes, 1)
	}
	if r.hasVideoGap {
		addSaturating(&s.missingFrames, m.timing.framesLostIn(m.now-r.lastVideoAt))
		r.hasVideoGap = false
	}
	r.lastVideoAt = m.now
	m.timing.add(u.DTS, u.Independent(), m.seconds.currentSecond)
	// A frame that is presented later than it is decoded shows the delay that B-frames cause.
	if d := u.PTS - u.DTS; d > 0 {
		s.reorderMillis = max(s.reorderMillis, uint16(min(d*1000/m.timing.timescale, 1<<16-1)))
	}
}

// recordLead records how far media time is ahead of elapsed time.
func (m *Monitor) recordLead(dts int64, timescale uint32, s *secondStats) {
	r := &m.run
	if !r.started {
		r.started, r.firstUnitAt, r.startSecond = true, m.now, m.seconds.currentSecond
	}
	ms := dts*1000/int64(timescale) - (m.now - r.firstUnitAt).Milliseconds()
	// Clamp the lead to an int32, but above noLead, which marks a second without media.
	s.leadMillis = max(s.leadMillis, int32(min(max(ms, noLead+1), 1<<31-1)))
}

// advance closes the seconds that have ended. Concurrent callers can supply times out of order, so
// it ignores a time that is earlier than m.now. m.seconds keeps only the last chartSpan seconds.
func (m *Monitor) advance(at time.Time) {
	m.now = max(m.now, at.Sub(m.base))
	targetSecond := int64(m.now / time.Second)
	if targetSecond-m.seconds.currentSecond > 2*chartSpan { // skip the seconds that would not be kept anyway
		m.seconds = secondRing{currentSecond: targetSecond - chartSpan - 1}
		m.seconds.advance()
	}
	for m.seconds.currentSecond < targetSecond {
		m.evaluateSecond()
		m.seconds.advance()
	}
}
