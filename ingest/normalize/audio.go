package normalize

import (
	"time"

	"shoal/internal/media"
)

// This file decides what to do with each audio frame, by comparing its timestamp with the audio so
// far and with the video.
//
// A run is a stretch of continuous media with fixed codec parameters. If audio timestamps jump, the
// frames are "held" until it is clear whether the video jumps too, which starts a new run. If it
// does not, the audio is shifted onto the video's clock. If audio is missing while video continues,
// the video waits (see stall.go), and then silence is inserted.

const (
	// minSilenceThreshold is the lower bound of audioTrack.silenceThreshold, in ms. Silence is
	// inserted when video is further ahead of the audio than that threshold.
	minSilenceThreshold = 200
	// silenceMarginMillis is added to the observed audio lag to get the silence threshold.
	silenceMarginMillis = 100
	// maxAudioLeadMillis is how far ahead of video audio may resume after a pause, in ms.
	maxAudioLeadMillis = 250
	// lagWindowMillis is the interval, in ms of video, at which silenceThreshold is reset from the
	// observed lag.
	lagWindowMillis = 10_000
	// maxConversionDelayMillis is how far conversion may put audio behind video, in ms.
	maxConversionDelayMillis = 3000
)

// audioTrack is the state of the audio track.
type audioTrack struct {
	codec media.Codec // current parameters
	clock audioClock

	// Per-run state. Times are in ticks of the run's audio timescale.
	started    bool
	startsRun  bool     // the run's time 0 (run.origin) is the time of its first audio frame
	end        int64    // where the next frame starts
	frameTicks int64    // duration of a frame
	inSilence  bool     // the last unit was inserted silence
	lastTime   int64    // time of the last frame on the encoder's clock, in milliseconds
	undecided  []sample // frames that wait for later ones to tell a gap or overlap from jitter

	// Per-session state.
	arrival            time.Time // arrival time of the last frame
	changePendingSince time.Time // arrival of the first frame needing a run with other parameters
	shift              int64     // offset from the encoder's audio clock to its video clock, in ms
	held               queue     // frames waiting for video to jump to their clock
	silenceThreshold   int64     // video lead at which silence is inserted, in ms
	lag                int64     // maximum audio lag behind video in the current lagWindowMillis
	lagStart           int64     // start of that window, on the encoder's clock
}

func (a *audioTrack) beginRun(c media.Codec, rate uint32) {
	a.started, a.end, a.inSilence, a.lastTime = false, 0, false, 0
	a.startsRun = false
	a.clock.beginRun()
	a.changePendingSince = time.Time{}
	a.frameTicks = 0
	if c != nil {
		// Assume 20 ms if the codec parameters give no frame duration.
		if a.frameTicks = c.FrameTicks(rate); a.frameTicks <= 0 {
			a.frameTicks = max(int64(rate)/50, 1)
		}
	}
}

// changePending reports whether audio is waiting for a run with new parameters.
func (a *audioTrack) changePending() bool { return !a.changePendingSince.IsZero() }

// handleAudio handles an audio frame while a run is open.
func (n *Normalizer) handleAudio(s sample) error {
	a := &n.audio
	// Drop audio that conversion has delayed too much. It is on the video clock, so waiting for it
	// would stall viewers, and holdAudio would wrongly shift it.
	delayMillis, behindVideoMillis := s.delay.Milliseconds(), n.video.time-s.time
	if n.video.started && min(delayMillis, behindVideoMillis) > maxConversionDelayMillis {
		n.drop(media.Audio, DropCovered)
		return nil
	}
	if n.run.audio != s.codec {
		// The frame has new codec parameters and needs a new run.
		if a.changePendingSince.IsZero() {
			a.changePendingSince = s.arrival
		}
		// A video frame normally starts that run. Start it now only if there is no video or the
		// wait has timed out.
		n.enqueue(&a.held, s)
		if n.video.started && s.arrival.Sub(a.changePendingSince) < keyframeWait {
			return nil
		}
		return n.restartAtHeld(changeReason(n.run.audio))
	}
	switch n.classifyAudio(&s) {
	case audioEarly:
		n.handleLateAudio(&s)
		n.drop(media.Audio, DropEarly)
	case audioOverlaps:
		n.handleLateAudio(&s)
		n.drop(media.Audio, DropCovered)
	case audioOffClock:
		return n.holdAudio(s)
	case audioDiscontinuous:
		if err := n.beginRun(jumpReason(n.timestampOffset(&s), s.arrival.Sub(a.arrival)), s.time); err != nil {
			return err
		}
		return n.emitAudio(&s)
	case audioNext:
		// The encoder stayed on this clock, so the frames held for another clock will never be
		// used.
		n.discard(&a.held, media.Audio, DropStray)
		return n.emitAudio(&s)
	}
	return nil
}

