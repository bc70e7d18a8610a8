package normalize

import "time"

// Flush pads the shorter track of the current run, so that another run can follow without a hole
// in either track. Call it when the encoder is lost. It does nothing without Config.FillGaps.
func (n *Normalizer) Flush() error {
	a, v, g := &n.audio, &n.video, &n.gap
	if !n.cfg.FillGaps || !v.started || n.run.audio == nil || n.run.audio.Silence() == nil {
		return nil
	}
	// A run that is cut off between B-frames has a frame that is presented well after the others.
	// If the next run overlapped it, a browser would drop it and every frame that depends on it.
	rate := int64(n.run.rate)
	end := max(a.end*videoTimescale/rate-v.duration/2, g.lastPTS+v.duration-g.delay)
	if err := n.repeatUntil(n.run.origin+end/ticksPerMilli, v.arrival); err != nil {
		return err
	}
	missing := min((v.dts+v.duration)*rate/videoTimescale-a.end, apart*rate/1000)
	return n.fill((missing+a.frame/2)/a.frame, v.arrival)
}

// padStart inserts silence before the first audio frame, at dts, of a run that follows another.
// Players join runs by decode time, and with B-frames audio starts a few frames after that.
func (n *Normalizer) padStart(dts int64, arrival time.Time) error {
	a := &n.audio
	follows := n.cfg.Resumed || n.stats.Runs > 1
	if !n.cfg.FillGaps || !follows || a.started || dts < a.frame || n.run.audio.Silence() == nil {
		return nil
	}
	a.end = dts % a.frame
	return n.fill(dts/a.frame, arrival)
}
