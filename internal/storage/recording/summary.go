package recording

import (
	"math"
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
}

// Summary describes the recording as it is now.
func (r *Recording) Summary() Summary {
	s := Summary{Bytes: r.Bytes()}
	for _, run := range r.Runs(media.Main) {
		e, err := r.ExtentOf(run)
		if err != nil {
			continue
		}
		if e.Segments == 0 {
			continue
		}
		s.add(&run, e.Duration)
	}
	return s
}

// add adds a run of duration d to the summary.
func (s *Summary) add(run *Run, d time.Duration) {
	s.Duration += d
	s.HasFallback = s.HasFallback || run.Feed == FeedFallback
	s.HasVideo, s.HasAudio = s.HasVideo || run.HasVideo, s.HasAudio || run.HasAudio
	if run.Height > s.Height {
		s.Width, s.Height = run.Width, run.Height
	}
	s.Rate = max(s.Rate, int(math.Round(run.FrameRate)))
}

// Preview estimates the Summary of a recording after the plan has added its pieces. The estimate
// ignores the pieces' size in bytes, and m.Cuts.
func (m *MergePlan) Preview(existing []Listing) Summary {
	s := SummaryOf(existing)
	for _, p := range m.Pieces {
		if p.Run.Rendition != media.Main {
			continue
		}
		// An entry's minDTS and maxEnd are the earliest and latest media time in its source run so
		// far.
		first, last := &p.entries[0], &p.entries[len(p.entries)-1]
		start := last.minDTS
		if first.priorCounts != (tally{}) { // the piece begins within its source run
			start = first.maxEnd - first.Duration
		}
		s.add(&p.Run, last.maxEnd-start)
	}
	return s
}
