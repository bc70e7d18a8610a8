package recording

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"shoal/internal/sys/atomicfile"
)

// Slice returns the parts of the runs that have media sequence numbers in [from, to). If a run loses
// its start, no file has the resulting run's name. Such a result may be passed to PlanMerge only as
// the second argument, the runs to copy from.
func Slice(runs []Listing, from, to uint64) (sliced []Listing) {
	for _, l := range runs {
		// position converts a segment number to an index in l.entries, clamped to the run.
		position := func(number uint64) uint64 { return min(number-min(number, l.Run.First), uint64(l.Len())) }
		i, j := position(from), position(to)
		if i >= j {
			continue
		}
		l.entries = l.entries[i:j]
		if i > 0 {
			l.Run.First += i
			l.Run.Piece, l.Run.Discontinuity = pieceAt(l.Run.First), l.entries[0].Discontinuity
		}
		sliced = append(sliced, l)
	}
	return sliced
}

// ContainedIn reports whether the given runs have all the media of the recording in dir. A media file
// without a readable index counts only if one of the runs has its name and at least its size.
func ContainedIn(dir string, other []Listing) (bool, error) {
	r, err := Open(dir)
	if err != nil {
		return false, err
	}
	local, _, err := r.Listings()
	if err != nil {
		return false, err
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return false, err
	}
	for _, f := range files {
		name, isMedia := strings.CutSuffix(f.Name(), mediaExt)
		if !isMedia || slices.ContainsFunc(local, func(l Listing) bool { return l.Run.Name == name }) {
			continue
		}
		info, err := f.Info()
		if err != nil {
			return false, err
		}
		if !slices.ContainsFunc(other, func(l Listing) bool { return l.Run.Name == name && l.Bytes() >= info.Size() }) {
			return false, nil
		}
	}
	// The other runs have everything if merging this recording into them would change nothing.
	plan := PlanMerge(other, local)
	return plan.Empty(), nil
}

// Sync flushes the given runs of the recording in dir to disk. A writer may be active.
func Sync(dir string, runs []Listing) error {
	for i := range runs {
		path := filepath.Join(dir, runs[i].Run.Name)
		if err := errors.Join(atomicfile.Sync(path+mediaExt), atomicfile.Sync(path+indexExt)); err != nil {
			return err
		}
	}
	return atomicfile.Sync(dir)
}
