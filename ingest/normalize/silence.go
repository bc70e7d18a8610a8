package normalize

import (
	"time"

	"shoal/internal/media"
)

// insertSilence inserts silent audio before a video frame that leads audio by more than
// silenceThreshold, because players stall at the end of either track. The silence ends
// silenceThreshold before the video frame, which leaves room for slightly late audio frames.
func (n *Normalizer) insertSilence(s *sample) error {
	a := &n.audio
	if n.run.audio == nil || n.run.audio.Silence() == nil {
		return nil
	}
	until := (s.time - n.run.origin - a.silenceThreshold) * int64(n.run.audioRate) / 1000
	if until <= a.end {
		return nil
	}
	// Except at the start of a run, video advances by at most jumpThresholdMillis plus one frame,
	// so few frames are needed.
	return n.appendSilence((until-a.end+a.frameTicks-1)/a.frameTicks, s.arrival)
}

// appendSilence appends silent frames to the audio track. Callers never request more than the
// maximum skew between tracks.
func (n *Normalizer) appendSilence(frames int64, arrival time.Time) error {
	a := &n.audio
	for range frames {
		s := sample{kind: media.Audio, key: true, payload: n.run.audio.Silence(), arrival: arrival}
		dts := a.end
		a.started, a.inSilence = true, true
		a.dts, a.end, a.drift = dts, dts+a.frameTicks, 0
		a.lastTime = n.run.origin + a.end*1000/int64(n.run.audioRate)
		n.stats.Silent++
		n.cfg.Metrics.countSilence()
		if err := n.emit(&s, AudioTrack, dts, dts, a.frameTicks); err != nil {
			return err
		}
	}
	return nil
}

// handleLateAudio handles an audio frame whose time was already filled with silence or precedes the
// run. Some encoders send audio with a constant lag behind video. Raising silenceThreshold to that
// lag keeps silence and real audio from alternating forever.
func (n *Normalizer) handleLateAudio(s *sample) {
	a, v := &n.audio, &n.video
	if !v.started || !a.inSilence {
		return
	}
	lag := v.time - s.time
	if want := min(lag+silenceMarginMillis, maxTrackSkewMillis); want > a.silenceThreshold {
		a.silenceThreshold = want
		a.lag, a.lagStart = lag, v.time
	}
	a.lag = max(a.lag, lag)
	n.stats.AudioLag = time.Duration(lag) * time.Millisecond
}

// trackAudioLag tracks the audio lag and resets silenceThreshold to it after each lagWindowMillis.
func (n *Normalizer) trackAudioLag(s *sample) {
	a, v := &n.audio, &n.video
	if !v.started {
		return
	}
	lag := v.time - s.time
	n.stats.AudioLag = time.Duration(lag) * time.Millisecond
	a.lag = max(a.lag, lag)
	if elapsed := v.time - a.lagStart; elapsed > lagWindowMillis || elapsed < 0 {
		a.silenceThreshold = min(max(a.lag+silenceMarginMillis, minSilenceThreshold), maxTrackSkewMillis)
		a.lag, a.lagStart = lag, v.time
	}
}
