package recording

import (
	"cmp"
	"math"
	"slices"
	"time"

	"shoal/internal/media"
)

// Summary is the description of a recording that the catalog stores.
type Summary struct {
	Duration           time.Duration // duration of the main rendition
	Bytes              int64         // total size of all files
	Width, Height      int           // highest resolution among the runs; 0 without video
	Rate               int           // frames per second, rounded; 0 if unknown
	HasVideo, HasAudio bool
	HasFallback        bool `json:",omitempty"` // a run has the Feed FeedFallback
	// Overlap is the time that consecutive runs share, because their audio and video end at different
	// moments. It depends on how a replica is divided into runs, so Duration counts it only once.
	Overlap time.Duration `json:"-"`
}

// Summary describes the recording as it is now.
func (r *Recording) Summary() Summary {
	s := r.summaryOf(media.Main)
	s.Bytes = r.Bytes()
	return s
}

// summaryOf describes a rendition, without its size.
func (r *Recording) summaryOf(id media.RenditionID) Summary {
	var spans []runSpan
	for _, run := range r.Runs(id) {
		if last, ok := r.lastEntry(run); ok {
			spans = append(spans, spanOf(run, &last))
		}
	}
	return summarize(spans, 0)
}

// lastEntry returns false for a run that is empty or cannot be read.
func (r *Recording) lastEntry(run Run) (entry, bool) {
	x, err := openIndex(r.dir, &run)
	if err != nil {
		return entry{}, false
	}
	defer x.close()
	last, ok, _ := x.last()
	return last, ok
}

// SummaryOf is like Recording.Summary, for listings. Bytes includes both media and indexes.
func SummaryOf(all []Listing) Summary { return summarize(measure(all)) }

// Preview estimates the Summary of a recording after the plan has added its pieces. The estimate
// ignores the pieces' size in bytes, and m.Cuts.
func (m *MergePlan) Preview(existing []Listing) Summary {
	spans, bytes := measure(existing)
	for _, p := range m.Pieces {
		if p.Run.Rendition != media.Main {
			continue
		}
		span := spanOf(p.Run, &p.entries[len(p.entries)-1])
		if first := &p.entries[0]; first.priorCounts != (tally{}) { // the piece begins within its source run
			span.start = first.maxEnd - first.Duration
		}
		spans = append(spans, span)
	}
	return summarize(spans, bytes)
}

// runSpan is the media time that a run covers.
type runSpan struct {
	run        Run
	start, end time.Duration
	next       uint64 // the number of the segment that follows the run
}

func spanOf(run Run, last *entry) runSpan {
	return runSpan{run: run, start: last.minDTS, end: last.maxEnd, next: last.Number + 1}
}

// measure returns the spans of the main rendition, and the size of all listings.
func measure(all []Listing) (spans []runSpan, bytes int64) {
	for i := range all {
		l := &all[i]
		if len(l.entries) == 0 {
			continue
		}
		bytes += l.Bytes() + headerSize + int64(len(l.entries))*entrySize
		if l.Run.Rendition == media.Main {
			spans = append(spans, spanOf(l.Run, &l.entries[len(l.entries)-1]))
		}
	}
	return spans, bytes
}

// overlapWith returns the time that s shares with the previous span, if they could be one run.
func (s *runSpan) overlapWith(previous *runSpan) time.Duration {
	hasSameInit := s.run.Epoch == previous.run.Epoch && s.run.Index == previous.run.Index
	if !hasSameInit || s.run.First != previous.next || s.end <= previous.end {
		return 0
	}
	return max(0, previous.end-s.start)
}

func summarize(spans []runSpan, bytes int64) Summary {
	slices.SortStableFunc(spans, func(a, b runSpan) int {
		return cmp.Or(a.run.Epoch.Compare(b.run.Epoch), cmp.Compare(a.run.Index, b.run.Index), cmp.Compare(a.run.First, b.run.First))
	})
	s := Summary{Bytes: bytes}
	for i := range spans {
		span, run := &spans[i], &spans[i].run
		s.Duration += span.end - span.start
		if i > 0 {
			s.Overlap += span.overlapWith(&spans[i-1])
		}
		s.HasFallback = s.HasFallback || run.Feed == FeedFallback
		s.HasVideo, s.HasAudio = s.HasVideo || run.HasVideo, s.HasAudio || run.HasAudio
		if run.Height > s.Height {
			s.Width, s.Height = run.Width, run.Height
		}
		s.Rate = max(s.Rate, int(math.Round(run.FrameRate)))
	}
	s.Duration -= s.Overlap
	return s
}
