package live

import (
	"sort"
	"time"

	"shoal/internal/media"
)

// TargetDuration is the fixed EXT-X-TARGETDURATION of every stream. Segments are shorter than 2.5
// s, so their rounded durations never exceed it (RFC 8216, section 4.3.3.1).
const TargetDuration = 2 * time.Second

// Window is an immutable view of a rendition's segments at one moment. The Changed method signals
// when a newer window exists.
type Window struct {
	Rendition  media.RenditionID
	Version    uint64        // increases with each window of the Stream
	PartTarget time.Duration // PART-TARGET; fixed for the life of the stream
	Ended      bool          // EXT-X-ENDLIST; nothing follows unless the stream restarts
	// Dropped reports that the rendition was an alternate (an additional video quality) and has been
	// withdrawn. Players must choose another rendition.
	Dropped bool
	// Segments holds the segments to list, oldest first, and is never empty. Only the last can be
	// incomplete, and it then has at least one part. A complete segment without parts is a gap
	// (EXT-X-GAP).
	Segments []*media.Segment
	// HintSegment and HintPart are the predicted numbers of the next part.
	HintSegment uint64
	HintPart    uint32
	// Groups cover the segments in memory, oldest first. The last one may still grow.
	Groups []Group
	// Recordable is the total duration of the rendition's complete segments so far, in memory or
	// not, apart from the unrecorded ones.
	Recordable time.Duration

	retained []*media.Segment // all segments in memory; Segments is a suffix of this slice
	finished bool             // a break has ended the last group; see Breaks.FinishLastGroup
	changed  chan struct{}
}

// Changed returns a channel that is closed when there is a newer window.
func (w *Window) Changed() <-chan struct{} { return w.changed }

// First returns the oldest listed segment.
func (w *Window) First() *media.Segment { return w.Segments[0] }

// Last returns the newest segment, which may be incomplete.
func (w *Window) Last() *media.Segment { return w.Segments[len(w.Segments)-1] }

// Segment returns the segment with the given media sequence number, listed or not, or nil if it is
// not in memory.
func (w *Window) Segment(number uint64) *media.Segment {
	retained := w.Retained()
	i := sort.Search(len(retained), func(i int) bool { return retained[i].Number >= number })
	if i == len(retained) || retained[i].Number != number {
		return nil
	}
	return retained[i]
}

// From returns a view of the window that starts at the given segment number. It returns nil if no
// segments are left.
func (w *Window) From(first uint64) *Window {
	if first <= w.Retained()[0].Number {
		return w
	}
	if first > w.Last().Number {
		return nil
	}
	cut := func(all []*media.Segment) []*media.Segment {
		return all[sort.Search(len(all), func(i int) bool { return all[i].Number >= first }):]
	}
	view := *w
	view.Segments, view.retained = cut(w.Segments), cut(w.Retained())
	return &view
}

// Has reports whether the stream has produced the given part of a segment. A negative part
// number stands for the end of the segment. The result is also true for media that has since
// expired. A part beyond the end of a complete segment means part 0 of the next segment
// (draft-pantos-hls-rfc8216bis, section 6.2.5.2).
func (w *Window) Has(segment uint64, part int) bool {
	last := w.Last()
	switch {
	case segment < last.Number:
		if part < 0 {
			return true
		}
		if s := w.Segment(segment); s != nil && part >= len(s.Parts) {
			return w.Has(segment+1, 0)
		}
		return true
	case segment > last.Number:
		return false
	case part < 0:
		return last.Complete
	}
	return part < len(last.Parts)
}
