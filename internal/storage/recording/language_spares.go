package recording

import (
	"errors"
	"io/fs"
	"slices"

	"shoal/internal/media"
)

// CompleteLanguage writes those of a language's segments that the recording in dir has in its main
// rendition, but not in the language. The segments must be in order.
func CompleteLanguage(dir string, id media.RenditionID, segments []*media.Segment) error {
	r, err := Open(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	missing := slices.DeleteFunc(slices.Clone(segments), func(s *media.Segment) bool {
		_, _, isInMain := r.Find(media.Main, s.Init.Epoch, s.Number)
		_, _, isInLanguage := r.Find(id, s.Init.Epoch, s.Number)
		return s.Unrecorded || !isInMain || isInLanguage
	})
	for len(missing) > 0 {
		n := 1
		for n < len(missing) && missing[n].Init == missing[0].Init && missing[n].Number == missing[n-1].Number+1 {
			n++
		}
		if err := writeRun(dir, id, missing[:n]); err != nil {
			return err
		}
		missing = missing[n:]
	}
	return nil
}

// writeRun writes consecutive segments that share an Init.
func writeRun(dir string, id media.RenditionID, segments []*media.Segment) (err error) {
	w, err := CreateWithoutSampleCache(dir, RunOf(id, segments[0]), segments[0].Init.Data[id])
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	for _, s := range segments {
		for _, p := range s.Parts {
			w.AddPart(p)
		}
		if err := w.EndSegment(s); err != nil {
			return err
		}
	}
	return nil
}
