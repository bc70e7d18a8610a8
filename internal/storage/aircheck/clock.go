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

// with returns the clip for an excerpt of c's passage.
func (c clip) with(part recording.Passage) clip {
	return clip{Passage: part, start: c.start.Add(part.Date().Sub(c.Date())), source: c.source}
}

// setStartTimes sets the start of a session's clips, which must be in order.
//
// A recording's files keep the dates of the node's clock, even if that clock said 1970. The
// session's dates, in contrast, are corrected once the clock is set. Each clip therefore gets the
// first of these dates that puts it within the session and after the previous clip:
//
//  1. Its own date.
//  2. Its date, shifted as much as the previous clip's was. The first clip is shifted to the
//     session's start.
//  3. Its date, shifted by the amount that aligns the last clip with the session's end. This helps
//     after a restart, which may have changed the clock.
func setStartTimes(clips []clip, s session) {
	if len(clips) == 0 {
		return
	}
	if s.placement != nil { // s is a piece that was cut from a session in the timeline editor
		placeEdited(clips, s.Start, s.placement.Resumes)
		return
	}
	last := clips[len(clips)-1]
	// shift is the correction of case 2, and fromEnd that of case 3.
	fromEnd := s.End.Sub(last.Date().Add(last.Duration()))
	earliest, shift := s.Start, s.Start.Sub(clips[0].Date())
	// A dropout clip is the fallback that played while the show's source was disconnected. A
	// session never begins with one. If the first clip is one, the show's own recording is missing,
	// and the session's start says nothing about the clip.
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
			startsTooEarly := start.Before(earliest.Add(-clockTolerance))
			if !startsTooEarly && !start.Add(c.Duration()).After(s.End.Add(clockTolerance)) {
				c.start = start
				break
			}
		}
		earliest, shift = c.end(), c.start.Sub(c.Date())
	}
}

// placeEdited sets the start of the clips of a piece that was cut from a session. The clips follow
// each other directly, except after a gap. For each gap, resumes has the segment with which the
// media continues, and that segment's offset from start.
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
