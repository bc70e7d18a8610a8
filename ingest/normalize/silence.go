package normalize

import (
	"time"

	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// insertSilence inserts silent audio if video at the given time leads audio by more than
// silenceThreshold, because players stall at the end of either track. Normalizer.admit first makes
// video wait for the real audio, so that wait is over by now.
func (n *Normalizer) insertSilence(videoTime int64, arrival time.Time) error {
	a := &n.audio
	if n.run.audio == nil {
		return nil
	}
	until := n.silenceEnd(videoTime)
	if until <= a.receivedEnd() {
		return nil
	}
	// Real audio that has arrived must precede the silence.
	const final = true // no audio frame may wait for later ones
	if err := n.emitDecided(final); err != nil {
		return err
	}
	// Except at the start of a run, video advances by at most jumpThresholdMillis plus one frame,
	// so few frames are needed.
	return n.appendSilence((until-a.end+a.frameTicks-1)/a.frameTicks, arrival)
}

// silenceEnd returns how far the audio must reach for video at the given time, in audio ticks. That
// is silenceThreshold earlier, which leaves room for slightly late audio frames.
func (n *Normalizer) silenceEnd(videoTime int64) int64 {
	return (videoTime - n.run.origin - n.audio.silenceThreshold) * int64(n.run.audioRate) / 1000
}

// appendSilence appends silent frames to the audio track. Callers never request more than the
// maximum skew between tracks.
func (n *Normalizer) appendSilence(frames int64, arrival time.Time) error {
	for range frames {
		if err := n.appendFiller(n.run.audio.Silence(), n.audio.frameTicks, arrival); err != nil {
			return err
		}
	}
	return nil
}

// fillGap fills a gap of the given ticks before a frame, rounded to whole silent frames. The
// remainder counts as drift.
func (n *Normalizer) fillGap(gap int64, next *sample) error {
	payload, duration := n.silenceBefore(next)
	for range (gap + duration/2) / duration {
		if err := n.appendFiller(payload, duration, next.arrival); err != nil {
			return err
		}
	}
	return nil
}

// silenceBefore returns the silent frame that fills a gap before s, and its duration in ticks. Opus
// packets can be shorter than the usual silent frame, which would then overfill a lost packet.
func (n *Normalizer) silenceBefore(s *sample) (payload []byte, duration int64) {
	if opus, ok := n.run.audio.(*codec.Opus); ok {
		return opus.SilenceWithin(s.samples)
	}
	return n.run.audio.Silence(), n.audio.frameTicks
}

// appendFiller appends one silent frame.
func (n *Normalizer) appendFiller(payload []byte, duration int64, arrival time.Time) error {
	a := &n.audio
	s := sample{kind: media.Audio, key: true, filler: true, payload: payload, arrival: arrival}
	if err := n.emit(&s, AudioTrack, a.end, a.end, duration); err != nil {
		return err
	}
	a.end += duration
	a.started, a.inSilence = true, true
	a.lastTime = n.run.origin + a.end*1000/int64(n.run.audioRate)
	n.stats.Silent++
	n.cfg.Metrics.countSilence()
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

// trackAudioLag measures how far an audio frame's timestamp is behind the video's. a.lag is the
// largest such lag since a.lagStart. After each lagWindowMillis, silenceThreshold is set to that
// lag plus a margin, so the threshold can also fall.
func (n *Normalizer) trackAudioLag(s *sample) {
	a, v := &n.audio, &n.video
	if !v.started {
		return
	}
	n.stats.AudioLag = time.Duration(n.newestVideoTime()-s.time) * time.Millisecond
	lag := v.time - s.time
	a.lag = max(a.lag, lag)
	if elapsed := v.time - a.lagStart; elapsed > lagWindowMillis || elapsed < 0 {
		a.silenceThreshold = min(max(a.lag+silenceMarginMillis, minSilenceThreshold), maxTrackSkewMillis)
		a.lag, a.lagStart = lag, v.time
	}
}
