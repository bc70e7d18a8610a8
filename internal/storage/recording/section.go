package recording

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"time"

	"shoal/internal/media"
)

// Position identifies a segment in all renditions and on all replicas of a recording.
type Position struct {
	Epoch  media.Epoch `json:"epoch"`
	Number uint64      `json:"number"`
}

func (p Position) compare(o Position) int {
	return cmp.Or(p.Epoch.Compare(o.Epoch), cmp.Compare(p.Number, o.Number))
}

// Section selects segments of a recording. The zero value selects all of them.
type Section struct {
	From Position `json:"from,omitzero"` // the first segment; zero for the beginning
	To   Position `json:"to,omitzero"`   // the segment after the last; zero for the end
	// Format, if set, leaves out the runs of other formats.
	Format Format `json:"format,omitzero"`
	// Modified is when the section was chosen, in Unix milliseconds. It changes with every trim, so
	// it also serves as a version.
	Modified int64 `json:"modified,omitempty"`
	// Limited leaves out the segments numbered Limit and later, in every epoch.
	Limited bool   `json:"limited,omitempty"`
	Limit   uint64 `json:"limit,omitempty"`
}

// Contains reports whether a segment lies between From and To, and before Limit.
func (s Section) Contains(p Position) bool {
	beforeEnd := s.To == Position{} || p.compare(s.To) < 0
	beforeLimit := !s.Limited || p.Number < s.Limit
	return s.From.compare(p) <= 0 && beforeEnd && beforeLimit
}

// segmentRange returns the indexes [from, to) of the segments that the section includes, within a
// run of n segments.
func (s Section) segmentRange(run *Run, n int) (from, to int) {
	if s.Limited {
		// The inner min keeps the unsigned difference at 0 if the run starts after the limit.
		segmentsBeforeLimit := s.Limit - min(s.Limit, run.First)
		n = int(min(segmentsBeforeLimit, uint64(n)))
	}
	// countBefore returns the number of the run's segments that precede p.
	countBefore := func(p Position) int {
		switch c := run.Epoch.Compare(p.Epoch); {
		case c < 0:
			return n
		case c > 0:
			return 0
		}
		return int(min(p.Number-min(p.Number, run.First), uint64(n)))
	}
	if s.To == (Position{}) {
		return countBefore(s.From), n
	}
	return countBefore(s.From), countBefore(s.To)
}

// Section returns a read-only view that behaves like a recording of only the selected segments.
// Nothing is copied, and the view never returns media outside the section.
//
// A run that is only partly included gets a new name, because caches identify a run's bytes by its
// name.
func (r *Recording) Section(s Section) (*Recording, error) {
	if s == (Section{}) {
		return r, nil
	}
	view := &Recording{dir: r.dir, remote: r.remote, parent: r, section: s}
	files := sectionFiles{parent: r, cuts: map[string]*runCut{}}
	main := r.Runs(media.Main)
	for _, id := range r.Renditions() {
		for _, run := range r.Runs(id) {
			if !s.Format.selects(&run, main) {
				continue
			}
			run, ok, err := r.cutRun(run, s)
			if errors.Is(err, ErrDamaged) {
				continue // skip the damaged run; the other runs can still be played
			} else if err != nil {
				return nil, fmt.Errorf("trim recording: %w", err)
			}
			if !ok {
				continue
			}
			view.runs = append(view.runs, run)
			if run.cut != nil {
				// A cut run has no files of its own, so the view reads it through sectionFiles.
				files.cuts[run.Name], view.remote = run.cut, files
			}
		}
	}
	return view, nil
}

// cutRun returns the part of a run that s includes. ok is false if s includes no part of the run.
func (r *Recording) cutRun(run Run, s Section) (_ Run, ok bool, err error) {
	idx, err := openIndex(r.dir, &run)
	if err != nil {
		return run, false, err
	}
	defer idx.close()
	from, to := s.segmentRange(&run, idx.entryCount)
	if from >= to {
		return run, false, nil
	}
	if to-from == idx.entryCount {
		return run, true, nil // the whole run is included, so it keeps its name
	}
	cut := &runCut{source: run, skipped: from, count: to - from}
	if cut.first, err = idx.readEntry(from); err != nil {
		return run, false, err
	}
	last, err := idx.readEntry(to - 1)
	if err != nil {
		return run, false, err
	}
	cut.size = last.end() - cut.first.Offset
	run.cut, run.First = cut, cut.first.Number
	// Piece is part of the run's name. Derive it from the range, so that each cut has its own name.
	// The top bit keeps it distinct from recorded runs, whose values stay far below 2^31.
	run.Piece = 1<<31 | crc32.Checksum(fmt.Appendf(nil, "%s %d %d", run.Name, from, to), castagnoli)
	run.Name = run.name().String()
	return run, true, nil
}

// Whole returns the recording from which the section r was taken. If r is not a section, it returns
// r.
func (r *Recording) Whole() *Recording { return cmp.Or(r.parent, r) }

// Version returns a suffix for cache keys and entity tags that distinguishes the sections of one
// recording. It is empty if r is not a section.
func (r *Recording) Version() string {
	if r.parent == nil {
		return ""
	}
	return "-" + strconv.FormatInt(r.section.Modified, 36)
}

// CutPoint is a segment boundary of the main rendition.
type CutPoint struct {
	Position
	Time     time.Duration // playback time in the MP4 download
	Keyframe bool          // a section can start here
}

// CutPoints returns the start of every segment, in order, and the duration of the MP4.
func (r *Recording) CutPoints() (all []CutPoint, end time.Duration, err error) {
	m, err := r.planTimeline(media.Main)
	if err != nil {
		return nil, 0, err
	}
	for _, p := range m.pieces {
		for from := 0; from < p.segmentCount; from += indexBatch {
			segments, err := r.Segments(p.run, from, min(from+indexBatch, p.segmentCount))
			if err != nil {
				return nil, 0, err
			}
			for _, s := range segments {
				all = append(all, CutPoint{
					Position: Position{p.run.Epoch, s.Number},
					Time:     max(p.shift+s.Start, 0),
					Keyframe: s.Independent && s.Size > 0, // a gap has no frames
				})
			}
		}
	}
	return all, m.duration, nil
}
