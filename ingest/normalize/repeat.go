package normalize

import (
	"time"

	"shoal/internal/media"
	"shoal/internal/media/codec"
)

const (
	ticksPerMilli = videoTimescale / 1000

	// repeatMarginMillis is how far repeated frames stay behind audio, in ms, to leave room for the
	// next real frame.
	repeatMarginMillis = 150
	// maxRepeatDuration is the longest duration of a repeated frame, in ticks. It is shorter than
	// any HLS part.
	maxRepeatDuration = 100 * ticksPerMilli
	// maxReorder is the longest presentation delay that B-frames can cause, in frames, plus a
	// margin.
	maxReorder = 18
	// maxPresentationGap is the longest pause that a frame may be presented after, in ticks. It is
	// the length of a segment.
	maxPresentationGap = 2 * videoTimescale
	// burstBackoff is how long frame repetition is suspended after an apparent pause turns out to
	// have been video that arrived late.
	burstBackoff = time.Minute

	// If the frame before a pause is a keyframe (a still), it is resent every stillInterval so that
	// viewers can join. With maxStillSize, that adds at most 4 Mbit/s.
	stillInterval = 2 * time.Second
	maxStillSize  = 1 << 20
)

// videoFill is the state for repeating the last frame while video pauses and audio continues.
// Repetition is needed because players stall at the end of either track. Empty samples would not
// help, because browsers ignore them. A "real" frame is one that came from the encoder.
type videoFill struct {
	repeater codec.H264Repeater
	still    []byte    // the last real frame, if it is a keyframe
	stillAt  time.Time // when still was last sent

	realArrival time.Time     // arrival of the last real frame
	overdue     time.Duration // its network delay, relative to the promptest frame; read by endsPause

	// In milliseconds on the encoder's clock.
	realTime     int64 // decode time of the last real frame
	lag          int64 // how far audio was ahead of that frame, so that this lead is not taken for a pause
	missingUntil int64 // video is missing up to this time; valid while pausing

	pausing      bool      // video is missing while audio continues
	repeated     bool      // frames were inserted since the last real one
	sparse       bool      // the last real frame ended a filled pause, so another pause is likely
	arrivedLate  bool      // real frames have since arrived for the time before missingUntil
	backoffUntil time.Time // no frames are repeated before this; see burstBackoff

	// In ticks on the run's clock.
	reorderDelay    int64 // smallest PTS minus DTS of a keyframe, which is the delay that B-frames need
	hasReorderDelay bool  // reorderDelay is known
	lastPTS         int64 // highest presentation time so far
	minPTS          int64 // earliest PTS allowed for real frames; 0 if nothing was inserted
}

// replacedByRepeats reports whether repeated frames have taken the place of a real frame. Repeats
// advance n.video.time but not fill.realTime, so they cover the time between the two.
func (n *Normalizer) replacedByRepeats(s *sample) bool {
	return n.fill.minPTS > 0 && s.time >= n.fill.realTime && s.time <= n.video.time
}

// observeVideo updates the repetition state with a frame from the encoder. It returns the frame's
// presentation time, adjusted to fit around any repeated frames.
func (n *Normalizer) observeVideo(s *sample, dts, pts int64) int64 {
	fill := &n.fill
	c, ok := s.codec.(*codec.H264)
	if !n.cfg.FillGaps || !ok {
		fill.repeater = codec.H264Repeater{} // an earlier run may have been H.264
		fill.lastPTS = max(fill.lastPTS, pts)
		return pts
	}
	fill.repeater.Observe(c, s.payload)
	fill.still = nil
	if s.key && len(s.payload) <= maxStillSize {
		fill.still, fill.stillAt = s.payload, s.arrival
	}
	if s.key && (!fill.hasReorderDelay || pts-dts < fill.reorderDelay) {
		fill.reorderDelay, fill.hasReorderDelay = pts-dts, true
	}
	pts = n.fitPresentationTime(s, dts, pts)
	fill.lastPTS = max(fill.lastPTS, pts)

	// A contiguous frame closely follows the previous real frame.
	contiguous := s.time-fill.realTime <= jumpThresholdMillis
	fill.detectLateVideo(s, contiguous)
	// fill.overdue grows when a frame takes longer to arrive than its timestamp has advanced.
	if !fill.realArrival.IsZero() {
		interval := time.Duration(s.time-fill.realTime) * time.Millisecond
		fill.overdue = max(0, fill.overdue+s.arrival.Sub(fill.realArrival)-interval)
	}
	fill.realTime, fill.realArrival = s.time, s.arrival
	// Measure how far the audio is ahead only from a frame that starts the run or is contiguous,
	// because muxers may hold back a still indefinitely.
	fill.lag = 0
	if n.audio.started && (contiguous || dts == 0) {
		fill.lag = max(0, n.audio.lastTime-s.time)
	}
	fill.sparse = fill.repeated && !contiguous
	fill.repeated = false
	return pts
}

