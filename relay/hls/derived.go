package hls

import (
	"context"
	"errors"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
)

// derivedFile responds with a file that is generated from a segment: an MPEG-TS copy, or a filler
// that covers a break in the broadcast.
func (s *Server) derivedFile(ctx context.Context, t *target) Answer {
	stream, ok := s.hub.Stream(t.live)
	if !ok {
		return archiveFallback(noStream, t)
	}
	w := AdmittedWindow(s.gate, stream, t.rendition)
	if w == nil {
		return archiveFallback(notOnNode, t)
	}
	find, breaks := s.originals(ctx, stream, w), stream.Breaks()
	// Look for the original segment in the window before asking the deriver. The deriver's cache may
	// still hold a file whose segment the gate (the access check) no longer lets viewers see.
	// t.derived names the requested file, and t.name the segment from which it is generated.
	_, hasOriginal := find(t.name)
	isFiller := t.derived.Filler > 0
	if !hasOriginal || isFiller && !breaks.HasFiller(t.name.Number, t.derived.Filler) {
		return archiveFallback(notOnNode, t)
	}
	data, err := s.deriver.File(string(t.live), t.derived, find)
	switch {
	case errors.Is(err, errNotFetched):
		return archiveFallback(holderUnreachable, t)
	case err != nil:
		return archiveFallback(notOnNode, t)
	case t.derived.TS:
		return mediaAnswer(t, &tsFields, bytesBody(data))
	}
	return mediaAnswer(t, fieldsFor(w.Segment(t.name.Number).Init, w.Rendition), bytesBody(data))
}

var errNotFetched = errors.New("failed to fetch the segment from another node")

// originals returns a function that looks up segments in a window. If a segment's bytes are on
// another node, reading the segment fetches them.
func (s *Server) originals(ctx context.Context, stream *live.Stream, w *live.Window) OriginalLookup {
	return func(name m3u8.Name) (Original, bool) {
		seg := w.Segment(name.Number)
		if seg == nil || seg.Init.Epoch != name.Epoch || !seg.Complete || seg.Size == 0 {
			return Original{}, false
		}
		o := OriginalOf(w.Rendition, seg)
		if f, ok := s.hub.(Fetcher); ok && seg.Absent() {
			o.Read = func() ([]byte, error) {
				// Other viewers may be waiting for the result, so the fetch must continue if this
				// viewer disconnects.
				ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), HoldFor)
				defer cancel()
				defer context.AfterFunc(s.stopping, cancel)()
				data, err := f.Fetch(ctx, stream.ID(), name)
				if err != nil {
					return nil, errNotFetched
				}
				return data, nil
			}
		}
		return o, true
	}
}

// appendDerivedHashes appends the hashes of a window's MPEG-TS segments, newest first, until ctx is
// canceled. It includes segments that are no longer listed, because a lagging player may still be
// loading them.
func (s *Server) appendDerivedHashes(ctx context.Context, b []byte, stream *live.Stream, w *live.Window) []byte {
	merged, find := w.Merged(), s.originals(ctx, stream, w)
	for i := len(merged) - 1; i >= 0 && ctx.Err() == nil; i-- {
		name := m3u8.ClassicName(w.Rendition, merged[i])
		if name.IsOriginal() {
			continue
		}
		if sum, err := s.deriver.Sum(string(stream.ID()), name, find); err == nil {
			b = AppendHash(b, name, &sum)
		}
	}
	return b
}
