package vod

import (
	"bytes"
	"errors"
	"io"
	"io/fs"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/relay/hls"
)

// serveDerived responds with a file that is generated from a recorded segment: either its MPEG-TS
// version or a filler for a break in the stream.
func (s *Server) serveDerived(v *exchange, a *resource, rec *sessionRecording) error {
	scope := a.uuid + retimedPrefix("", a.shift)
	data, err := s.deriver.File(scope, a.name, originals(nil, rec))
	if errors.Is(err, fs.ErrNotExist) {
		return noSegment
	} else if err != nil {
		return errors.Join(unavailable, err)
	}
	kind := mediaType(a.rendition != media.AudioOnly)
	if a.name.TS {
		kind = "video/mp2t"
	}
	v.serveContent(bytes.NewReader(data), contentHeaders{contentType: kind, cache: cacheForever, private: cachePrivate, etag: scope + "-" + a.name.String()})
	return nil
}

// hasFiller reports whether a running stream has the requested filler.
func (s *Server) hasFiller(a *resource) bool {
	stream, ok := s.hub.Stream(media.LiveID(a.uuid))
	if !ok {
		return false
	}
	breaks := stream.Breaks()
	return breaks.HasFiller(a.name.Number, a.name.Filler)
}

// originals returns a function that finds the source segment of a derived file. The function
// searches the window first, and then the recordings. The window may be nil.
func originals(w *live.Window, recs ...*sessionRecording) hls.Originals {
	return func(name m3u8.Name) (hls.Original, bool) {
		if w != nil {
			if g := w.Segment(name.Number); g != nil && g.Init.Epoch == name.Epoch && g.Complete && !g.Absent() {
				return hls.OriginalOf(w.Rendition, g), true
			}
		}
		for _, rec := range recs {
			m, ok := rec.FindMerged(name)
			if !ok {
				continue
			}
			init, err := rec.Init(*m[0].Run)
			return hls.Original{Init: init, Independent: m[0].Independent, End: m[0].Start + m[0].Duration, Read: func() ([]byte, error) {
				f, data := rec.OpenMerged(m), make([]byte, m.Size())
				defer f.Close()
				_, err := io.ReadFull(io.NewSectionReader(f, 0, m.Size()), data)
				return data, err
			}}, err == nil
		}
		return hls.Original{}, false
	}
}
