package live

import (
	"math"

	"shoal/internal/media"
)

// skipSegments drops all segments, because the stream continues at a higher number and a playlist
// must not skip numbers. The segments that a consumer such as the recorder has pinned with Retain
// remain available from Skipped, but without the media of those that must not be recorded.
func (s *Stream) skipSegments() {
	first := s.firstPinned()
	for _, r := range s.renditions {
		var kept []*media.Segment
		for _, segment := range r.retained {
			if segment.Unrecorded {
				segment = withoutMedia(segment)
			}
			if segment.Number >= first {
				kept = append(kept, segment)
			}
		}
		if len(kept) > 0 {
			r.skipped = &Window{Rendition: r.id, Segments: kept, Recordable: r.recordable}
		}
		r.dropSegments()
	}
}

// Skipped returns the segments that were dropped when the stream last skipped numbers, as long as
// Retain protects any of them. Otherwise it returns nil. They are not for players.
func (s *Stream) Skipped(id media.RenditionID) *Window {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.releaseSkipped()
	if r := s.streamOf(id).findRendition(id); r != nil {
		return r.skipped
	}
	return nil
}

// releaseSkipped frees the skipped segments that Retain no longer protects.
func (s *Stream) releaseSkipped() {
	first := s.firstPinned()
	for _, stream := range append([]*Stream{s}, s.children...) {
		for _, r := range stream.renditions {
			if r.skipped != nil && r.skipped.Last().Number < first {
				r.skipped = nil
			}
		}
	}
}

// firstPinned returns the lowest segment number that Retain protects, or math.MaxUint64 if none.
func (s *Stream) firstPinned() uint64 {
	first := uint64(math.MaxUint64)
	for _, from := range s.root().pins {
		first = min(first, from.Load())
	}
	return first
}
