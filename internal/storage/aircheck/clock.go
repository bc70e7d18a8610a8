package aircheck

import (
	"cmp"
	"slices"
	"time"

	"shoal/internal/event/talks"
	"shoal/internal/storage/recording"
)

// clockTolerance is how far the dates in a recording may lie outside its session and still count as
// correct. The change from one session to the next is dated a few seconds after the recording was
// cut.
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

// setStartTimes sets the start of a session's clips, which must be in order.
//
// Files keep the dates of the clock that the node had, even if that was 1970, whereas the session's dates are
// corrected later. A date from a file is therefore used only if it fits the session. Otherwise the clip moves like the
// previous one, or is counted from the session's start or, after a restart, back from its end.
func setStartTimes(clips []clip, s session) {
	if len(clips) == 0 {
		return
	}
	if s.placement != nil {
		placeEdited(clips, s.Start, s.placement.Resumes)
		return
	}
	last := clips[len(clips)-1]
	// fromEnd and shift are corrections for a clip's date. fromEnd aligns the last clip with the
	// session's end. shift aligns the first one with its start, and later is the previous clip's
	// correction.
	fromEnd := s.End.Sub(last.Date().Add(last.Duration()))
	earliest, shift := s.Start, s.Start.Sub(clips[0].Date())
	// A session does not begin with a dropout. If the first clip is one, the show's own recording is
	// missing, and the session's start says nothing about the clip.
	if clips[0].source.isDropout {
		shift = fromEnd
	}
	for i := range clips {
		c := &clips[i]
		// Use the first correction that fits. If none does, the clip directly follows the previous
		// one.
		c.start = earliest
		for _, candidate := range []time.Duration{0, shift, fromEnd} {
			start := c.Date().Add(candidate)
			if !start.Before(earliest.Add(-clockTolerance)) && !start.Add(c.Duration()).After(s.End.Add(clockTolerance)) {
				c.start = start
				break
			}
		}
		earliest, shift = c.end(), c.start.Sub(c.Date())
	}
}

// placeEdited places the clips of a part as its timeline does: back to back, except that resumes
// has the time at which the media continues after each gap.
func placeEdited(clips []clip, start time.Time, resumes []talks.Resumption) {
	next := start
	for i := range clips {
		c := &clips[i]
		c.start = next
		if j := slices.IndexFunc(resumes, func(r talks.Resumption) bool { return r.Segment == c.First().Number }); j >= 0 {
			c.start = start.Add(resumes[j].At)
		}
		next = c.end()
	}
}

// byPosition orders clips by their segments, which does not depend on any clock.
func byPosition(a, b clip) int {
	return cmp.Or(a.First().Epoch.Compare(b.First().Epoch), cmp.Compare(a.First().Number, b.First().Number))
}

// byTime orders clips of different sessions. Their times can be a few seconds off, so close ones go by position.
func byTime(a, b clip) int {
	if a.start.Sub(b.start).Abs() < clockTolerance {
		return byPosition(a, b)
	}
	return a.start.Compare(b.start)
}
