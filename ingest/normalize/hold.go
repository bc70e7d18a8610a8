package normalize

import (
	"time"

	"shoal/internal/media"
)

// holdTimeout is how long audio that does not match the video clock waits for video to jump too.
// Encoders interleave their tracks to within a few hundred milliseconds.
const holdTimeout = time.Second

// holdAudio queues an audio frame that does not match the video clock.
//
// When an encoder's clock jumps, the jump may appear on either track first. Video starts a new run
// on its own (see videoJump), while audio waits here until video has jumped too. If video continues
// on its old clock, only the audio clock has jumped, so the audio is shifted onto the video clock.
// If no video arrives, audio starts a new run.
func (n *Normalizer) holdAudio(s sample) error {
	a, v := &n.audio, &n.video
	n.enqueue(&a.held, s)
	head := &a.held.samples[0]
	if s.arrival.Sub(head.arrival) < holdTimeout {
		return nil
	}
	// No video has arrived during the wait either.
	if s.arrival.Sub(v.arrival) >= holdTimeout {
		return n.restartAtHeld(jumpReason(n.timestampOffset(head), head.arrival.Sub(a.arrival)))
	}
	if d := head.time - v.time; d <= maxTrackSkewMillis && d >= -maxTrackSkewMillis {
		return nil // video will catch up before the queue overflows
	}
	// Only the audio clock has jumped. Shift the audio so that this frame has the time of the
	// latest video frame, because the two arrived at about the same time.
	shift := v.time - s.time
	a.shift += shift
	for i := range a.held.samples {
		a.held.samples[i].time += shift
	}
	n.stats.Shifts++
	return n.releaseHeldAudio(s.arrival)
}

// restartAtHeld starts a new run (see Sink) at the first held audio frame.
func (n *Normalizer) restartAtHeld(reason string) error {
	if err := n.beginRun(reason, n.audio.held.samples[0].time); err != nil {
		return err
	}
	return n.releaseHeldAudio(n.audio.held.samples[0].arrival)
}

// releaseHeldAudio emits the held frames that now match the run's clock.
func (n *Normalizer) releaseHeldAudio(now time.Time) error {
	a := &n.audio
	for !a.held.empty() {
		s := &a.held.samples[0]
		if s.codec != n.run.audio {
			return nil // wait for a run with its parameters
		}
		switch n.classifyAudio(s) {
		case audioNext:
			taken := a.held.remove(0)
			if err := n.emitAudio(&taken); err != nil {
				return err
			}
		case audioEarly, audioOverlaps:
			a.held.remove(0)
			n.drop(media.Audio, DropCovered)
		case audioOffClock, audioDiscontinuous:
			if now.Sub(s.arrival) <= holdSpan {
				return nil
			}
			a.held.remove(0)
			n.drop(media.Audio, DropStray)
		}
	}
	return nil
}
