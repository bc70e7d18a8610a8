package normalize

import (
	"cmp"
	"time"

	"shoal/internal/media"
)

const (
	// minSilenceThreshold is the lower bound of audioTrack.silenceThreshold, in ms. Silence is
	// inserted when video is further ahead of the audio than that threshold.
	minSilenceThreshold = 200
	// silenceMarginMillis is added to the observed audio lag to get the silence threshold.
	silenceMarginMillis = 100
	// driftTolerance is how far, in ms, an audio timestamp may deviate from the mean drift without
	// counting as a gap. It covers the rounding of both the frame's timestamp and the track's
	// anchor to 1 ms, plus a margin.
	driftTolerance = 3
	// maxAudioLeadMillis is how far ahead of video audio may resume after a pause, in ms.
	maxAudioLeadMillis = 250
	// driftFrames is the time constant over which the drift of audio against the encoder's clock is
	// averaged.
	driftFrames = 32
	// lagWindowMillis is the interval, in ms of video, at which silenceThreshold is reset from the
	// observed lag.
	lagWindowMillis = 10_000
	// maxConversionDelayMillis is how far conversion may put audio behind video, in ms.
	maxConversionDelayMillis = 3000
)

// audioTrack is the state of the audio track.
//
// RTMP rounds timestamps to milliseconds, but a 1,024-sample frame at 44.1 kHz lasts 23.22 ms.
// While input timestamps match the accumulated frame durations within driftTolerance, the
// accumulated time is used, so that frames are contiguous to the sample. If the mean error exceeds
// 1.5 ms, which rounding cannot explain, each frame starts one sample earlier or later. That
// corrects up to 0.1% of drift.
//
// A timestamp that is suddenly later by more than driftTolerance is a gap, which is preserved. An
// early frame is placed at the accumulated time, because frames cannot overlap. Up to two frames of
// overlap are accepted and corrected like drift.
type audioTrack struct {
	codec media.Codec // current parameters

	// Per-run state. Times are in ticks of the run's audio timescale.
	started    bool
	end        int64 // where the next frame is expected
	dts        int64 // decode time of the last unit
	frameTicks int64 // duration of a frame
	drift      int64 // mean of input time minus accumulated time, times driftFrames
	inSilence  bool  // the last unit was inserted silence
	lastTime   int64 // time of the last frame on the encoder's clock, in milliseconds

	// Per-session state.
	arrival            time.Time // arrival time of the last unit
	changePendingSince time.Time // arrival of the first frame needing a run with other parameters
	shift              int64     // offset from the encoder's audio clock to its video clock, in ms
	held               queue     // frames waiting for video to jump to their clock
	silenceThreshold   int64     // video lead at which silence is inserted, in ms
	lag                int64     // maximum audio lag behind video in the current lagWindowMillis
	lagStart           int64     // start of that window, on the encoder's clock
}

func (a *audioTrack) beginRun(c media.Codec, rate uint32) {
	a.started, a.end, a.dts, a.drift, a.inSilence, a.lastTime = false, 0, 0, 0, false, 0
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
	if n.video.started && min(s.delay.Milliseconds(), n.video.time-s.time) > maxConversionDelayMillis {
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

// timestampOffset returns how many milliseconds later than expected a frame's timestamp is.
func (n *Normalizer) timestampOffset(s *sample) int64 {
	return s.time - n.run.origin - n.audio.end*1000/int64(n.run.audioRate)
}

// classifyAudio compares a frame's timestamp with the audio and video positions. If the run has
// video, its clock is the reference, and classifyAudio never returns audioDiscontinuous.
func (n *Normalizer) classifyAudio(s *sample) audioClass {
	a, v := &n.audio, &n.video
	aheadMillis := n.timestampOffset(s)
	minAheadMillis := int64(-jumpThresholdMillis)
	if a.inSilence || !a.started {
		// Audio may resume this far back into silence or an empty track.
		minAheadMillis = -maxTrackSkewMillis
	}
	// Allow two frames of overlap. Encoders that timestamp frames on arrival jitter this much, and
	// it averages out.
	overlapLimitMillis := -2 * max(a.frameTicks, s.samples) * 1000 / int64(n.run.audioRate)
	if a.inSilence {
		overlapLimitMillis = -a.frameTicks * 500 / int64(n.run.audioRate)
	}
	if a.started && aheadMillis >= overlapLimitMillis && aheadMillis <= jumpThresholdMillis {
		return audioNext // regardless of video, which may have stopped
	}
	behindVideoMillis := v.time - s.time
	switch {
	// There is no video, and the timestamp has jumped forward or backward.
	case !v.started && (aheadMillis > jumpThresholdMillis && a.started || aheadMillis > maxTrackSkewMillis || aheadMillis < minAheadMillis):
		return audioDiscontinuous
	// The frame is too far from the video, or it has jumped ahead of the video.
	case v.started && (behindVideoMillis > maxTrackSkewMillis || behindVideoMillis < -maxTrackSkewMillis || aheadMillis > jumpThresholdMillis && behindVideoMillis < -maxAudioLeadMillis):
		return audioOffClock
	case v.started && aheadMillis < minAheadMillis && s.arrival.Sub(v.arrival) > holdTimeout:
		return audioOffClock // video has stalled and cannot confirm the jump
	case s.time < n.run.origin:
		return audioEarly
	case aheadMillis < overlapLimitMillis && a.started:
		return audioOverlaps
	}
	return audioNext
}

// emitAudio emits a frame that continues the track.
func (n *Normalizer) emitAudio(s *sample) error {
	a, rate := &n.audio, int64(n.run.audioRate)
	inputTicks := ((s.time-n.run.origin)*rate + 500) / 1000
	gap := inputTicks - a.end
	if n.run.audio.Silence() != nil && (gap*1000 >= minSilenceThreshold*rate || a.inSilence && gap >= a.frameTicks/2) {
		// Round to whole frames. The remainder, at most half a frame, counts as drift.
		if err := n.appendSilence((gap+a.frameTicks/2)/a.frameTicks, s.arrival); err != nil {
			return err
		}
	}
	// Choose the decode time. See audioTrack for the rules.
	dts := a.end
	switch deviation := inputTicks - a.end; {
	case !a.started:
		dts = inputTicks
	case a.inSilence:
		a.drift = deviation * driftFrames
	// The frame is later than drift can explain, so preserve the gap.
	case (deviation-max(a.drift/driftFrames, 0))*1000 > driftTolerance*rate:
		dts, a.drift = inputTicks, 0
	default:
		// Update the mean drift. If it exceeds 1.5 ms, correct it by one sample.
		a.drift += deviation - a.drift/driftFrames
		if limit := rate * 3 / 2000 * driftFrames; a.drift > limit {
			dts++
			a.drift -= driftFrames
		} else if a.drift < -limit && a.frameTicks > 1 {
			dts--
			a.drift += driftFrames
		}
	}
	if a.started && dts <= a.dts {
		dts = a.dts + 1
		n.countClamped(media.Audio)
	}
	a.started, a.inSilence = true, false
	duration := cmp.Or(s.samples, a.frameTicks)
	a.dts, a.end, a.lastTime, a.arrival = dts, dts+duration, s.time, s.arrival
	n.trackAudioLag(s)
	if err := n.emit(s, AudioTrack, dts, dts, duration); err != nil {
		return err
	}
	return n.repeatIfVideoPaused(s)
}
