package normalize

import (
	"time"

	"shoal/internal/media"
)

// silence inserts silent audio before a video frame that leads audio by more than patience, because
// players stall at the end of either track. It fills only up to patience behind video, which leaves
// room for slightly late audio frames.
func (n *Normalizer) silence(s *sample) error {
	a := &n.audio
	if n.run.audio == nil || n.run.audio.Silence() == nil {
		return nil
	}
	until := (s.time - n.run.origin - a.patience) * int64(n.run.rate) / 1000
	if until <= a.end {
		return nil
	}
	// Except at the start of a run, video advances by at most jump plus one frame, so few frames
	// are needed.
	return n.fill((until-a.end+a.frame-1)/a.frame, s.arrival)
}

// fill appends silent frames to the audio track. Callers never request more than the maximum skew
// between tracks.
func (n *Normalizer) fill(frames int64, arrival time.Time) error {
	a := &n.audio
	for range frames {
		s := sample{kind: media.Audio, key: true, payload: n.run.audio.Silence(), arrival: arrival}
		dts := a.end
		a.started, a.quiet = true, true
		a.dts, a.end, a.drift = dts, dts+a.frame, 0
		a.lastTime = n.run.origin + a.end*1000/int64(n.run.rate)
		n.stats.Silent++
		n.cfg.Metrics.silent()
		if err := n.emit(&s, AudioTrack, dts, dts, a.frame); err != nil {
			return err
		}
	}
	return nil
}

// late handles an audio frame whose time was already filled with silence or precedes the run. Some
// encoders send audio with a constant lag behind video. Raising patience to that lag keeps silence
// and real audio from alternating forever.
func (n *Normalizer) late(s *sample) {
	a, v := &n.audio, &n.video
	if !v.started || !a.quiet {
		return
	}
	lag := v.time - s.time
	if want := min(lag+patienceMargin, apart); want > a.patience {
		a.patience = want
		a.lag, a.lagStart = lag, v.time
	}
	a.lag = max(a.lag, lag)
	n.stats.AudioLag = time.Duration(lag) * time.Millisecond
}

// punctual tracks the audio lag and resets patience to it after each lagWindow.
func (n *Normalizer) punctual(s *sample) {
	a, v := &n.audio, &n.video
	if !v.started {
		return
	}
	lag := v.time - s.time
	n.stats.AudioLag = time.Duration(lag) * time.Millisecond
	a.lag = max(a.lag, lag)
	if passed := v.time - a.lagStart; passed > lagWindow || passed < 0 {
		a.patience = min(max(a.lag+patienceMargin, minPatience), apart)
		a.lag, a.lagStart = lag, v.time
	}
}
