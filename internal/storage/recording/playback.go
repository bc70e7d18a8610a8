package recording

import (
	"fmt"
	"iter"
	"slices"

	"shoal/internal/media"
)

// Fragment is a segment with the bytes that are needed to decode it.
type Fragment struct {
	Segment
	StartsRun  bool // decode times do not continue those of the previous fragment
	Init, Data []byte
}

// FilterListings returns the listings whose runs have the section's format. The argument must hold
// all listings of the recording.
func (s Section) FilterListings(all []Listing) []Listing {
	var main []Run
	for i := range all {
		if all[i].Run.Rendition == media.Main {
			main = append(main, all[i].Run)
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(l Listing) bool { return !s.Format.selects(&l.Run, main) })
}

// Fragments yields those segments of the run that lie in the section, and skips gaps. The read
// function must return the requested bytes of the run's media file. An error ends the sequence.
// Fragments ignores the section's format, so the caller must first remove the runs of other formats
// with Section.FilterListings.
func (l *Listing) Fragments(s Section, read func(offset, size int64) ([]byte, error)) iter.Seq2[Fragment, error] {
	return func(yield func(Fragment, error) bool) {
		f := Fragment{StartsRun: true}
		var err error
		f.Init, err = read(0, l.Run.InitSize)
		for i := 0; i < len(l.entries) && err == nil; i++ {
			f.Segment = l.entries[i].Segment
			if f.Size == 0 || !s.Contains(Position{l.Run.Epoch, f.Number}) {
				continue
			}
			if f.Data, err = read(f.Offset, f.Size); err == nil && !yield(f, nil) {
				return
			}
			f.StartsRun = false
		}
		if err != nil {
			yield(Fragment{}, fmt.Errorf("read recording run %s: %w", l.Run.Name, err))
		}
	}
}
