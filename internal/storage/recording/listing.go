package recording

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"shoal/internal/media"
)

// MaxListing is how long the text of a Listing may be, in bytes: the index of six days.
const MaxListing = 32 << 20

// Listing is the index of a run, apart from its media: what another node must know to tell what it lacks. Immutable.
type Listing struct {
	Run     Run
	entries []entry
}

// Listings reads the indexes of all runs. A run that has no segment yet is left out, and one whose index does not hold
// what it should is as good as not there: damaged counts those.
func (r *Recording) Listings() (all []Listing, damaged int, err error) {
	for _, id := range r.Renditions() {
		for _, run := range r.Runs(id) {
			l, err := r.listing(run)
			if errors.Is(err, ErrDamaged) {
				damaged++
				continue
			}
			if err != nil {
				return nil, 0, err
			}
			if len(l.entries) > 0 {
				all = append(all, l)
			}
		}
	}
	return all, damaged, nil
}

// Listing reads the index of a run. It has no segment if the run has none.
func (r *Recording) Listing(name string) (Listing, error) {
	run, ok := r.Run(name)
	if !ok {
		return Listing{}, fmt.Errorf("run %q of a recording: %w", name, os.ErrNotExist)
	}
	return r.listing(run)
}

func (r *Recording) listing(run Run) (Listing, error) {
	x, err := openIndex(r.dir, &run)
	if err != nil {
		return Listing{}, err
	}
	defer x.close()
	entries, err := x.slice(0, x.n)
	return Listing{run, entries}, err
}

// ParseListing reads what Append writes: what another node says. The error wraps ErrDamaged.
func ParseListing(name string, b []byte) (Listing, error) {
	n, ok := ParseName(name)
	if !ok || len(b) > MaxListing {
		return Listing{}, fmt.Errorf("index of %q (%d bytes): invalid name or size: %w", name, len(b), ErrDamaged)
	}
	run, err := parseHeader(b, n)
	if err != nil {
		return Listing{}, err
	}
	l := Listing{Run: run}
	rest := b[headerSize:]
	if len(rest)%entrySize != 0 {
		return Listing{}, fmt.Errorf("index of %s: truncated entry: %w", name, ErrDamaged)
	}
	for i := range len(rest) / entrySize {
		e, err := parseEntry(rest[i*entrySize:], i, &run)
		if err != nil {
			return Listing{}, err
		}
		if i > 0 && e.Offset != l.entries[i-1].end() {
			return Listing{}, fmt.Errorf("index of %s: entry %d is not contiguous: %w", name, i, ErrDamaged)
		}
		l.entries = append(l.entries, e)
	}
	return l, nil
}

// Append writes the listing as ParseListing reads it: the index file of the run.
func (l *Listing) Append(dst []byte) ([]byte, error) {
	dst, err := appendHeader(dst, &l.Run)
	if err != nil {
		return nil, err
	}
	for i := range l.entries {
		dst = l.entries[i].append(dst, i)
	}
	return dst, nil
}

// Len is how many segments it lists.
func (l *Listing) Len() int { return len(l.entries) }

// Bytes is how long the run's file is up to the last segment.
func (l *Listing) Bytes() int64 {
	if len(l.entries) == 0 {
		return l.Run.InitSize
	}
	return l.entries[len(l.entries)-1].end()
}

// Sum tells a listing from others of the same run.
func (l *Listing) Sum() uint32 {
	var b []byte
	sum := uint32(0)
	for i := range l.entries {
		b = l.entries[i].append(b[:0], i)
		sum = crc32.Update(sum, castagnoli, b)
	}
	return sum
}

// SummaryOf sums up listings as Recording.Summary does what is on disk. Bytes are those of media and indexes.
func SummaryOf(all []Listing) Summary {
	var s Summary
	for i := range all {
		l := &all[i]
		if len(l.entries) == 0 {
			continue
		}
		s.Bytes += l.Bytes() + headerSize + int64(len(l.entries))*entrySize
		if l.Run.Rendition == media.Main {
			last := &l.entries[len(l.entries)-1]
			s.add(&l.Run, last.high-last.low)
		}
	}
	return s
}

// cut shortens a run to its first n segments: the index first, so that it never tells of what is not there.
func cut(dir string, run *Run, n int) (err error) {
	path := filepath.Join(dir, run.Name)
	if n == 0 {
		return errors.Join(os.Remove(path+mediaExt), os.Remove(path+indexExt))
	}
	x, err := os.OpenFile(path+indexExt, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, x.Close()) }()
	e, err := (&index{run: *run, f: x, n: n}).at(n - 1)
	if err != nil {
		return err
	}
	if err := errors.Join(x.Truncate(headerSize+int64(n)*entrySize), syncData(x)); err != nil {
		return err
	}
	return os.Truncate(path+mediaExt, e.end())
}

// readInto reads some bytes of a file that are to be there.
func readInto(f io.ReaderAt, at, size int64) ([]byte, error) {
	b := make([]byte, size)
	_, err := f.ReadAt(b, at)
	return b, damage(err)
}
