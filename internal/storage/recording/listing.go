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

// MaxListingSize is the maximum size of an encoded Listing in bytes. That is enough for about
// 200,000 segments.
const MaxListingSize = 32 << 20

// Listing is a run's index without its media. Another node uses it to find out which segments are
// missing from its own replica. It is immutable.
type Listing struct {
	Run     Run
	entries []entry
}

// Listings reads the indexes of all runs. It skips empty runs. It also skips runs with a corrupt
// index, and counts them in damagedCount.
func (r *Recording) Listings() (all []Listing, damagedCount int, err error) {
	if err := r.refresh(); err != nil {
		return nil, 0, err
	}
	return r.listingsOf(r.Renditions())
}

// LanguageListings is like Listings, but reads only the runs of languages.
func (r *Recording) LanguageListings() (all []Listing, damagedCount int, err error) {
	if err := r.refresh(); err != nil {
		return nil, 0, err
	}
	return r.listingsOf(r.languageIDs())
}

func (r *Recording) listingsOf(ids []media.RenditionID) (all []Listing, damagedCount int, err error) {
	for _, id := range ids {
		for _, run := range r.Runs(id) {
			l, err := r.listing(run)
			if errors.Is(err, ErrDamaged) {
				damagedCount++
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
	return all, damagedCount, nil
}

// Listing reads the index of the named run, which may be empty.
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
	entries, err := x.readEntries(0, x.entryCount)
	return Listing{run, entries}, err
}

// ParseListing decodes and validates the output of Append, as received from another node. Errors
// wrap ErrDamaged.
func ParseListing(name string, b []byte) (Listing, error) {
	n, ok := ParseName(name)
	if !ok || len(b) > MaxListingSize {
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

// Append appends the listing to dst, in the format of an index file.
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

// Len returns the number of segments.
func (l *Listing) Len() int { return len(l.entries) }

// Bytes returns the size of the run's media file, up to the end of the last segment.
func (l *Listing) Bytes() int64 {
	if len(l.entries) == 0 {
		return l.Run.InitSize
	}
	return l.entries[len(l.entries)-1].end()
}

// Sum returns a checksum of the entries, for comparing listings of the same run.
func (l *Listing) Sum() uint32 {
	var b []byte
	sum := uint32(0)
	for i := range l.entries {
		b = l.entries[i].append(b[:0], i)
		sum = crc32.Update(sum, castagnoli, b)
	}
	return sum
}

// truncateRun truncates a run to its first n segments, or removes it if n is 0. The index is
// truncated first, so that it never refers to missing media.
func truncateRun(dir string, run *Run, n int) (err error) {
	path := filepath.Join(dir, run.Name)
	if n == 0 {
		return errors.Join(os.Remove(path+mediaExt), os.Remove(path+indexExt))
	}
	indexFile, err := os.OpenFile(path+indexExt, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, indexFile.Close()) }()
	e, err := (&index{run: *run, file: indexFile, entryCount: n}).readEntry(n - 1)
	if err != nil {
		return err
	}
	if err := errors.Join(indexFile.Truncate(headerSize+int64(n)*entrySize), syncData(indexFile)); err != nil {
		return err
	}
	return os.Truncate(path+mediaExt, e.end())
}

// readRange reads size bytes at the given offset. If the file is too short, the error wraps
// ErrDamaged.
func readRange(f io.ReaderAt, offset, size int64) ([]byte, error) {
	b := make([]byte, size)
	_, err := f.ReadAt(b, offset)
	return b, eofAsDamaged(err)
}
