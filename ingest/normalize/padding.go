package normalize

import "time"

// runOverlapMargin is the extra padding at the end of a run, in ticks. A player may overlap two
// consecutive runs by this much. It then removes only repeated frames, and not a real frame
// together with the B-frames that depend on it.
const runOverlapMargin = 100 * ticksPerMilli

// Flush pads the current run's tracks to equal length, so that another run can follow without a
// hole in either track. Call it when the encoder is lost. Without Config.FillGaps it only calls Drain.
func (n *Normalizer) Flush() error {
	if err := n.releaseAll(); err != nil {
		return err
	}
	return n.endRun()
}

// endRun pads the tracks like Flush. Frames that still wait for the other track (in n.stall) are
// not sent, and go into the next run. The video's times, end and step are in video ticks. a.end and
// missing are in audio ticks.
func (n *Normalizer) endRun() error {
	const final = true // no audio frame may wait for later ones
	if err := n.emitDecided(final); err != nil {
		return err
	}
	a, v, fill := &n.audio, &n.video, &n.fill
	if !n.cfg.FillGaps || !v.started {
		return nil
	}
	// The last video frame cannot be repeated, so only the audio can be padded.
	if fill.repeater.Frame() == nil {
		return n.padAudio(max(v.dts, fill.lastPTS) + v.duration)
	}
	// With B-frames, the last presentation time is later than the last decode time. hls.js 1.5
	// starts the next run at the end of the decode timeline, whereas 1.7 starts it at the end of
	// the presentation timeline. Repeat frames until both timelines end together.
	end, step := v.dts+v.duration, v.repeatDuration()
	// extend moves end forward by whole repeated frames, to the nearest frame boundary at the given
	// time.
	extend := func(to int64) { end += max(0, to-end+step/2) / step * step }
	if fill.reorderDelay > 0 {
		extend(fill.lastPTS + v.duration + runOverlapMargin)
	}
	fill.reorderDelay = 0
	if a.started {
		rate := int64(n.run.audioRate)
		extend(a.end * videoTimescale / rate)
		// Leave room for at least one more video frame after the silence is sent. Otherwise the
		// silence would get an HLS part of its own, and its duration would be counted twice.
		extend(v.dts + v.duration + step)
		missing := min(end*rate/videoTimescale-a.end, maxTrackSkewMillis*rate/1000)
		if err := n.appendSilence((missing+a.frameTicks-1)/a.frameTicks, v.arrival); err != nil {
			return err
		}
		// hls.js starts the next run where the video ends, and browsers play its audio right after
		// this run's. Any difference would add up, so shorten the repeated frames to fit exactly.
		end = max(end, a.end*videoTimescale/rate)
		remaining := end - v.dts - v.duration
		// Divide the remaining time evenly among the frames that are needed to cover it.
		step = remaining / ((remaining + step - 1) / step)
	}
	return n.repeatUntil(n.run.origin+end/ticksPerMilli, step, fill.reorderDelay, v.arrival)
}

// padAudio extends audio with silence to a time in video ticks. It is used when video frames cannot
// be repeated. The next run then starts after the last video frame has been presented. If audio
// ended earlier, browsers would stall at the gap.
func (n *Normalizer) padAudio(end int64) error {
	a := &n.audio
	if !a.started {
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
	if !n.cfg.FillGaps || !n.followsRun() || n.audio.started || n.audio.startsRun || n.run.audio == nil {
		return nil
	}
	return n.appendSilence(1, arrival)
}
