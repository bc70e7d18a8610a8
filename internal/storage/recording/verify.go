package recording

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"path/filepath"
)

// ErrCorrupt means that a media file has its full size, but not the bytes that were recorded.
var ErrCorrupt = fmt.Errorf("media does not match its checksum: %w", ErrDamaged)

// Stamp returns a checksum of the names, sizes and modification times of the recording's files in
// dir. It reads none of them. The stamp of a missing or unreadable directory is 0.
func Stamp(dir string) uint64 {
	files, err := os.ReadDir(dir)
	if err != nil {
		return 0
	}
	sum := fnv.New64a()
	for _, f := range files {
		if info, err := f.Info(); err == nil && !isCacheFile(f.Name()) {
			fmt.Fprintln(sum, f.Name(), info.Size(), info.ModTime().UnixNano())
		}
	}
	return sum.Sum64()
}

// CheckFiles returns the runs of the finished recording in dir. It fails if an index is corrupt, or
// if a media file is missing or shorter than its index. It reads no media.
func CheckFiles(dir string) ([]Listing, error) {
	r, err := Open(dir)
	if err != nil {
		return nil, err
	}
	runs, damagedCount, err := r.Listings()
	if err != nil {
		return nil, err
	}
	if damagedCount > 0 {
		return nil, fmt.Errorf("an index is unreadable: %w", ErrDamaged)
	}
	for i := range runs {
		name := runs[i].Run.Name + mediaExt
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		if info.Size() < runs[i].Bytes() {
			return nil, fmt.Errorf("%s has %d of %d bytes: %w", name, info.Size(), runs[i].Bytes(), ErrDamaged)
		}
	}
	return runs, nil
}

// Verify compares about limit bytes of the media in dir with the checksums in runs. It starts at the
// given position, which counts the segments of all runs, and returns the position at which to
// continue. After an error, that is the bad segment. At the end of the recording, it is 0.
func Verify(dir string, runs []Listing, position int, limit int64) (next int, err error) {
	for i := range runs {
		l := &runs[i]
		for j := range l.entries {
			if next >= position { // next is the position of segment j
				if limit <= 0 {
					return next, nil
				}
				if err := l.verifySegment(dir, j); err != nil {
					return next, err
				}
				limit -= l.entries[j].Size
			}
			next++
		}
	}
	return 0, nil
}

// verifySegment verifies segment i, and with the first one also the init segment.
func (l *Listing) verifySegment(dir string, i int) error {
	f, err := os.Open(filepath.Join(dir, l.Run.Name+mediaExt))
	if err != nil {
		return err
	}
	defer f.Close()
	if i == 0 && checkInit(f, l.Run.InitSize) != nil {
		return fmt.Errorf("init segment of %s: %w", l.Run.Name, ErrCorrupt)
	}
	e := &l.entries[i]
	if e.Size == 0 {
		return nil
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, io.NewSectionReader(f, e.Offset, e.Size)); err != nil {
		return fmt.Errorf("segment %d of %s: %w: %w", e.Number, l.Run.Name, ErrCorrupt, err)
	}
	if !bytes.Equal(sum.Sum(nil), e.SHA256[:]) {
		return fmt.Errorf("segment %d of %s: %w", e.Number, l.Run.Name, ErrCorrupt)
	}
	return nil
}

// Donor is another replica of a recording.
type Donor interface {
	// Runs returns its indexes.
	Runs() []Listing
	// Read returns a range of a run's media file.
	Read(run string, offset, size int64) ([]byte, error)
}

// Patch overwrites the corrupt segment at a position that Verify has returned with the donor's. It
// writes only bytes that match the local index, so a damaged donor does no harm.
func Patch(dir string, runs []Listing, position int, donor Donor) error {
	for i := range runs {
		if position < runs[i].Len() {
			return runs[i].patchSegment(dir, position, donor)
		}
		position -= runs[i].Len()
	}
	return errors.New("the corrupt segment is no longer listed")
}

// patchSegment overwrites segment i with the donor's copy, once that has the right checksum. It
// also replaces the run's init segment if that is damaged.
func (l *Listing) patchSegment(dir string, i int, donor Donor) (err error) {
	e := &l.entries[i]
	run, offset, ok := l.findIn(donor.Runs(), e)
	if !ok {
		return fmt.Errorf("the other replica lacks segment %d of %s", e.Number, l.Run.Name)
	}
	f, err := os.OpenFile(filepath.Join(dir, l.Run.Name+mediaExt), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if checkInit(f, l.Run.InitSize) != nil {
		init, err := donor.Read(run, 0, l.Run.InitSize)
		if err != nil {
			return err
		}
		if err := checkInit(bytes.NewReader(init), l.Run.InitSize); err != nil {
			return fmt.Errorf("the other replica's %w", err)
		}
		if _, err := f.WriteAt(init, 0); err != nil {
			return err
		}
	}
	data, err := donor.Read(run, offset, e.Size)
	if err != nil {
		return err
	}
	if e.Size > 0 && sha256.Sum256(data) != e.SHA256 {
		return fmt.Errorf("the other replica's segment %d of %s: %w", e.Number, run, ErrCorrupt)
	}
	if _, err := f.WriteAt(data, e.Offset); err != nil {
		return err
	}
	return syncData(f)
}

// findIn locates one of l's segments in the runs of another replica.
func (l *Listing) findIn(runs []Listing, e *entry) (run string, offset int64, ok bool) {
	for i := range runs {
		other := &runs[i].Run
		hasSameInit := other.Rendition == l.Run.Rendition && other.Epoch == l.Run.Epoch && other.Index == l.Run.Index
		if !hasSameInit || e.Number < other.First || e.Number-other.First >= uint64(runs[i].Len()) {
			continue
		}
		if found := &runs[i].entries[e.Number-other.First]; found.SHA256 == e.SHA256 {
			return other.Name, found.Offset, true
		}
	}
	return "", 0, false
}
