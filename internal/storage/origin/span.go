package origin

import (
	"math"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// A "span" is the range of segments from which an item may have been derived; see Origin.Span. As a
// recording.Section, it can end in two ways: at To, or at Limit if Limited is set.

// Segment returns the span of one segment.
func Segment(epoch media.Epoch, number uint64) recording.Section {
	return recording.Section{
		From: recording.Position{Epoch: epoch, Number: number},
		To:   recording.Position{Epoch: epoch, Number: number + 1},
	}
}

// covers reports whether visible is certain to include every segment of span.
func covers(visible, span recording.Section) bool {
	// A replay whose codecs changed has been split, and shows only one format.
	if visible.Format != (recording.Format{}) && visible.Format != span.Format {
		return false // the other formats have become videos of their own
	}
	if isBefore(span.From, visible.From) {
		return false
	}
	if hasEnd(visible) && (!hasEnd(span) || isBefore(visible.To, span.To)) {
		return false
	}
	return !visible.Limited || endOf(span) <= visible.Limit
}

func hasEnd(s recording.Section) bool { return s.To != recording.Position{} }

func isBefore(a, b recording.Position) bool {
	if order := a.Epoch.Compare(b.Epoch); order != 0 {
		return order < 0
	}
	return a.Number < b.Number
}

// endOf returns the number of the segment after a span's last, or math.MaxUint64 if it has no end.
func endOf(span recording.Section) uint64 {
	end := uint64(math.MaxUint64)
	if hasEnd(span) {
		end = span.To.Number
	}
	if span.Limited {
		end = min(end, span.Limit)
	}
	return end
}
