package vitals

import (
	"cmp"
	"slices"
	"time"
)

// Sample describes the media that arrived in one second.
type Sample struct {
	At          time.Time // the start of the second
	BitRate     int       // in bit/s, excluding protocol overhead
	Frames      int       // video frames
	Keys        int       // keyframes
	AudioFrames int       // excluding inserted silence
	Missing     int       // missing video frames, estimated from the frame intervals
}

// Report describes a stream's health.
type Report struct {
	Connected bool      // an encoder is connected
	Findings  []Finding // sorted by severity, worst first
	// Pending is set if one of the stream's checks has no result yet.
	Pending bool `json:",omitempty"`
	// History lists this broadcast's problems, one per code. It must not be modified.
	History []Problem `json:",omitempty"`
	// Cleared is the final History of the previous session. It is not sent to other nodes.
	Cleared []Problem `json:"-"`
	// Internet is nil unless the stream has to reach a public server.
	Internet *Internet `json:",omitempty"`
	// Samples has one entry per second for up to 5 min, oldest first. It includes the seconds in
	// which no encoder was connected.
	Samples   []Sample
	BitRate   int     // in bit/s, averaged over the last 5 s
	Limit     int     // in bit/s; 0 for no limit
	FrameRate float64 // frames per second; 0 if unknown
	// KeyInterval is the last keyframe interval, or the time since the last keyframe if that is
	// longer. It is 0 if unknown.
	KeyInterval time.Duration
	// Silence is how long the encoder has sent no audio, or only digital silence. It is up to 1 s while
	// there is sound, and 0 without an audio track.
	Silence time.Duration `json:",omitempty"`
}

// Report returns the stream's health at the given time.
func (m *Monitor) Report(at time.Time) Report {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.base.IsZero() { // nothing has been measured yet
		return Report{Findings: m.rejections(at), History: m.history, Cleared: m.cleared}
	}
	m.advance(at)
	r := Report{
		Connected: m.connected,
		Samples:   m.samples(),
		Findings:  m.rejections(at),
		History:   m.history,
		Cleared:   m.cleared,
		Internet:  m.delivery.Internet,
	}
	for i := range m.conditions {
		if m.conditions[i].active {
			r.Findings = append(r.Findings, m.finding(ruleIndex(i)))
		}
	}
	// Both sorts are stable, so findings of the same severity stay in order of age, followed by the
	// findings that addChecked appends from the stream's health checks.
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return a.Since.Compare(b.Since) })
	m.addChecked(&r, at) // after the stream's own findings, which may be their cause
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return cmp.Compare(a.Severity.rank(), b.Severity.rank()) })
	if !m.connected {
		return r
	}
	r.Limit, r.Silence = int(m.bitRateLimit), m.silence()
	r.FrameRate, r.KeyInterval = m.timing.rate(), m.timing.currentKeyframeInterval()
	// Average the bit rate over the encoder's last complete seconds, at most five.
	if n := min(5, m.seconds.currentSecond-m.firstSecond); n > 0 {
		for _, s := range r.Samples[max(0, len(r.Samples)-int(n)):] {
			r.BitRate += s.BitRate
		}
		r.BitRate /= int(n)
	}
	return r
}

// finding describes an active condition.
func (m *Monitor) finding(i ruleIndex) Finding {
	f := m.conditions[i].finding(&rules[i], m.base)
	switch f.Code {
	case PixelFormat:
		f.Format = m.format.chroma
	case AudioMismatch:
		f.Format = m.format.announced.Mismatch.Format
	}
	return f
}

// samples returns the completed seconds.
func (m *Monitor) samples() []Sample {
	s := &m.seconds
	from := max(0, s.currentSecond-chartSpan)
	all := make([]Sample, 0, s.currentSecond-from)
	for n := from; n < s.currentSecond; n++ {
		x := s.at(n)
		all = append(all, Sample{
			At:      m.base.Add(time.Duration(n) * time.Second),
			BitRate: int(min(int64(x.bytes)*8, 1<<31-1)), Frames: int(x.frames), Keys: int(x.keyframes),
			AudioFrames: int(x.audioFrames - x.silentFrames), Missing: int(x.missingFrames),
		})
	}
	return all
}
