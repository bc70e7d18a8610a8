package aircheck

import (
	"time"

	"shoal/internal/storage/recording"
)

// clockTolerance is how far the dates in a recording may lie outside its session and still count as correct. A
// rollover is dated a few seconds after its cut.
const clockTolerance = 30 * time.Second

// clip is a passage of a recording, and the time at which listeners heard it.
type clip struct {
	recording.Passage
	start  time.Time
	source source
}

func (c clip) end() time.Time { return c.start.Add(c.Duration()) }

// with returns the clip for a part of c's passage.
func (c clip) with(part recording.Passage) clip {
	return clip{Passage: part, start: c.start.Add(part.Date().Sub(c.Date())), source: c.source}
}

// place sets the start of a session's clips, which must be in order.
//
// Files keep the dates of the clock that the node had, even if that was 1970, whereas the session's dates are
// corrected later. A date from a file is therefore used only if it fits the session. Otherwise the clip moves like the
// previous one, or is counted from the session's start or, after a restart, back from its end.
func place(clips []clip, s session) {
	if len(clips) == 0 {
		return
	}
	last := clips[len(clips)-1]
	fromEnd := s.end.Sub(last.Date().Add(last.Duration()))
	earliest, shift := s.start, s.start.Sub(clips[0].Date())
	if clips[0].source.isDropout { // the show's start is deleted
		shift = fromEnd
	}
	for i := range clips {
		c := &clips[i]
		c.start = earliest
		for _, candidate := range []time.Duration{0, shift, fromEnd} {
			start := c.Date().Add(candidate)
			if !start.Before(earliest.Add(-clockTolerance)) && !start.Add(c.Duration()).After(s.end.Add(clockTolerance)) {
				c.start = start
				break
			}
		}
		earliest, shift = c.end(), c.start.Sub(c.Date())
	}
}
