package normalize

import "time"

// runOverlapMargin is how far a player may overlap two consecutive runs, in ticks, without removing
// a real frame and the B-frames that depend on it.
const runOverlapMargin = 100 * ticksPerMilli

// Flush pads the current run's tracks to one length, so that another run can follow without a hole
// in either track. Call it when the encoder is lost. It does nothing without Config.FillGaps.
func (n *Normalizer) Flush() error {
	a, v, g := &n.audio, &n.video, &n.fill
	if !n.cfg.FillGaps || !v.started {
		return nil
	}
	if g.repeater.Frame() == nil {
		return n.padAudio(max(v.dts, g.lastPTS) + v.duration)
	}
	// With B-frames, presentation ends later than decoding. hls.js 1.5 appends the next run to the
	// decode time and 1.7 to the presentation time, so repeat frames until the two agree.
	end, step := v.dts+v.duration, v.repeatDuration()
	extend := func(to int64) { end += max(0, to-end+step/2) / step * step }
	if g.reorderDelay > 0 {
		extend(g.lastPTS + v.duration + runOverlapMargin)
	}
	g.reorderDelay = 0
	if a.started && n.run.audio.Silence() != nil {
		rate := int64(n.run.audioRate)
		extend(a.end * videoTimescale / rate)
		// Silence must precede the last frame, or it would get a part of its own and count twice.
		extend(v.dts + v.duration + step)
		missing := min(end*rate/videoTimescale-a.end, maxTrackSkewMillis*rate/1000)
		if err := n.appendSilence((missing+a.frameTicks/2)/a.frameTicks, v.arrival); err != nil {
			return err
		}
	}
	return n.repeatUntil(n.run.origin+end/ticksPerMilli, v.arrival)
}

// padAudio extends audio with silence to a time in video ticks. Where video cannot be padded, the
// next run starts after the last frame's presentation, and browsers would stall at a hole in audio.
func (n *Normalizer) padAudio(end int64) error {
	a := &n.audio
	if !a.started || n.run.audio.Silence() == nil {
		return nil
	}
	rate := int64(n.run.audioRate)
	missing := min(end*rate/videoTimescale-a.end, maxTrackSkewMillis*rate/1000)
	return n.appendSilence((missing+a.frameTicks/2)/a.frameTicks, n.video.arrival)
}

// followsRun reports whether players will append the current run to an earlier one.
func (n *Normalizer) followsRun() bool { return n.cfg.Resumed || n.stats.Runs > 1 }

// padStart inserts silence at time 0 of a run that follows another run, before the first video
// frame. With B-frames, real audio starts a few frames later. Without the silence, a browser would
// get the keyframe and then a jump in the audio timestamps, and would drop video up to the next
// keyframe.
func (n *Normalizer) padStart(arrival time.Time) error {
	if !n.cfg.FillGaps || !n.followsRun() || n.audio.started || n.run.audio == nil || n.run.audio.Silence() == nil {
		return nil
	}
	return n.appendSilence(1, arrival)
}
