package recording

import (
	"errors"
	"slices"
	"time"

	"shoal/internal/media"
)

// Passage is a range of consecutive segments in one run of the main rendition, all of which have media.
// Concat and CopyPassages join the passages of several recordings.
type Passage struct {
	rec         *Recording // not a section
	run         Run
	from, to    int // positions in the run
	first, last entry
}

// Passages returns all media of the main rendition so far, in order. It leaves out the runs whose index is
// corrupt. r must not be a section.
func (r *Recording) Passages() ([]Passage, error) {
	var all []Passage
	for _, run := range r.Runs(media.Main) {
		passages, err := r.passagesOf(run)
		if errors.Is(err, ErrDamaged) {
			continue
		}
		if err != nil {
			return nil, err
		}
		all = append(all, passages...)
	}
	return all, nil
}

// passagesOf splits a run at its gaps, which are index entries without media. It reads only two
// entries of a run that has none.
func (r *Recording) passagesOf(run Run) ([]Passage, error) {
	x, err := openIndex(r.dir, &run)
	if err != nil {
		return nil, err
	}
	defer x.close()
	last, ok, err := x.last()
	if !ok {
		return nil, err // nil if the run is merely empty
	}
	if last.total().mediaSegments == int64(x.entryCount) { // no gaps
		first, err := x.readEntry(0)
		return []Passage{{rec: r, run: run, to: x.entryCount, first: first, last: last}}, err
	}
	entries, err := x.readEntries(0, x.entryCount)
	var all []Passage
	for i, e := range entries {
		if e.Size == 0 {
			continue
		}
		if i == 0 || entries[i-1].Size == 0 {
			all = append(all, Passage{rec: r, run: run, from: i, first: e})
		}
		all[len(all)-1].to, all[len(all)-1].last = i+1, e
	}
	return all, err
}

// First returns the position of the first segment.
func (s Passage) First() Position { return Position{s.run.Epoch, s.first.Number} }

// End returns the position after the last segment.
func (s Passage) End() Position { return Position{s.run.Epoch, s.last.Number + 1} }

// Date returns when the passage began, by the clock that the ingest node had then.
func (s Passage) Date() time.Time { return s.first.Date }

// Duration returns the playing time.
func (s Passage) Duration() time.Duration { return s.last.Start + s.last.Duration - s.first.Start }

// Bytes returns the size of the recorded media.
func (s Passage) Bytes() int64 { return s.last.end() - s.first.Offset }

// Format returns the codecs.
func (s Passage) Format() Format { return s.run.format() }

// Continues reports whether s directly follows previous in one encoder's media.
func (s Passage) Continues(previous Passage) bool {
	return s.First() == previous.End() && s.run.Index == previous.run.Index && previous.last.endsAt(s.first.Start)
}

// Overlapping returns the segments that play between two offsets from the start of s. ok is false if there are none.
func (s Passage) Overlapping(start, end time.Duration) (_ Passage, ok bool, err error) {
	if end <= 0 || start >= s.Duration() {
		return s, false, nil
	}
	if start <= 0 && end >= s.Duration() {
		return s, true, nil
	}
	x, err := openIndex(s.rec.dir, &s.run)
	if err != nil {
		return s, false, err
	}
	defer x.close()
	from, err := x.search(s.to, func(e *entry) bool { return e.Start+e.Duration-s.first.Start > start })
	if err != nil {
		return s, false, err
	}
	to, err := x.search(s.to, func(e *entry) bool { return e.Start-s.first.Start >= end })
	if err != nil {
		return s, false, err
	}
	return s.narrow(from, to)
}

// Within returns the segments that a section of the recording has. ok is false if there are none.
func (s Passage) Within(section Section) (_ Passage, ok bool, err error) {
	if !section.Format.selects(&s.run, nil) {
		return s, false, nil
	}
	return s.narrow(section.segmentRange(&s.run, s.to))
}

// narrow returns the segments of s at the run's positions [from, to). If that cuts off the start of
// s, the result begins at the next keyframe, so that it can be decoded.
func (s Passage) narrow(from, to int) (_ Passage, ok bool, err error) {
	from, to = max(from, s.from), min(to, s.to)
	if from == s.from && to == s.to {
		return s, true, nil
	}
	x, err := openIndex(s.rec.dir, &s.run)
	if err != nil {
		return s, false, err
	}
	defer x.close()
	for ; from < to; from++ {
		first, err := x.readEntry(from)
		if err != nil {
			return s, false, err
		}
		if first.Independent || from == s.from {
			last, err := x.readEntry(to - 1)
			return Passage{rec: s.rec, run: s.run, from: from, to: to, first: first, last: last}, err == nil, err
		}
	}
	return s, false, nil
}

// InOrder reports whether each passage starts after the previous one, in the order that a recording gives its runs.
func InOrder(all []Passage) bool {
	return slices.IsSortedFunc(all, func(a, b Passage) int { return a.First().compare(b.First()) })
}
