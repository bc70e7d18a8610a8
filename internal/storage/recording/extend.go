package recording

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// This file lets a replica follow a run that another node is still writing. A run's index and media
// only grow, so the replica appends to its own files, and transfers nothing twice.

// maxExtension is the number of segments that one call to Extend adds, which bounds its memory.
const maxExtension = 64

// IndexSize returns the length of what Append adds for l.
func (l *Listing) IndexSize() int64 { return headerSize + int64(l.Len())*entrySize }

// Continued returns the listing of a longer copy of l's run. tail is that copy's encoded listing from
// l.IndexSize on. The result has the given number of segments, and must have the given Sum. Errors wrap
// ErrDamaged.
func (l *Listing) Continued(tail []byte, segments int, sum uint32) (Listing, error) {
	b, err := l.Append(nil)
	if err != nil {
		return Listing{}, err
	}
	longer, err := ParseListing(l.Run.Name, append(b, tail...))
	if err != nil {
		return Listing{}, err
	}
	if segments < l.Len() || segments > longer.Len() {
		return Listing{}, fmt.Errorf("index of %s has %d segments, want %d: %w", l.Run.Name, longer.Len(), segments, ErrDamaged)
	}
	longer.entries = longer.entries[:segments]
	if longer.Sum() != sum {
		return Listing{}, fmt.Errorf("index of %s does not continue the local one: %w", l.Run.Name, ErrDamaged)
	}
	return longer, nil
}

// Extend appends to l's run in dir the next segments of longer, a result of l.Continued, up to
// maxExtension of them. It reads their media from the donor, and verifies it before it changes any
// file. No Writer may have the run open.
func (l *Listing) Extend(dir string, longer *Listing, donor Donor) error {
	added := longer.entries[l.Len():min(longer.Len(), l.Len()+maxExtension)]
	if len(added) == 0 {
		return nil
	}
	start, end := added[0].Offset, added[len(added)-1].end()
	data, err := donor.Read(l.Run.Name, start, end-start)
	if err != nil {
		return err
	}
	if int64(len(data)) != end-start {
		return fmt.Errorf("received %d of %d bytes of %s: %w", len(data), end-start, l.Run.Name, ErrDamaged)
	}
	var index []byte
	for i := range added {
		e := &added[i]
		if e.Size > 0 && sha256.Sum256(data[e.Offset-start:e.end()-start]) != e.SHA256 {
			return fmt.Errorf("the other replica's segment %d of %s: %w", e.Number, l.Run.Name, ErrCorrupt)
		}
		index = e.append(index, l.Len()+i)
	}
	// The media comes first, so that the index never refers to missing media.
	path := filepath.Join(dir, l.Run.Name)
	if err := appendSynced(path+mediaExt, start, data); err != nil {
		return fmt.Errorf("extend media of %s: %w", l.Run.Name, err)
	}
	if err := appendSynced(path+indexExt, l.IndexSize(), index); err != nil {
		return fmt.Errorf("extend index of %s: %w", l.Run.Name, err)
	}
	return nil
}

// appendSynced writes data to a file at an offset, and syncs it. It replaces what a failed attempt has
// left there, but fails if the file has been truncated below the offset.
func appendSynced(path string, offset int64, data []byte) (err error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.Size() < offset {
		return fmt.Errorf("file has %d bytes, want %d: %w", info.Size(), offset, ErrDamaged)
	}
	if _, err := f.WriteAt(data, offset); err != nil {
		return err
	}
	return syncData(f)
}
