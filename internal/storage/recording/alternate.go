package recording

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"shoal/internal/media"
)

const (
	// An alternate (see IsAlternate) is offered for download only if little of its media is
	// missing. The limit is the longer of maxMissing and maxMissingPercent of the main rendition's
	// duration.
	maxMissing        = 5 * time.Second
	maxMissingPercent = 2

	// durationTolerance is how much an alternate's segment may differ in duration from the main
	// rendition's segment.
	durationTolerance = 50 * time.Millisecond
)

// IsAlternate reports whether a rendition is an additional video quality. Such an alternate shares
// the main rendition's segment numbers and timeline, but may lack any of the segments.
func IsAlternate(id media.RenditionID) bool {
	return id != media.Main && id != media.AudioOnly && !IsLanguage(id)
}

// Quality describes an additional video quality (see IsAlternate) that can be downloaded.
type Quality struct {
	Width  int   `json:"width"`
	Height int   `json:"height"`
	FPS    int   `json:"fps"`  // rounded; 0 if unknown
	Size   int64 `json:"size"` // size of the MP4 download in bytes
	// ProgressiveSize is the size of the progressive MP4. Releases before 0.7.0 do not report it.
	ProgressiveSize int64 `json:"progressiveSize,omitempty"`
}

// Qualities returns the alternates that are nearly complete, largest first. Downloads are named by
// height, so each height appears only once, and the main rendition's height is excluded.
func (r *Recording) Qualities() (all []Quality) {
	main := r.Summary()
	for _, id := range r.Renditions() {
		if !IsAlternate(id) {
			continue
		}
		summary := r.summaryOf(id)
		// The cap of half the duration keeps a very short recording from offering a nearly empty
		// file.
		maxShortfall := min(max(maxMissing, main.Duration*maxMissingPercent/100), main.Duration/2)
		hasSameHeight := func(q Quality) bool { return q.Height == summary.Height }
		isDuplicateHeight := summary.Height == main.Height || slices.ContainsFunc(all, hasSameHeight)
		if isDuplicateHeight || main.Duration-summary.Duration > maxShortfall {
			continue
		}
		if m, err := r.MP4(id); err == nil {
			all = append(all, Quality{
				Width:           summary.Width,
				Height:          summary.Height,
				FPS:             summary.Rate,
				Size:            m.Size(),
				ProgressiveSize: m.ProgressiveSize(),
			})
		}
	}
	slices.SortFunc(all, func(a, b Quality) int { return cmp.Compare(b.Height, a.Height) })
	return all
}

// Aligned pairs one keyframe interval of the main rendition with the matching segments of another
// rendition.
type Aligned struct {
	// Timeline holds the main rendition's segments, which determine the position, duration and
	// discontinuities.
	Timeline Merged
	// Own holds the requested rendition's segments for the same period, or nil if that rendition
	// lacks them.
	Own Merged
}

// Aligned is like Merged, but for an alternate it follows the main rendition's timeline.
func (r *Recording) Aligned(id media.RenditionID) iter.Seq2[Aligned, error] {
	return func(yield func(Aligned, error) bool) {
		if !IsAlternate(id) {
			for merged, err := range r.Merged(id) {
				if !yield(Aligned{merged, merged}, err) {
					return
				}
			}
			return
		}
		next, stop := iter.Pull2(r.Merged(id))
		defer stop()
		candidate, _, more := next() // ignore errors: an unreadable run counts as missing segments
		for merged, err := range r.Merged(media.Main) {
			pair := Aligned{Timeline: merged}
			if err == nil {
				// Skip the alternate's groups that start before this one.
				for more && (len(candidate) == 0 || compareStart(candidate, merged) < 0) {
					candidate, _, more = next()
				}
				if more && coverSamePeriod(candidate, merged) {
					pair.Own = candidate
				}
			}
			if !yield(pair, err) {
				return
			}
		}
	}
}

// coverSamePeriod reports whether two merged segments have the same start, keyframe flag and
// duration.
func coverSamePeriod(a, b Merged) bool {
	if compareStart(a, b) != 0 || a[0].Independent != b[0].Independent {
		return false
	}
	return (a.Duration() - b.Duration()).Abs() <= durationTolerance
}

// compareStart orders merged segments by epoch and first segment number.
func compareStart(a, b Merged) int {
	return cmp.Or(a[0].Run.Epoch.Compare(b[0].Run.Epoch), cmp.Compare(a[0].Number, b[0].Number))
}

// UnbrokenFrom returns the number of the first segment after a rendition's last hole. From that
// segment to the end of the recording, no segment is missing. The result ok is false if the
// rendition has no runs.
func (r *Recording) UnbrokenFrom(id media.RenditionID) (first uint64, ok bool) {
	for _, run := range slices.Backward(r.Runs(id)) {
		// From the second iteration on, first is the start of the following run.
		if ok && run.First+uint64(r.Len(run)) < first {
			break // segments are missing between the two runs
		}
		first, ok = run.First, true
	}
	return first, ok
}
