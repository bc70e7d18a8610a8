package normalize

import (
	"time"

	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// This file handles the frames of the primary video track. A run is a stretch of continuous media
// with fixed codec parameters, and its timestamps count from n.run.origin. A new run begins when
// the parameters change or the timestamps jump. The strings "track", "parameters", "clock" and
// "late" are the reasons that are reported for a new run. A random access point is a frame at which
// decoding can start, such as a keyframe.

const (
	// jumpThresholdMillis is the deviation from the expected timestamp, in ms, above which a track
	// is discontinuous.
	jumpThresholdMillis = 500
	// maxTrackSkewMillis is the maximum skew between tracks on the same clock, in ms. Some encoders
	// interleave their tracks 5 s apart.
	maxTrackSkewMillis = 6500
	// maxOffsetMillis limits the composition time offset, in ms. No frame reordering needs more.
	maxOffsetMillis = 10_000
	// Declared frame rates outside this range are ignored. Some encoders declare rates such as 0,
	// 1000 or 90000.
	minFrameRate, maxFrameRate = 1, 240
)

// videoTrack is the state of the video track.
type videoTrack struct {
	codec media.Codec // current parameters

	// Per-run state.
	started bool
	time    int64 // highest decode time so far, in milliseconds on the encoder's clock
	dts     int64 // decode time of the last unit
	// sampleLag is how far the segmenter's MP4 samples have fallen behind the frames, in ticks. It
	// grows when frames are further apart than a sample can last (maxSampleTicks).
	sampleLag int64

	// Per-session state.
	estimator        frameEstimator
	interval         int64     // predicted time from the last unit to the next, in ticks
	duration         int64     // duration of the last unit, in ticks; see frameEstimator.safeDuration
	intact           bool      // no frame was dropped since the last unit, so decoding can continue
	awaitingKeySince time.Time // arrival of the first frame dropped while waiting for a keyframe
	arrival          time.Time // arrival time of the last unit
	keyTime          int64     // time of the last random access point, on the encoder's clock
	hasKey           bool      // keyTime is set
}

func (v *videoTrack) beginRun() {
	v.started, v.time, v.dts, v.sampleLag = false, 0, 0, 0
}

// declaredFrameRate returns the frame rate from the encoder's metadata. If the metadata has no
// valid rate, it uses the codec parameters. It returns 0 if neither has a rate.
func (n *Normalizer) declaredFrameRate() float64 {
	if r := n.announced.FrameRate; r >= minFrameRate && r <= maxFrameRate {
		return r
	}
	return codecFrameRate(n.video.codec)
}

func codecFrameRate(c media.Codec) float64 {
	if c == nil {
		return 0
	}
	if r, ok := c.(codec.FrameRater); ok {
		return r.FrameRate()
	}
	if t := c.FrameTicks(videoTimescale); t > 0 {
		return videoTimescale / float64(t)
	}
	return 0
}

// mayStart reports whether s is a random access point or the wait for one has timed out. The first
// call that returns false starts that wait.
func (n *Normalizer) mayStart(s *sample) bool {
	v := &n.video
	hasTimedOut := !v.awaitingKeySince.IsZero() && s.arrival.Sub(v.awaitingKeySince) >= keyframeWait
	if s.independent() || hasTimedOut {
		return true
	}
	if v.awaitingKeySince.IsZero() {
		v.awaitingKeySince = s.arrival
	}
	return false
}

// handleVideo handles a video frame while a run is open. Before it emits the frame, it fills a
// pause with repeated frames (resumeVideo), starts a new run at a jump, and fills missing audio
// with silence.
func (n *Normalizer) handleVideo(s sample) error {
	v := &n.video
	if err := n.restartOnCodecChange(&s); err != nil {
		return err
	}
	// The frame has new parameters, but their run has not started because it awaits a keyframe.
	if n.run.video != s.codec {
		v.intact = false
		n.drop(media.Video, DropParameters)
		return nil
	}
	// A run's video normally starts at a random access point. But if no frame was dropped
	// (v.intact), decoding can continue across a timestamp jump. The new run then starts at any
	// frame, and viewers need not wait up to 10 s for a keyframe.
	if !v.started && !v.intact && !n.mayStart(&s) {
		n.drop(media.Video, DropNoKey)
		return nil
	}
	// Record the interval even if it looks like a jump, because such intervals are normal for a
	// stream at 1 fps. Skip it if v.time comes from a frame that was repeated to fill a pause.
	if v.started && !n.fill.repeated && !n.replacedByRepeats(&s) {
		v.estimator.add(s.time - v.time)
	}
	if err := n.resumeVideo(&s); err != nil {
		return err
	}
	if reason := n.videoJump(&s); reason != "" {
		v.hasKey = false
		if err := n.restartAfterJump(reason, &s); err != nil {
			return err
		}
	}
	if err := n.padStart(s.arrival); err != nil {
		return err
	}
	if err := n.insertSilence(s.time, s.arrival); err != nil {
		return err
	}
	if err := n.emitVideo(&s); err != nil {
		return err
	}
	return n.releaseHeldAudio(s.arrival)
}

// restartOnCodecChange starts a new run if video or held audio needs different tracks or
// parameters. It waits for a random access point, but no longer than keyframeWait.
func (n *Normalizer) restartOnCodecChange(s *sample) error {
	if n.run.video != s.codec {
		if !n.mayStart(s) {
			return nil
		}
		return n.beginRun(changeReason(n.run.video), s.time)
	}
	if !n.audio.changePending() {
		return nil
	}
	hasTimedOut := s.arrival.Sub(n.audio.changePendingSince) >= keyframeWait
	if !s.independent() && !hasTimedOut {
		return nil
	}
	return n.beginRun(changeReason(n.run.audio), s.time)
}

// changeReason returns the reason for a new run caused by an added track or by changed parameters.
func changeReason(previous media.Codec) string {
	if previous == nil {
		return "track"
	}
	return "parameters"
}

// videoJump returns the reason for a discontinuity before s, or "" if there is none.
func (n *Normalizer) videoJump(s *sample) string {
	v, a := &n.video, &n.audio
	if !v.started {
		return n.firstVideoJump(s)
	}
	if n.replacedByRepeats(s) {
		return ""
	}
	// gapMillis is how much later than expected the timestamp is.
	gapMillis := s.time - v.time - v.interval/ticksPerMilli
	audioReachesFrame := s.time-a.lastTime <= jumpThresholdMillis
	audioPassedLastVideo := a.lastTime-v.time > jumpThresholdMillis
	hasAudioContinued := a.started && audioReachesFrame && audioPassedLastVideo
	switch {
	case s.time-v.time < -jumpThresholdMillis:
		return "clock"
	// With B-frames, earlier frames may already cover the gap with their presentation times.
	case gapMillis <= jumpThresholdMillis, n.isReorderedPause(s.time):
		return ""
	case hasAudioContinued:
		return "late"
	}
	return jumpReason(s.time-v.time, s.arrival.Sub(v.arrival))
}

// firstVideoJump is videoJump for a run's first video frame. Audio may have started the run.
func (n *Normalizer) firstVideoJump(s *sample) string {
	a := &n.audio
	ahead := s.time - n.run.origin
	if a.started {
		ahead = s.time - a.lastTime
	}
	precedesRun := s.time < n.run.origin-jumpThresholdMillis
	if precedesRun || ahead > maxTrackSkewMillis || ahead < -maxTrackSkewMillis {
		return jumpReason(ahead, s.arrival.Sub(a.arrival))
	}
	return ""
}

// restartAfterJump begins a new run because the video's timestamps have jumped to s.
func (n *Normalizer) restartAfterJump(reason string, s *sample) error {
	origin, hasAudio := n.nextAudioTime()
	// If the audio continues at about the same time, the run begins with it. No audio frame then
	// precedes the run, and no time is added or lost.
	startsWithAudio := hasAudio && origin >= s.time-maxJitterMillis && origin <= s.time+maxOvershootMillis
	if !startsWithAudio {
		origin = s.time
	}
	err := n.beginRun(reason, origin)
	n.audio.startsRun = startsWithAudio
	return err
}

// nextAudioTime returns the time of the next audio frame to be emitted, if it is known.
func (n *Normalizer) nextAudioTime() (millis int64, ok bool) {
	a := &n.audio
	switch {
	case !a.held.empty():
		return a.held.samples[0].time, true
	case a.started && !a.inSilence:
		return n.run.origin + int64(n.audioMillis(a.receivedEnd())), true
	}
	return 0, false
}

// emitVideo emits a video frame.
func (n *Normalizer) emitVideo(s *sample) error {
	v := &n.video
	dts := n.videoTicks(s.time)
	minimum := int64(0) // the first frame may slightly precede the audio that started the run
	if v.started {
		minimum = v.dts + 1
	}
	if dts < minimum {
		dts = minimum
		n.countClamped(media.Video)
	}
	if v.started {
		v.sampleLag = v.sampleLagAt(dts)
	}
	codecRate := codecFrameRate(s.codec)
	v.interval = v.estimator.predict(n.announced.FrameRate, codecRate)
	v.duration = v.estimator.safeDuration(v.interval, n.announced.FrameRate, codecRate)
	if !v.started || s.time > v.time {
		v.time = s.time
	}
	v.started, v.intact, v.awaitingKeySince = true, true, time.Time{}
	v.dts, v.arrival = dts, s.arrival
	n.updateKeyframeStats(s)
	offset := min(max(int64(s.offset), -maxOffsetMillis), maxOffsetMillis) * (videoTimescale / 1000)
	pts := n.observeVideo(s, dts, dts+offset)
	return n.emit(s, VideoTrack, dts, pts, v.duration)
}

// updateKeyframeStats updates the measured keyframe interval and frame rate.
func (n *Normalizer) updateKeyframeStats(s *sample) {
	v := &n.video
	since := time.Duration(s.time-v.keyTime) * time.Millisecond
	switch {
	case !v.hasKey || since < 0:
		v.hasKey, v.keyTime = true, s.time
	case s.independent():
		v.keyTime = s.time
		n.stats.KeyInterval = since
	case since > n.stats.KeyInterval:
		n.stats.KeyInterval = since // lower bound until the next keyframe
	}
	if interval := v.estimator.typicalInterval(); interval > 0 {
		n.stats.FrameRate = 1000 / interval
	}
}
