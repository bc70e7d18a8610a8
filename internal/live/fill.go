package live

import (
	"errors"
	"fmt"
	"slices"

	"shoal/internal/media"
)

// ErrNoPart means that the part to fill is not in the stream, or does not match the given chunks.
var ErrNoPart = errors.New("part not found")

// Withheld reports whether a rendition's video is arriving without its data, because a line on the
// way to this node is too slow for it.
func (s *Stream) Withheld(id media.RenditionID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return id != media.AudioOnly && s.streamOf(id).withheldTrack() != nil
}

// withheldTrack returns the stream's video track if it is withheld, and otherwise nil.
func (s *Stream) withheldTrack() *media.Track {
	alternateDropped := s.alt != nil && s.alt.dropped
	if !s.videoDropped || s.runClosed || alternateDropped {
		return nil
	}
	return s.init.Track(media.Video)
}

// Fill supplies the bytes of an absent part. An absent part is listed in the window, but its media
// is on another node. Fill does nothing if the part already has its bytes. The bytes appear in the
// next window that a reader gets. Waiting readers are not woken, because no segment is added.
// Fill returns ErrNoPart if the part does not exist or the chunks do not match it.
func (s *Stream) Fill(id media.RenditionID, epoch media.Epoch, segment uint64, partNumber uint32, chunks []*media.Chunk) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.streamOf(id).findRendition(id); r != nil {
		return r.fill(epoch, segment, partNumber, chunks)
	}
	return ErrNoPart
}

// fill implements Stream.Fill. Segments and parts are immutable, so it replaces them with copies.
func (r *rendition) fill(epoch media.Epoch, segment uint64, partNumber uint32, chunks []*media.Chunk) error {
	i := slices.IndexFunc(r.retained, func(s *media.Segment) bool { return s.Number == segment })
	old := r.segment // the open segment, unless the number belongs to a complete one
	if i >= 0 {
		old = r.retained[i]
	}
	if old == nil || old.Number != segment || old.Init.Epoch != epoch || int64(partNumber) >= int64(len(old.Parts)) {
		return fmt.Errorf("part %d.%d: %w", segment, partNumber, ErrNoPart)
	}
	part := *old.Parts[partNumber]
	if !part.Absent() {
		return nil
	}
	size := 0
	for _, c := range chunks {
		size += len(c.Data)
		if c.Epoch != epoch || c.Segment != segment {
			return fmt.Errorf("a chunk of segment %d, epoch %v, for part %d.%d: %w", c.Segment, c.Epoch, segment, partNumber, ErrNoPart)
		}
	}
	if size != part.Size {
		return fmt.Errorf("%d bytes for part %d.%d of %d: %w", size, segment, partNumber, part.Size, ErrNoPart)
	}
	if old.Unrecorded {
		chunks = markUnrecorded(chunks)
	}
	part.Chunks, part.Dropped = chunks, false
	filled := *old
	filled.Parts = slices.Clone(old.Parts)
	filled.Parts[partNumber] = &part
	if i >= 0 {
		r.retained = slices.Clone(r.retained)
		r.retained[i] = &filled
	} else {
		r.segment = &filled
	}
	r.window = r.window.withSegment(&filled)
	return nil
}

// withSegment returns a copy of w in which s replaces the segment with the same number and epoch.
func (w *Window) withSegment(s *media.Segment) *Window {
	if w == nil {
		return nil
	}
	i := slices.IndexFunc(w.retained, func(o *media.Segment) bool { return o.Number == s.Number && o.Init.Epoch == s.Init.Epoch })
	if i < 0 {
		return w
	}
	updated := *w
	updated.retained = slices.Clone(w.retained)
	updated.retained[i] = s
	updated.Segments = updated.retained[len(w.retained)-len(w.Segments):]
	return &updated
}