// audioClass classifies an audio frame by its timestamp.
type audioClass uint8

const (
	audioNext          audioClass = iota // continues the track
	audioEarly                           // precedes the start of the run
	audioOverlaps                        // overlaps audio that was already emitted
	audioOffClock                        // does not match the video clock; hold it
	audioDiscontinuous                   // discontinuity, with no video to compare with
)

// timestampOffset returns how many milliseconds later than expected a frame's timestamp is. A frame
// is expected where the run's audio ends, including the undecided frames.
func (n *Normalizer) timestampOffset(s *sample) int64 {
	return s.time - n.run.origin - n.audio.receivedEnd()*1000/int64(n.run.audioRate)
}

// classifyAudio compares a frame's timestamp with the audio and video positions. If the run has
// video, its clock is the reference, and classifyAudio never returns audioDiscontinuous.
func (n *Normalizer) classifyAudio(s *sample) audioClass {
	a, v := &n.audio, &n.video
	// aheadMillis is positive for a gap before the frame, and negative for an overlap. It has two
	// lower limits: below overlapLimitMillis the frame overlaps earlier audio, and below the lower
	// jumpBackLimitMillis its timestamp has jumped back.
	aheadMillis := n.timestampOffset(s)
	jumpBackLimitMillis := int64(-jumpThresholdMillis)
	if a.inSilence || !a.started {
		// Audio may resume this far back into silence or an empty track.
		jumpBackLimitMillis = -maxTrackSkewMillis
	}
	// A frame that is earlier than this limit overlaps the audio before it. Real audio is allowed
	// some jitter, but inserted silence may be overlapped by only half a frame.
	overlapLimitMillis := int64(-maxJitterMillis)
	if a.inSilence {
		overlapLimitMillis = -a.frameTicks * 500 / int64(n.run.audioRate) // half a frame
	}
	if a.started && aheadMillis >= overlapLimitMillis && aheadMillis <= jumpThresholdMillis {
		return audioNext // regardless of video, which may have stopped
	}
	jumpedForward := aheadMillis > jumpThresholdMillis
	jumpedBack := aheadMillis < jumpBackLimitMillis
	if v.started && n.isOffVideoClock(s, jumpedForward, jumpedBack) {
		return audioOffClock
	}
	// The first audio of a run may come up to maxTrackSkewMillis after the run's start.
	isGapTooLong := (jumpedForward && a.started) || aheadMillis > maxTrackSkewMillis
	switch {
	case !v.started && (isGapTooLong || jumpedBack):
		return audioDiscontinuous
	case a.startsRun && !a.started && aheadMillis >= overlapLimitMillis:
		return audioNext // jitter may put it before the origin
	case s.time < n.run.origin:
		return audioEarly
	case aheadMillis < overlapLimitMillis && a.started:
		return audioOverlaps
	}
	return audioNext
}

// isOffVideoClock reports whether an audio frame's timestamp does not fit the video's. The flags
// say whether it has jumped in relation to the earlier audio.
func (n *Normalizer) isOffVideoClock(s *sample, jumpedForward, jumpedBack bool) bool {
	behindVideoMillis := n.video.time - s.time
	if behindVideoMillis > maxTrackSkewMillis || behindVideoMillis < -maxTrackSkewMillis {
		return true // the frame is too far from the video
	}
	if jumpedForward && behindVideoMillis < -maxAudioLeadMillis {
		return true // the frame has jumped ahead of the video
	}
	// Video that has stalled cannot confirm a jump back.
	return jumpedBack && s.arrival.Sub(n.video.arrival) > holdTimeout
}
