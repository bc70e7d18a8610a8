package recorder

import (
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// Languages supplies the renditions that are recorded with a stream without being part of it; see
// recording.IsLanguage. They have the segment numbers of the main rendition, and follow it by a few
// seconds. Its methods are called on the recorder's goroutine.
type Languages interface {
	// Windows returns each language's recent segments, which must be complete and consecutive.
	Windows() []*live.Window
	// Flush waits briefly until the windows have reached the segment before the given number.
	Flush(end uint64)
	// Written reports that a segment is on disk.
	Written(media.RenditionID, *media.Segment)
}

// pollLanguages records the languages as far as the main rendition has been recorded. final is true
// for the last poll of the recording.
func (r *Recorder) pollLanguages(now time.Time, final bool) {
	if r.cfg.Languages == nil {
		return
	}
	// end is the first segment that is not to be recorded here: the main rendition (writers[0]) has
	// not reached it, or it belongs to the next recording.
	end := r.writers[0].nextSegment
	if handedOver := r.handedOver.Load(); handedOver != nil {
		end = min(end, *handedOver)
	}
	if final {
		r.cfg.Languages.Flush(end)
	}
	for _, w := range r.cfg.Languages.Windows() {
		// Keep the first n segments, which are those before end.
		n := len(w.Segments)
		for n > 0 && w.Segments[n-1].Number >= end {
			n--
		}
		if n > 0 {
			r.pollWindow(r.languageWriter(w.Rendition), &live.Window{Rendition: w.Rendition, Segments: w.Segments[:n]}, now, final)
		}
	}
}

// languageWriter returns a language's writer, which it adds if necessary.
func (r *Recorder) languageWriter(id media.RenditionID) *renditionWriter {
	if i := slices.IndexFunc(r.languageWriters, func(rw *renditionWriter) bool { return rw.id == id }); i >= 0 {
		return r.languageWriters[i]
	}
	rw := &renditionWriter{id: id, dir: r.dir, cfg: &r.cfg, hasGap: slices.Contains(r.resumedRenditions, id)}
	r.languageWriters = append(r.languageWriters, rw)
	return rw
}

// allWriters returns the writers of the stream's renditions, and then those of its languages.
func (r *Recorder) allWriters() []*renditionWriter {
	return slices.Concat(r.writers, r.languageWriters)
}
