package normalize

import (
	"time"

	"shoal/internal/media"
)

// This file decides how long video waits for audio that has stopped. If the audio is really lost,
// viewers receive nothing during the wait. If the wait is too short, late audio is dropped, because
// its time has been published as silence. The wait is therefore short until a source has been late.

const (
	// minAudioWait and minSilenceThreshold together cover audio that is 1 s late.
	minAudioWait = 850 * time.Millisecond
	maxAudioWait = maxTrackSkewMillis * time.Millisecond
	// audioWaitFactor is how much later than before a source's audio may arrive without loss.
	audioWaitFactor = 3
	// maxResumeOverlap is how many frames may overlap the silence when lost audio resumes on time.
	maxResumeOverlap = 2
)

// audioWait is what a session has shown about the lateness of its audio.
type audioWait struct {
	longest time.Duration // the longest wait that was needed for audio to arrive
	outage  audioOutage
}

// audioOutage is the last time that video gave up waiting. The zero value means that it never has.
type audioOutage struct {
	start   time.Time // arrival of the first video frame that waited in vain
	end     time.Time // arrival of the next audio frame; zero until then
	dropped int       // audio frames dropped since end
}

// limit returns how long video waits for audio.
func (w *audioWait) limit() time.Duration {
	return min(max(audioWaitFactor*w.longest, minAudioWait), maxAudioWait)
}

// isLateAt reports whether audio that arrives now may be the audio that was missing during the
// outage. An encoder needs at most the outage's length to send that audio, so the test allows that
// long after the outage's end, plus minAudioWait as a margin.
func (o *audioOutage) isLateAt(now time.Time) bool {
	return !o.end.IsZero() && now.Sub(o.end) <= min(o.end.Sub(o.start), maxAudioWait)+minAudioWait
}

// observeArrival ends the outage, if there is one, when an audio frame arrives.
func (o *audioOutage) observeArrival(arrival time.Time) {
	if !o.start.IsZero() && o.end.IsZero() {
		o.end = arrival
	}
}

// observeAwaitedAudio records how long video has waited for the audio frame that is being emitted.
func (n *Normalizer) observeAwaitedAudio() {
	if waiting := n.stall.video; len(waiting) > 0 && n.audio.started {
		n.wait.longest = max(n.wait.longest, n.stall.audioArrival.Sub(waiting[0].arrival))
	}
}

// observeDroppedAudio reports a dropped frame if it came too late, and lengthens the next wait.
func (n *Normalizer) observeDroppedAudio(reason Drop) {
	outage := &n.wait.outage
	hasNoPlace := reason == DropCovered || reason == DropStray || reason == DropOverflow
	if !hasNoPlace || n.run.audio == nil || !outage.isLateAt(n.stall.now) {
		return
	}
	// A few dropped frames are normal when lost audio resumes. Only more than maxResumeOverlap show
	// that the audio was late, and the first report then includes those earlier frames.
	outage.dropped++
	if outage.dropped <= maxResumeOverlap {
		return
	}
	n.wait.longest = max(n.wait.longest, outage.end.Sub(outage.start))
	frames := int64(1)
	if outage.dropped == maxResumeOverlap+1 {
		frames += maxResumeOverlap
	}
	if n.cfg.OnLateAudio != nil {
		n.cfg.OnLateAudio(media.TicksToDuration(frames*n.audio.frameTicks, n.run.audioRate))
	}
}
