package normalize

import (
	"cmp"
	"math"
	"slices"

	"shoal/internal/media"
)

// maxJitterMillis is the largest deviation of an audio timestamp that may be jitter. Anything
// larger is a gap or an overlap, without waiting for later frames. It is not an encoder's stall,
// because Normalizer.admit has already corrected those timestamps.
const maxJitterMillis = 200

// emitAudio handles a frame that continues the track. Browsers play audio frames back to back
// whatever their timestamps, so each frame must start where the previous one ends. Gaps are
// therefore filled with silence, overlapping frames are dropped, and drift moves the video (see
// audioClock).
//
// One timestamp cannot tell a short gap or overlap from jitter, so such a frame waits until later
// frames decide.
func (n *Normalizer) emitAudio(s *sample) error {
	a := &n.audio
	a.arrival = s.arrival
	a.undecided = append(a.undecided, *s)
	const isFinal = false
	return n.emitDecided(isFinal)
}

// Drain emits the frames that wait for later ones. Call it or Flush after the last packet.
func (n *Normalizer) Drain() error {
	if err := n.releaseAll(); err != nil {
		return err
	}
	const isFinal = true
	return n.emitDecided(isFinal)
}

// emitDecided emits or drops the undecided frames, up to the first one that must wait. If final is
// set, none waits.
func (n *Normalizer) emitDecided(final bool) error {
	a := &n.audio
	for len(a.undecided) > 0 {
		timing := n.timingOf(a.undecided, final)
		if timing == timingUndecided {
			return nil
		}
		s := a.undecided[0]
		a.undecided = slices.Delete(a.undecided, 0, 1)
		if err := n.placeAudio(&s, timing); err != nil {
			return err
		}
	}
	return nil
}

// audioTiming is how a frame's timestamp relates to the end of the track.
type audioTiming uint8

const (
	timingUndecided  audioTiming = iota
	timingFirst                  // the frame starts the track
	timingContiguous             // apart from jitter and drift
	timingGap
	timingOverlap
)

// timingOf returns the timing of the first of the given frames. It compares the frame's lead (its
// timestamp minus its position in the output) with a.clock.mean, the usual lead of recent frames. A
// gap raises the lead and an overlap lowers it. A "step" is a change that neither jitter nor drift
// explains.
func (n *Normalizer) timingOf(frames []sample, final bool) audioTiming {
	a := &n.audio
	lead, duration := n.lead(&frames[0]), n.audioMillis(a.duration(&frames[0]))
	switch {
	case a.inSilence || lead-a.clock.mean >= maxJitterMillis:
		return timingGap
	case !a.started:
		return timingFirst
	case !a.clock.isStep(lead, duration):
		return timingContiguous
	}
	// The first frame's lead has made a step. That is a gap or an overlap only if the later frames
	// keep the new lead. Each of them would be appended after the earlier ones, whose duration is
	// elapsed.
	elapsed := duration
	for i := 1; i < len(frames); i++ {
		laterLead := n.lead(&frames[i]) - elapsed
		if !a.clock.confirms(lead, laterLead) {
			return timingContiguous
		}
		elapsed += n.audioMillis(a.duration(&frames[i]))
	}
	switch {
	case !final && len(frames) <= a.clock.confirmations():
		return timingUndecided
	case lead > a.clock.mean:
		return timingGap
	}
	return timingOverlap
}

// placeAudio appends or drops a frame whose timing has been decided, and fills any gap before it.
func (n *Normalizer) placeAudio(s *sample, timing audioTiming) error {
	a := &n.audio
	gap := n.audioTicks(n.lead(s) - a.clock.mean)
	switch timing {
	case timingContiguous:
		return n.appendInSync(s)
	case timingOverlap:
		n.drop(media.Audio, DropCovered)
		return nil
	case timingFirst:
		a.end = max(gap, 0)
	case timingGap:
		if err := n.fillGap(gap, s); err != nil {
			return err
		}
	}
	return n.appendAudio(s)
}

// appendInSync appends a frame that follows the previous one without a gap. Drift between audio and
// video is normally corrected by moving the video's timestamps, at a limited rate. If that
// correction has fallen behind, appendInSync drops the frame (if the audio plays too late) or
// inserts a silent frame before it (if the audio plays too early).
func (n *Normalizer) appendInSync(s *sample) error {
	a := &n.audio
	if !a.clock.isBehind(n.audioMillis(max(a.duration(s), a.frameTicks))) {
		return n.appendAudio(s)
	}
	// clock.shift tells the clock how a dropped or inserted frame changes the lead of later frames.
	if playsTooLate := a.clock.syncError() < 0; playsTooLate {
		a.clock.shift(n.audioMillis(a.duration(s)))
		n.drop(media.Audio, DropCovered)
		return nil
	}
	a.clock.shift(-n.audioMillis(a.frameTicks))
	if err := n.fillGap(a.frameTicks, s); err != nil {
		return err
	}
	return n.appendAudio(s)
}

// appendAudio emits a frame at the end of the track. It also updates the drift and lag
// measurements, and repeats the last video frame if the video has paused.
func (n *Normalizer) appendAudio(s *sample) error {
	a := &n.audio
	dts, duration := a.end, a.duration(s)
	a.clock.observe(n.lead(s), n.audioMillis(duration))
	n.observeAwaitedAudio()
	a.started, a.inSilence = true, false
	n.trackAudioLag(s)
	if err := n.emit(s, AudioTrack, dts, dts, duration); err != nil {
		return err // Flush pads from the end of the frames that the sink has accepted
	}
	a.end, a.lastTime = dts+duration, s.time
	return n.repeatIfVideoPaused(s)
}

// lead returns a frame's timestamp, before drift correction, minus the position that it gets if it
// is appended now. Both are in milliseconds since the start of the run.
func (n *Normalizer) lead(s *sample) float64 {
	return float64(s.time+s.correction-n.run.origin) - n.audioMillis(n.audio.end)
}

// receivedEnd returns where the track would end with the undecided frames, in ticks.
func (a *audioTrack) receivedEnd() int64 {
	end := a.end
	for i := range a.undecided {
		end += a.duration(&a.undecided[i])
	}
	return end
}

// duration returns the duration of a frame, in ticks.
func (a *audioTrack) duration(s *sample) int64 { return cmp.Or(s.samples, a.frameTicks) }

func (n *Normalizer) audioMillis(ticks int64) float64 {
	return float64(ticks) * 1000 / float64(n.run.audioRate)
}

func (n *Normalizer) audioTicks(millis float64) int64 {
	return int64(math.Round(millis * float64(n.run.audioRate) / 1000))
}
