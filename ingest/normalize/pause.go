package normalize

// This file handles a pause in the video when the frame that ends it arrives. Short pauses are
// normal with a variable frame rate, and the segmenter, which later turns frames into MP4 samples,
// bridges them by lengthening a sample. A longer pause is "filled" here with repeats of the last
// frame. See repeatIfVideoPaused for a pause that is still going on.

const (
	// maxSampleTicks is how long the segmenter can make a sample, which must fit into an HLS part.
	maxSampleTicks = 200 * ticksPerMilli
	// maxSampleLagTicks is how far samples may fall behind their frames because of that limit.
	// Beyond it, the segmenter would soon leave holes, at which browsers drop frames.
	maxSampleLagTicks = 300 * ticksPerMilli
	// maxOutageMillis is the longest pause of all tracks that is filled. A longer one starts a new
	// run, because the filler would add its length to the latency.
	maxOutageMillis = 3000
	// maxVideoWaitMillis is how long the segmenter waits for video while audio continues.
	maxVideoWaitMillis = 1000
	// fillStepMillis is how much of one track is filled before it is the other's turn.
	fillStepMillis = 100
)

// resumeVideo fills a pause, or the rest of it, before the real frame that ends it. It does nothing
// if the frame's timestamp has jumped.
func (n *Normalizer) resumeVideo(s *sample) error {
	fill := &n.fill
	switch {
	// Repeats began during the pause, so only its rest is missing.
	case fill.repeated && s.time <= n.audio.lastTime+jumpThresholdMillis:
		fill.still = nil
		return n.repeatUntil(s.time, n.video.repeatDuration(), fill.reorderDelay, s.arrival)
	// Nothing has been repeated yet, or the audio has paused too.
	case n.needsRepeats(s) && n.endsPause(s):
		fill.still = nil
		return n.fillPause(s)
	}
	return nil
}

// needsRepeats reports whether the time before a frame is too long for the segmenter, and can be
// filled with repeated frames.
func (n *Normalizer) needsRepeats(s *sample) bool {
	v := &n.video
	if !n.cfg.FillGaps || !v.started || v.sampleLagAt(n.videoTicks(s.time)) <= maxSampleLagTicks {
		return false
	}
	// A repeat before a B-frame would copy a later picture, and make decoders drop the B-frame.
	isBFrame := n.videoTicks(s.time+int64(s.offset)) < n.fill.lastPTS
	return !isBFrame && n.fill.repeater.Frame() != nil
}

// sampleLagAt returns how far the segmenter's samples would be behind their frames, in ticks, if
// the next frame were at dts. The part of a pause that does not fit into one sample adds to that
// lag.
func (v *videoTrack) sampleLagAt(dts int64) int64 {
	return max(0, v.sampleLag+dts-v.dts-max(maxSampleTicks, v.duration))
}

// endsPause reports whether the time before a frame has really passed, and is short enough to fill.
func (n *Normalizer) endsPause(s *sample) bool {
	a, v := &n.audio, &n.video
	gap := s.time - v.time
	switch {
	case a.started && a.lastTime-v.time-v.duration/ticksPerMilli > maxVideoWaitMillis:
		return false // the segmenter has already continued with audio alone
	case gap <= v.interval/ticksPerMilli+jumpThresholdMillis:
		return true // the step is too small to be a timestamp jump
	case a.started && s.time <= a.lastTime+jumpThresholdMillis:
		return true // the audio has continued up to the frame
	}
	// All tracks have paused, or else the encoder's clock has jumped. The arrival times tell which.
	fill := &n.fill
	pause := fill.overdue + s.arrival.Sub(fill.realArrival)
	return gap <= maxOutageMillis && jumpReason(s.time-fill.realTime, pause) == "late"
}

// fillPause repeats the last frame up to s, and inserts silence if the audio has paused too.
func (n *Normalizer) fillPause(s *sample) error {
	// The pictures that follow may be presented as early as s is decoded, so no repeat may be later.
	const delay = 0
	for until := n.video.time; until < s.time; {
		until = min(until+fillStepMillis, s.time)
		if err := n.insertSilence(until, s.arrival); err != nil {
			return err
		}
		if err := n.repeatUntil(until, n.video.repeatDuration(), delay, s.arrival); err != nil {
			return err
		}
		if err := n.releaseHeldAudio(s.arrival); err != nil {
			return err
		}
	}
	return nil
}

// isReorderedPause reports whether the frames that are presented up to a time have arrived,
// although the last decode time is earlier. With B-frames, decode times pause a few frames after
// the presentation does.
func (n *Normalizer) isReorderedPause(until int64) bool {
	v := &n.video
	overdue := until - v.time - v.duration/ticksPerMilli
	return overdue <= maxVideoWaitMillis && n.videoTicks(until) <= n.fill.lastPTS+driftToleranceMillis*ticksPerMilli
}

// videoTicks converts a time on the encoder's clock, in milliseconds, to the run's video clock.
func (n *Normalizer) videoTicks(millis int64) int64 { return (millis - n.run.origin) * ticksPerMilli }
