package recorder

import (
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// This file accounts for the media that a renditionWriter does not get to disk. A window holds a
// rendition's recent segments in memory. Media is "lost" if it left the window before it was
// written. Lost media is also "unreceived" if its bytes never fully arrived from another node.
// Complete segments that are not left out on purpose are "recordable", and Window.Recordable is
// their total duration since the stream began.

// skip continues recording at s, and counts the unwritten media before it as lost. It returns that
// duration.
func (rw *renditionWriter) skip(s *media.Segment) time.Duration {
	lost := max(0, s.Start-rw.recordedEnd)
	// Times can be compared only between segments with the same init segment, and rw.timeline is the
	// one that recordedEnd and seenEnd belong to. If s has another, the loss is what was seen but not
	// recorded under the old init segment, plus what precedes s under the new one.
	if rw.timeline != s.Init {
		lost = max(0, rw.seenEnd-rw.recordedEnd)
		if s.Number > s.Init.Segment { // s is not the first segment of its init segment
			lost += max(0, s.Start-s.Init.Start)
		}
	}
	rw.nextSegment, rw.timeline, rw.recordedEnd, rw.seenEnd = s.Number, s.Init, s.Start, s.Start
	if rw.partsWritten > 0 && rw.w != nil {
		// A partial segment is useless, so discard it. The loss counts from its start.
		if err := rw.w.Rollback(); err != nil {
			rw.abandon()
		}
	}
	rw.partsWritten, rw.hasGap = 0, true
	rw.addLost(lost)
	return lost
}

func (rw *renditionWriter) addLost(d time.Duration) {
	rw.lost += d
	if rw.id == media.Main {
		rw.cfg.Metrics.addLost(d)
	}
}

// loseUnwritten counts the segments that are still unwritten as lost. If end is not nil, it
// stops before segment number *end, from which on another recording has the segments.
func (rw *renditionWriter) loseUnwritten(end *uint64) {
	for s := rw.window.Segment(rw.nextSegment); s != nil; s = rw.window.Segment(s.Number + 1) {
		if end != nil && s.Number >= *end {
			return
		}
		if rw.cfg.omits(s) {
			continue
		}
		rw.addLost(s.Duration)
		if !s.Complete || s.Absent() {
			rw.unreceived += s.Duration
		}
	}
}

// recordableBeforeNext returns how much of w.Recordable precedes rw.nextSegment, the next
// segment to write.
func (rw *renditionWriter) recordableBeforeNext(w *live.Window) time.Duration {
	return w.Recordable - rw.unwritten(w)
}

// unwritten returns the duration of the complete segments in w that have yet to be written.
func (rw *renditionWriter) unwritten(w *live.Window) time.Duration {
	var total time.Duration
	for _, s := range w.Retained() {
		if s.Number >= max(rw.nextSegment, rw.cfg.From) && s.Complete && !rw.cfg.omits(s) {
			total += s.Duration
		}
	}
	return total
}
