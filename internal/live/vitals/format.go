package vitals

import (
	"time"

	"shoal/internal/media"
	"shoal/internal/media/codec"
)

const (
	// openGOPSpan is how long an open GOP is reported. Encoders mix open and closed GOPs.
	openGOPSpan = time.Minute
	// sparseInterval is the time between frames above which the frame rate counts as less than 1
	// fps. It includes a margin for jitter.
	sparseInterval = 1300 * time.Millisecond
)

// formatState tracks properties of an encoder's output that players handle badly.
type formatState struct {
	announced Announcement
	chroma    string
	intervals [2]time.Duration // between the arrivals of the last three frames, latest first

	// Each of these is the time until which the problem is reported.
	openGOPUntil, unreadableVideoUntil, unreadableAudioUntil, misalignedUntil time.Duration
}

// Announcement lists the kinds of tracks that an encoder has declared, and any mismatch with the
// audio that arrives.
type Announcement struct {
	Video, Audio bool
	Mismatch     Mismatch
}

// Mismatch describes audio that arrives in an unusable format other than the announced one. The
// zero value means that there is none.
type Mismatch struct {
	Format      string // the announced codec
	PayloadType int    // payload type of the RTP packets
}

// Announced records the encoder's latest announcement.
func (m *Monitor) Announced(a Announcement) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.connected {
		m.format.announced = a
	}
}

// Unreadable records that a frame was dropped because it is corrupt or lacks codec parameters.
func (m *Monitor) Unreadable(k media.Kind, at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.connected {
		return
	}
	m.advance(at)
	if until := m.now + quietSpan*time.Second; k == media.Video {
		m.format.unreadableVideoUntil = until
	} else {
		m.format.unreadableAudioUntil = until
	}
}

// Misaligned records that an additional video track is unusable because of its keyframe times.
func (m *Monitor) Misaligned(at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.connected {
		m.advance(at)
		m.format.misalignedUntil = m.now + quietSpan*time.Second
	}
}

// observeFormat tracks a video frame's arrival interval and detects open GOPs.
func (m *Monitor) observeFormat(u *media.Unit) {
	f, r := &m.format, &m.run
	if m.timing.started {
		f.intervals = [2]time.Duration{m.now - r.lastVideoAt, f.intervals[0]}
	}
	// Decoding can start at an IDR frame or at a recovery point. A GOP is open if frames that
	// follow its recovery point are presented before that point. Intra refresh has recovery points
	// too, but no such frames.
	switch {
	case u.Independent():
		r.recovering, r.recoveryPTS = !u.Key, u.PTS // Key is set only for an IDR frame
	case r.recovering && u.PTS < r.recoveryPTS:
		f.openGOPUntil = m.now + openGOPSpan
	}
}

func (m *Monitor) checkFormat() {
	f := &m.format
	unusual, depth := false, 0
	if c, ok := m.run.video.Codec.(codec.PixelFormatter); ok {
		f.chroma, depth = c.PixelFormat()
		unusual = f.chroma != "4:2:0" || depth != 8
	}
	m.evaluate(pixelFormat, unusual, float64(depth))
	m.evaluate(openGOP, m.secondEnd() < f.openGOPUntil)
	m.evaluate(trackMisaligned, m.secondEnd() < f.misalignedUntil)
	uses := func(t *media.Track, codecName string) bool { return t.Codec != nil && t.Codec.Name() == codecName }
	m.evaluate(codecH265, uses(&m.run.video, "H.265"))
	m.evaluate(codecAV1, uses(&m.run.video, "AV1"))
	m.evaluate(codecOpus, uses(&m.run.audio, "Opus"))
	m.evaluate(codecMP3, uses(&m.run.audio, "MP3"))

	// One long interval is a pause or a network stall. Two long intervals in a row, counting the
	// current interval, indicate a low frame rate.
	waiting := m.secondEnd() - m.run.lastVideoAt
	sparse := f.intervals[0] > sparseInterval && max(f.intervals[1], waiting) > sparseInterval
	// A wait of three intervals or more means that the video has stopped, rather than being slow.
	m.evaluate(frameRateLow, sparse && waiting < 3*f.intervals[0], f.intervals[0].Seconds())
}
