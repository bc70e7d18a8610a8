package recording

import (
	"fmt"
	"path/filepath"
	"slices"
)

// Concat returns a read-only view that plays passages of any recordings back to back, without the time between
// them. It is meant for downloads. Nothing is copied, and the passages must fit one Format.
func Concat(all []Passage) *Recording {
	files := concatFiles{}
	view := &Recording{remote: files, withoutSampleCache: true, isConcat: true}
	for i, s := range all {
		run := s.run
		run.Name = fmt.Sprintf("%d-%s", i, s.run.Name) // two recordings may use the same name
		run.First = s.first.Number
		run.Discontinuity = i > 0 && !s.Continues(all[i-1])
		// The view has no files, so the cut points to the passage's range in the recorded run.
		run.cut = &runCut{source: s.run, dir: s.rec.dir, skipped: s.from, count: s.to - s.from, first: s.first, size: s.Bytes()}
		files[run.Name] = sectionFiles{parent: s.rec, cuts: map[string]*runCut{run.Name: run.cut}}
		view.runs = append(view.runs, run)
		// The view has no sample cache either, so it reads those of the passages' recordings.
		if cache := s.rec.sampleCache(run.Rendition); !slices.Contains(view.borrowedCaches, cache) {
			view.borrowedCaches = append(view.borrowedCaches, cache)
		}
	}
	return view
}

// concatFiles opens the media of a Concat's runs, by their names.
type concatFiles map[string]sectionFiles

func (c concatFiles) Open(run string) (Media, error) { return c[run].Open(run) }

// CopyPassages writes passages into a new recording in dir, which plays them back to back. It returns ErrOrder
// unless they are InOrder. The check function works as in CopyTo.
func CopyPassages(dir string, all []Passage, check func() error) error {
	if !InOrder(all) {
		return ErrOrder
	}
	for i, s := range all {
		piece, err := s.piece(i > 0 && !s.Continues(all[i-1]))
		if err == nil {
			err = s.rec.copyRun(dir, s.run, piece, func(int64) error { return check() })
		}
		if err != nil {
			return fmt.Errorf("copy run %s of %s: %w", s.run.Name, filepath.Base(s.rec.dir), err)
		}
	}
	return nil
}

// piece describes the passage as a run of its own.
func (s Passage) piece(isDiscontinuous bool) (*Piece, error) {
	x, err := openIndex(s.rec.dir, &s.run)
	if err != nil {
		return nil, err
	}
	defer x.close()
	entries, err := x.readEntries(s.from, s.to)
	if err != nil {
		return nil, err
	}
	entries[0].Discontinuity = isDiscontinuous
	run := s.run
	run.First = s.first.Number
	run.Piece = pieceAt(s.first.Number)
	run.Discontinuity = isDiscontinuous
	run.DropoutOf = "" // the copy is an ordinary recording
	run.deriveFields()
	return &Piece{Run: run, From: s.run.Name, entries: entries}, nil
}
