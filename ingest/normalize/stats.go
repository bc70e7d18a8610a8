package normalize

import (
	"fmt"
	"time"

	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// Drop is the reason why an access unit was discarded.
type Drop uint8

// Reasons for discarding an access unit.
const (
	DropNoParameters Drop = iota // no parameters were declared before it
	DropEmpty                    // no data, or no picture in it
	DropDamaged                  // cannot be parsed
	DropNoKey                    // no preceding random access point
	DropParameters               // its parameters do not match the current run
	DropEarly                    // audio from before the start of the run
	DropCovered                  // audio that overlaps earlier audio
	DropStray                    // audio that matches no clock
	DropOverflow                 // a queue was full
	dropCount
)

var dropNames = [dropCount]string{
	"no parameters", "empty", "damaged", "no keyframe", "parameters", "early", "covered", "stray", "overflow",
}

// String returns the reason as it appears in metric labels.
func (d Drop) String() string {
	if d < dropCount {
		return dropNames[d]
	}
	return "unknown"
}

// TrackStats counts what happened to the units of a track.
type TrackStats struct {
	Units   uint64            // emitted, including silence
	Clamped uint64            // decode time went backward and was corrected
	Dropped [dropCount]uint64 // by reason
}

// Stats holds a session's cumulative statistics.
type Stats struct {
	Video, Audio TrackStats
	Silent       uint64 // silent audio frames inserted
	Repeated     uint64 // video frames inserted to fill pauses
	Shifts       uint64 // times audio was shifted to the video clock
	Runs         uint64 // runs started
	LastReason   string // why the last run started

	FrameRate   float64       // measured, in frames per second; 0 if too few frames were seen
	KeyInterval time.Duration // last keyframe interval, or the current one if it is longer
	AudioLag    time.Duration // how far audio arrives behind video; negative if ahead
	Encoder     string        // name reported by the encoder
}

func (s *Stats) track(k media.Kind) *TrackStats {
	if k == media.Video {
		return &s.Video
	}
	return &s.Audio
}

// Stats returns a copy of the statistics. It must be called from the goroutine that calls Packet.
func (n *Normalizer) Stats() Stats {
	s := n.stats
	s.Encoder = n.announced.Encoder
	return s
}

func (n *Normalizer) drop(k media.Kind, reason Drop) {
	if k != media.Video && k != media.Audio {
		return
	}
	n.stats.track(k).Dropped[reason]++
	n.cfg.Metrics.countDropped(k, reason)
	if n.cfg.OnUnreadable != nil && (reason == DropNoParameters || reason == DropDamaged) {
		n.cfg.OnUnreadable(k)
	}
	if k == media.Audio {
		n.observeDroppedAudio(reason)
	}
}

func (n *Normalizer) countClamped(k media.Kind) {
	n.stats.track(k).Clamped++
	n.cfg.Metrics.countClamped(k)
}

// Note is a warning about the encoder for the stream's owner. Code is a stable identifier for
// translations and tests. Text describes the problem and its remedy.
type Note struct{ Code, Text string }

// longKeyframeInterval is the keyframe interval above which segments are cut without a keyframe
// (see segmenter/cutter).
const longKeyframeInterval = 2500 * time.Millisecond

// Notes returns warnings about the encoder's settings, if any. It must be called from the goroutine
// that calls Packet.
func (n *Normalizer) Notes() []Note {
	var notes []Note
	add := func(code, format string, args ...any) {
		notes = append(notes, Note{code, fmt.Sprintf(format, args...)})
	}
	for _, c := range []media.Codec{n.video.codec, n.audio.codec} {
		if w, ok := c.(codec.Warner); ok && w.Warning() != "" {
			add("codec", "%s", w.Warning())
		}
	}
	s := &n.stats
	if s.KeyInterval > longKeyframeInterval {
		add("keyframes",
			"The keyframe interval is %.1f s, which delays the start of playback. Set the encoder's keyframe interval to 2 s.",
			s.KeyInterval.Seconds())
	}
	r := n.announced.FrameRate
	isPlausible := r >= minFrameRate && r <= maxFrameRate
	if isPlausible && s.FrameRate > 0 && (s.FrameRate < r*0.9 || s.FrameRate > r*1.1) {
		add("framerate", "The encoder is set to %.4g fps but sends %.4g fps. It may be overloaded.", r, s.FrameRate)
	}
	switch lag := s.AudioLag; {
	case lag > time.Second:
		add("interleaving", "Audio arrives %.1f s behind video, which adds latency. Check the encoder's audio delay.", lag.Seconds())
	case lag < -time.Second:
		add("interleaving", "Video arrives %.1f s behind audio, which adds latency. Check the encoder's video delay.", -lag.Seconds())
	}
	if s.Silent > 0 {
		add("silence", "Audio was interrupted; %d silent frames were inserted.", s.Silent)
	}
	if d := s.Video.Dropped[DropDamaged] + s.Audio.Dropped[DropDamaged]; d > 0 {
		add("damaged", "%d corrupt frames were dropped. Restart the encoder if this continues.", d)
	}
	if s.Shifts > 0 {
		add("clocks", "Audio and video timestamps diverged %d times. Restart the encoder if audio is out of sync.", s.Shifts)
	}
	return notes
}
