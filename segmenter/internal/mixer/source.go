package mixer

import (
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

const (
	// maxHistory is how much of a run is kept, and for how long after its last media.
	maxHistory = 90 * time.Second

	// These are the values of clock.patience. Mistaking congestion for a pause leaves a gap in an
	// interpreter's audio, but skips speech if the parent was late.
	interpreterPatience = 10 * time.Second
	parentPatience      = 2 * time.Minute
)

// instant is the time of a poll. Timeouts use uptime, which leaves out the node's own pauses.
type instant struct {
	wall   time.Time
	uptime time.Duration
}

// source keeps a stream's recent audio, so that mixing can wait for longer than the stream's window
// lasts, and continue if the stream is replaced.
type source struct {
	isParent bool
	runs     []*run       // oldest first
	window   *live.Window // as of the latest observe
}

// run is the media that shares one Init, and so has one clock.
type run struct {
	init       *media.Init
	clock      clock
	segments   []segment     // in order; numbers may be missing
	first      uint64        // earlier segments have been forgotten
	end        time.Duration // the media time at which the latest part ends
	advancedAt time.Duration // the uptime when end last grew
	next       *run          // nil for the newest run

	isParent bool
	converter
}

// segment is a segment without its video.
type segment struct {
	*media.Segment
	arrivedAt time.Duration // the uptime when it last changed
}

func isSameRun(a, b *media.Init) bool {
	return a.Live == b.Live && a.Epoch == b.Epoch && a.Index == b.Index
}

// observe stores what has arrived since the last call. The window may be nil.
func (s *source) observe(w *live.Window, now instant) {
	if w == nil || w == s.window {
		return
	}
	s.window = w
	for _, received := range w.Retained() {
		s.runOf(received.Init).store(received, now)
	}
	for _, r := range s.runs {
		if n := len(r.segments); n > 0 && endOf(r.segments[n-1].Segment) > r.end {
			r.end, r.advancedAt = endOf(r.segments[n-1].Segment), now.uptime
			r.clock.observe(r.end, now.wall)
		}
	}
}

func endOf(s *media.Segment) time.Duration { return s.Start + s.Duration }

// runOf returns the run of an Init, which it adds if necessary.
func (s *source) runOf(init *media.Init) *run {
	for _, r := range slices.Backward(s.runs) {
		if isSameRun(r.init, init) {
			return r
		}
	}
	r := &run{init: init, isParent: s.isParent, clock: clock{patience: interpreterPatience}}
	if s.isParent {
		r.clock.patience = parentPatience
	}
	if newest := s.newest(); newest != nil {
		newest.next = r
	}
	s.runs = append(s.runs, r)
	return r
}

func (s *source) newest() *run {
	if len(s.runs) == 0 {
		return nil
	}
	return s.runs[len(s.runs)-1]
}

// store adds a segment, or replaces an earlier version that has less media.
func (r *run) store(s *media.Segment, now instant) {
	if s.Number < r.first {
		return
	}
	i, isKnown := r.search(s.Number)
	if !isKnown {
		r.segments = slices.Insert(r.segments, i, segment{})
	} else if old := r.segments[i]; old.Complete && !old.Absent() {
		return
	}
	r.segments[i] = segment{Segment: audioOf(s), arrivedAt: now.uptime}
}

func (r *run) search(number uint64) (i int, isKnown bool) {
	i = slices.IndexFunc(r.segments, func(s segment) bool { return s.Number >= number })
	if i < 0 {
		return len(r.segments), false
	}
	return i, r.segments[i].Number == number
}

// audioOf returns a copy of a segment with only its audio chunks.
func audioOf(s *media.Segment) *media.Segment {
	audio, copied := s.Init.Track(media.Audio), *s
	copied.Parts = make([]*media.Part, len(s.Parts))
	for i, p := range s.Parts {
		part := *p
		if !p.Absent() {
			part.Chunks = []*media.Chunk{} // nil would make the part absent
		}
		for _, c := range p.Chunks {
			if audio != nil && c.Track == audio.ID {
				part.Chunks = append(part.Chunks, c)
			}
		}
		copied.Parts[i] = &part
	}
	return &copied
}

// forget drops the run's oldest segments, for as long as they are complete and isUnneeded.
func (r *run) forget(isUnneeded func(*media.Segment) bool) {
	for len(r.segments) > 0 && r.isFinal(r.segments[0].Segment) && isUnneeded(r.segments[0].Segment) {
		r.first = r.segments[0].Number + 1
		r.segments = slices.Delete(r.segments, 0, 1)
	}
}

// isFinal reports whether a segment will get no further parts.
func (r *run) isFinal(s *media.Segment) bool { return s.Complete || r.next != nil || endOf(s) < r.end }

// maintain feeds and stops the conversions, and bounds the memory.
func (s *source) maintain(now instant) {
	for _, r := range s.runs {
		isExpired := now.uptime-r.advancedAt > maxHistory
		r.forget(func(old *media.Segment) bool { return isExpired || endOf(old) < r.end-maxHistory })
		r.maintainConversion(now)
	}
	// A run stays for as long as the window has it, because it would otherwise return as a new one.
	for len(s.runs) > 1 && len(s.runs[0].segments) == 0 && !s.isInWindow(s.runs[0]) {
		s.runs[0].stopConversion()
		s.runs = s.runs[1:]
	}
}

func (s *source) isInWindow(r *run) bool {
	return slices.ContainsFunc(s.window.Retained(), func(retained *media.Segment) bool { return isSameRun(retained.Init, r.init) })
}

func (s *source) stop() {
	for _, r := range s.runs {
		r.stopConversion()
	}
}

// placement returns the clock that places a run, or false if that is not known yet.
//
// A run that was over before its own clock could settle is placed before the next run, at the distance
// of their dates.
func (r *run) placement() (*clock, bool) {
	if r.clock.isSettled() {
		return &r.clock, true
	}
	if r.next == nil {
		return nil, false
	}
	next, ok := r.next.placement()
	if !ok {
		return nil, false
	}
	pause := r.next.init.Date.Sub(r.init.Date) - (r.end - r.init.Start)
	if pause < -time.Second && r.next.init.Epoch != r.init.Epoch {
		return nil, false // the dates are from nodes whose clocks differ
	}
	return &clock{zero: next.timeOf(r.next.init.Start).Add(-max(pause, 0) - r.end)}, true
}

// lookahead returns how much media must follow a time before the packets around it are available.
func (r *run) lookahead() time.Duration {
	if isOpus(r.init.Track(media.Audio)) {
		return margin
	}
	return margin + maxHeldBack
}

// precedes reports whether r is older than another run, which may be nil.
func (r *run) precedes(other *run) bool {
	for later := r.next; later != nil; later = later.next {
		if later == other {
			return true
		}
	}
	return false
}
