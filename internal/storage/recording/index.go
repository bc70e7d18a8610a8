package recording

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sort"
)

// index is a run's open index file, which has a header and then one fixed-size entry per segment.
// If run.cut is set, the run is only a range of a recorded run, and the index shows only that range
// of the recorded run's file. An index is safe for concurrent use.
type index struct {
	run        Run
	file       *os.File
	entryCount int // number of entries at the last call to updateCount
}

// readHeader reads and validates an index header.
func readHeader(f io.ReaderAt, name Name) (Run, error) {
	b := make([]byte, headerSize)
	if n, err := f.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return Run{}, fmt.Errorf("read index of %v: %w", name, err)
	} else if n < len(b) {
		return Run{}, fmt.Errorf("index of %v: truncated at %d bytes: %w", name, n, ErrDamaged)
	}
	return parseHeader(b, name)
}

// openIndex opens the index of a run whose header has already been read. If a Section includes only
// part of the run, the index exposes only the entries of that part.
func openIndex(dir string, run *Run) (*index, error) {
	name := run.Name
	if run.cut != nil {
		dir, name = cmp.Or(run.cut.dir, dir), run.cut.source.Name
	}
	f, err := os.Open(filepath.Join(dir, name+indexExt))
	if err != nil {
		return nil, fmt.Errorf("open index: %w", err)
	}
	x := &index{run: *run, file: f}
	if err := x.updateCount(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return x, nil
}

func (x *index) close() { _ = x.file.Close() }

// updateCount sets x.entryCount to the number of complete entries.
func (x *index) updateCount() error {
	if x.run.cut != nil {
		x.entryCount = x.run.cut.count
		return nil
	}
	info, err := x.file.Stat()
	if err != nil {
		return fmt.Errorf("stat index: %w", err)
	}
	x.entryCount = countEntries(info)
	if x.entryCount == 0 {
		return nil
	}
	if _, err := x.readEntry(x.entryCount - 1); errors.Is(err, ErrDamaged) {
		// The last entry is still being written. Other damage is reported when it is read.
		x.entryCount--
	} else if err != nil {
		return err
	}
	return nil
}

// countEntries returns the number of whole entries in an index file, based on its size.
func countEntries(info fs.FileInfo) int { return int(max(0, info.Size()-headerSize) / entrySize) }

// readEntry reads entry i.
func (x *index) readEntry(i int) (entry, error) {
	var b [entrySize]byte
	if _, err := x.file.ReadAt(b[:], x.offset(i)); err != nil {
		return entry{}, fmt.Errorf("read entry %d of index of %s: %w", i, x.run.Name, err)
	}
	return x.parse(b[:], i)
}

// offset returns the position of entry i in the file.
func (x *index) offset(i int) int64 {
	if x.run.cut != nil {
		i += x.run.cut.skipped
	}
	return headerSize + int64(i)*entrySize
}

// parse decodes b as entry i.
func (x *index) parse(b []byte, i int) (entry, error) {
	if x.run.cut != nil {
		return x.run.cut.parse(b, i)
	}
	return parseEntry(b, i, &x.run)
}

// last reads the last entry. ok is false if the index is empty.
func (x *index) last() (e entry, ok bool, err error) {
	if x.entryCount == 0 {
		return e, false, nil
	}
	e, err = x.readEntry(x.entryCount - 1)
	return e, err == nil, err
}

// readEntries reads the entries in the range [from, to).
func (x *index) readEntries(from, to int) ([]entry, error) {
	if from >= to {
		return nil, nil
	}
	b := make([]byte, (to-from)*entrySize)
	if _, err := x.file.ReadAt(b, x.offset(from)); err != nil {
		return nil, fmt.Errorf("read entries %d to %d of index of %s: %w", from, to, x.run.Name, err)
	}
	all := make([]entry, to-from)
	for i := range all {
		e, err := x.parse(b[i*entrySize:], from+i)
		if err != nil {
			return nil, err
		}
		if i > 0 && e.Offset != all[i-1].end() {
			return nil, fmt.Errorf("index of %s: entry %d is not contiguous: %w", x.run.Name, from+i, ErrDamaged)
		}
		all[i] = e
	}
	return all, nil
}

// search is like sort.Search over the first n entries.
func (x *index) search(n int, f func(*entry) bool) (int, error) {
	var readErr error
	i := sort.Search(n, func(i int) bool {
		if readErr != nil {
			return true
		}
		e, err := x.readEntry(i)
		if err != nil {
			readErr = err
			return true
		}
		return f(&e)
	})
	return i, readErr
}
