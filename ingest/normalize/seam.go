package normalize

import "time"

// Flush pads the current run's tracks to one length, so that another run can follow without a hole
// in either track. Call it when the encoder is lost. It does nothing without Config.FillGaps.
func (n *Normalizer) Flush() error {
	a, v, g := &n.audio, &n.video, &n.gap
	if !n.cfg.FillGaps || !v.started || g.repeater.Frame() == nil {
		return nil
	}
	// With B-frames, presentation ends later than decoding. hls.js 1.5 appends the next run to the
	// decode time and 1.7 to the presentation time, so repeat frames until the two agree.
	g.delay = 0
	end, step := v.dts+v.duration, v.repeatDuration()
	extend := func(to int64) { end += max(0, to-end+step/2) / step * step }
	extend(g.lastPTS + v.duration)
	if a.started && n.run.audio.Silence() != nil {
		rate := int64(n.run.rate)
		extend(a.end * videoTimescale / rate)
		// Silence must precede the last frame, or it would get a part of its own and count twice.
		extend(v.dts + v.duration + step)
		missing := min(end*rate/videoTimescale-a.end, apart*rate/1000)
		if err := n.fill((missing+a.frame/2)/a.frame, v.arrival); err != nil {
			return err
		}
	}
	return n.repeatUntil(n.run.origin+end/ticksPerMilli, v.arrival)
}

// followsRun reports whether players will append the current run to an earlier one.
func (n *Normalizer) followsRun() bool { return n.cfg.Resumed || n.stats.Runs > 1 }

// padStart inserts silence before the first audio frame, at dts, of a run that follows another.
// Players join runs by decode time, and with B-frames audio starts a few frames after that.
func (n *Normalizer) padStart(dts int64, arrival time.Time) error {
	a := &n.audio
	if !n.cfg.FillGaps || !n.followsRun() || a.started || dts < a.frame || n.run.audio.Silence() == nil {
		return nil
	}
	a.end = dts % a.frame
	return n.fill(dts/a.frame, arrival)
}
