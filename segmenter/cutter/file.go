package cutter

import "shoal/internal/media"

// This file handles video for Config.File. Nobody waits for the parts of a file, so each frame is
// held until the next one tells its duration, and a long frame becomes a part of its own.

// holdVideo writes the held frame, and holds the given one instead.
func (c *Cutter) holdVideo(u media.Unit) error {
	if !c.video.started {
		c.recordArrival(c.video, &u) // it may be the run's first unit
	}
	err := c.writeHeldVideo(&u)
	c.heldVideo = &u
	return err
}

// writeHeldVideo writes the held frame, if there is one. next is the frame after it, or nil.
func (c *Cutter) writeHeldVideo(next *media.Unit) error {
	held := c.heldVideo
	if held == nil {
		return nil
	}
	c.heldVideo = nil
	return c.writeVideo(held, next)
}

// durationUntil returns the duration of a sample that ends at the next unit. It returns the nominal
// duration if that differs only by rounding.
func (t *track) durationUntil(next *media.Unit, nominal int64) int64 {
	exact := t.base + next.DTS - t.written
	if -t.slack <= exact-nominal && exact-nominal <= t.slack {
		return nominal
	}
	return max(1, exact)
}