// fitPresentationTime returns a real frame's presentation time, moved to fit after a pause, the
// previous run or repeated frames.
func (n *Normalizer) fitPresentationTime(s *sample, dts, pts int64) int64 {
	fill := &n.fill
	// The frame's presentation delay is longer than frame reordering can explain.
	isDelayed := pts-dts-fill.reorderDelay > max(maxReorder*n.video.duration, jumpThresholdMillis*ticksPerMilli)
	if n.audio.started && isDelayed && pts-fill.lastPTS > maxPresentationGap {
		// With B-frames, the first frames after a pause have decode times from before the pause.
		// After a long pause, present them right after their decode times. Otherwise hls.js would
		// stretch their segment over the whole pause.
		pts = max(dts+fill.reorderDelay, fill.lastPTS+1)
	}
	if s.key && dts == 0 && n.followsRun() {
		pts = 0 // cover the reordering delay, which would be a hole after the previous run
	}
	if fill.minPTS > 0 {
		// Frames that an encoder held back during the pause are needed as references. They are
		// presented right after the repeated frames, one tick apart.
		encoderPTS := (s.time + int64(s.offset) - n.run.origin) * ticksPerMilli
		pts = min(pts, max(encoderPTS, dts))
		if pts <= fill.minPTS {
			pts = fill.minPTS
			fill.minPTS++
		}
	}
	return pts
}

// detectLateVideo tells late video from a pause. If frames keep arriving for the time that was
// assumed to be a pause, the video was only late. Once it has caught up, repetition is suspended
// for burstBackoff.
func (fill *videoFill) detectLateVideo(s *sample, contiguous bool) {
	if fill.pausing && contiguous && s.time < fill.missingUntil {
		fill.arrivedLate = true
		return
	}
	if fill.arrivedLate && contiguous {
		fill.backoffUntil = s.arrival.Add(burstBackoff)
	}
	fill.pausing, fill.arrivedLate = false, false
}

// repeatIfVideoPaused repeats the last frame if audio has continued without video for too long.
func (n *Normalizer) repeatIfVideoPaused(s *sample) error {
	fill, v := &n.fill, &n.video
	if !n.cfg.FillGaps || !v.started {
		return nil
	}
	expectedVideoTime := s.time - fill.lag
	// Video counts as paused once more than jumpThresholdMillis of it is missing. That wait is
	// skipped while frames are already being repeated, or if the last real frame ended a pause.
	missingMillis := expectedVideoTime - fill.realTime - v.duration/ticksPerMilli
	isPaused := missingMillis > jumpThresholdMillis || fill.repeated || fill.sparse
	if !isPaused {
		return nil
	}
	// With B-frames, the frames received so far may already cover this time with their presentation
	// times. Repeats could harm the B-frames that are still to come, so they do not begin yet.
	if !fill.repeated && n.isReorderedPause(expectedVideoTime) {
		return nil
	}
	fill.pausing, fill.missingUntil = true, expectedVideoTime-repeatMarginMillis
	if s.arrival.Before(fill.backoffUntil) {
		return nil
	}
	return n.repeatUntil(fill.missingUntil, v.repeatDuration(), fill.reorderDelay, s.arrival)
}

func (v *videoTrack) repeatDuration() int64 {
	return min(max(v.duration, videoTimescale/60), maxRepeatDuration)
}

// repeatUntil extends video to a time on the encoder's clock, in milliseconds, with frames of the
// given duration and presentation delay, in ticks.
func (n *Normalizer) repeatUntil(until, duration, delay int64, arrival time.Time) error {
	fill, v := &n.fill, &n.video
	// Do not fill a gap that exceeds the allowed skew between tracks, or a gap of more than a
	// second in which nothing has been repeated yet.
	gap := until - v.time - v.duration/ticksPerMilli
	if gap > maxTrackSkewMillis || (gap > maxVideoWaitMillis && !fill.repeated) {
		return nil // the segmenter has already continued with audio alone
	}
	end := n.videoTicks(until)
	for dts := v.dts + v.duration; dts+duration/2 <= end; dts += duration {
		u := media.Unit{
			Track: VideoTrack, DTS: dts, PTS: dts + delay, Duration: duration,
			Payload: fill.repeater.Frame(), Arrival: arrival, Repeat: true,
		}
		// The repeater cannot build a frame for this video, for example because it is not H.264.
		if u.Payload == nil {
			return nil
		}
		// Present the repeat after all earlier frames, unless that would delay it by a segment or
		// more.
		if u.PTS <= fill.lastPTS && fill.lastPTS-u.PTS < maxPresentationGap {
			u.PTS = fill.lastPTS + 1
		}
		// Every stillInterval, resend the keyframe instead of a repeat, so that viewers can join.
		if fill.still != nil && fill.repeated && arrival.Sub(fill.stillAt) >= stillInterval {
			u.Payload, u.Key, fill.stillAt = fill.still, true, arrival
		}
		// Advance the track as for a real frame.
		v.sampleLag = v.sampleLagAt(dts)
		v.dts, v.time = dts, n.run.origin+dts/ticksPerMilli
		v.interval, v.duration = duration, duration
		fill.repeated = true
		fill.lastPTS = max(fill.lastPTS, u.PTS)
		fill.minPTS = u.PTS + 1
		n.stats.Repeated++
		n.cfg.Metrics.countUnit(media.Video)
		if err := n.sink.Unit(u); err != nil {
			return err
		}
	}
	return nil
}
