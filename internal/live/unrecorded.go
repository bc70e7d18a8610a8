package live

import (
	"slices"
	"time"

	"shoal/internal/media"
)

// "Unrecorded" media is shown live but must not be kept, such as a talk whose speaker does not
// allow recording. This file removes such media from memory soon after it has been shown.

// UnrecordedLifetime is how long unrecorded segments (see media.Segment.Unrecorded) stay in memory
// after the last of them has arrived. Other segments leave only when newer ones replace them, which
// does not happen during a break or after the end.
const UnrecordedLifetime = time.Minute

// unrecordedState tracks the unrecorded media of a stream and its alternates. It is guarded by the
// stream's lock.
type unrecordedState struct {
	lastAt time.Time   // arrival of the latest chunk
	expiry *time.Timer // nil unless such media is in memory
}

// LastUnrecorded returns when the latest unrecorded chunk arrived, or the zero time.
func (s *Stream) LastUnrecorded() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.root().unrecorded.lastAt
}

// Unrecorded returns the numbers of the segments that are unrecorded in any rendition, in order.
func (snap *Snapshot) Unrecorded() []uint64 {
	var numbers []uint64
	for _, r := range snap.Renditions {
		for _, segment := range r.Segments {
			if segment.Unrecorded || !segment.Complete && slices.ContainsFunc(r.Pending, isUnrecorded) {
				numbers = append(numbers, segment.Number)
			}
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

func isUnrecorded(c *media.Chunk) bool { return c.Unrecorded }

// markUnrecorded returns unrecorded copies of the chunks.
func markUnrecorded(chunks []*media.Chunk) []*media.Chunk {
	marked := make([]*media.Chunk, len(chunks))
	for i, c := range chunks {
		marked[i] = new(*c)
		marked[i].Unrecorded = true
	}
	return marked
}

// noteUnrecorded schedules the expiry of unrecorded media that arrived at the given time. s must be
// a root stream, and the caller must hold s.mu.
func (s *Stream) noteUnrecorded(at time.Time) {
	u := &s.unrecorded
	if at.After(u.lastAt) {
		u.lastAt = at
	}
	if u.expiry == nil {
		u.expiry = time.AfterFunc(UnrecordedLifetime-time.Since(u.lastAt), s.expireUnrecorded)
	}
}

// expireUnrecorded frees the unrecorded media of all renditions, once its lifetime is over.
func (s *Stream) expireUnrecorded() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if left := UnrecordedLifetime - time.Since(s.unrecorded.lastAt); left > 0 {
		s.unrecorded.expiry.Reset(left)
		return
	}
	s.unrecorded.expiry = nil
	for _, stream := range append([]*Stream{s}, s.children...) {
		for _, r := range stream.renditions {
			r.expireUnrecorded()
		}
		stream.publish()
	}
}

// expireUnrecorded removes the unrecorded media from the rendition's complete segments, its open
// segment and part, and its latest window.
func (r *rendition) expireUnrecorded() {
	r.retained = slices.Clone(r.retained) // windows share the array
	for i, segment := range r.retained {
		if segment.Unrecorded {
			r.retained[i] = withoutMedia(segment)
			r.retainedBytes -= segment.Size
			r.dirty = true
		}
	}
	if r.hasOpenSegment() && r.segment.Unrecorded {
		r.segment = withoutMedia(r.segment)
		r.dirty = true
	}
	for i, c := range r.chunks {
		if c.Unrecorded {
			r.chunks[i] = c.WithoutData()
		}
	}
	if r.window == nil {
		return
	}
	// A window outlives its segments while the rendition has nothing newer to list.
	for _, segment := range r.window.Retained() {
		if segment.Unrecorded {
			r.window = r.window.withSegment(withoutMedia(segment))
		}
	}
}

// withoutMedia returns a gap in place of a complete segment, so that the numbers stay contiguous. An
// open segment keeps its parts as absent ones, because its source may still continue it.
func withoutMedia(s *media.Segment) *media.Segment {
	if s.Complete {
		return &media.Segment{
			Number:                s.Number,
			Init:                  s.Init,
			Discontinuity:         s.Discontinuity,
			DiscontinuitySequence: s.DiscontinuitySequence,
			Date:                  s.Date,
			Start:                 s.Start,
			Duration:              s.Duration,
			Complete:              true,
			Unrecorded:            true,
		}
	}
	open := *s
	open.Parts = make([]*media.Part, len(s.Parts))
	for i, p := range s.Parts {
		open.Parts[i] = new(*p)
		open.Parts[i].Chunks = nil
	}
	return &open
}
