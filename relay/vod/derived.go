package vod

import (
	"bytes"
	"errors"
	"io"
	"io/fs"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/relay/hls"
)

// serveDerived responds with a file that is generated from a recorded segment: either its MPEG-TS
// version or a filler for a break in the stream.
func (s *Server) serveDerived(ex *exchange, res *resource, rec *sessionRecording) error {
	// The scope separates files of the same name in the deriver's cache. A trimmed replay has shifted
	// timestamps, so the shift is a part of it.
	scope := res.uuid + retimedPrefix("", res.shift)
	data, err := s.deriver.File(scope, res.name, originals(nil, rec))
	if errors.Is(err, fs.ErrNotExist) {
		return errNoSegment
	} else if err != nil {
		return errors.Join(errUnavailable, err)
	}
	contentType := mediaType(res.rendition != media.AudioOnly)
	if res.name.TS {
		contentType = "video/mp2t"
	}
	ex.serveContent(bytes.NewReader(data), mediaHeaders(contentType, scope+"-"+res.name.String()))
	return nil
}

// hasFiller reports whether a running stream has the requested filler.
func (s *Server) hasFiller(res *resource) bool {
	stream, ok := s.hub.Stream(media.LiveID(res.uuid))
	if !ok {
		return false
	}
	breaks := stream.Breaks()
	return breaks.HasFiller(res.name.Number, res.name.Filler)
}

// originals returns a function that finds the source segment of a derived file. The function
// searches the window first, and then the recordings. The window may be nil.
func originals(w *live.Window, recs ...*sessionRecording) hls.OriginalLookup {
	return func(name m3u8.Name) (hls.Original, bool) {
		if w != nil {
			seg := w.Segment(name.Number)
			if seg != nil && seg.Init.Epoch == name.Epoch && seg.Complete && !seg.Absent() {
				return hls.OriginalOf(w.Rendition, seg), true
			}
		}
		for _, rec := range recs {
			if m, ok := rec.FindMerged(name); ok {
				return recordedOriginal(rec, m)
			}
		}
		return hls.Original{}, false
	}
}

// recordedOriginal describes a recorded segment as the source of a derived file. It returns false
// if the segment's init segment cannot be read.
func recordedOriginal(rec *sessionRecording, m recording.Merged) (hls.Original, bool) {
	init, err := rec.Init(*m[0].Run)
	read := func() ([]byte, error) {
		f := rec.OpenMerged(m)
		defer f.Close()
		data := make([]byte, m.Size())
		_, err := io.ReadFull(io.NewSectionReader(f, 0, m.Size()), data)
		return data, err
	}
	original := hls.Original{Init: init, End: m[0].Start + m[0].Duration, Read: read}
	return original, err == nil
}
