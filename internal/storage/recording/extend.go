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

// maxExtension is the number of segments in one Extension, which bounds its memory.
const maxExtension = 64

// IndexSize returns the length of what Append adds for l.
func (l *Listing) IndexSize() int64 { return headerSize + int64(l.Len())*entrySize }

// Continued returns the listing of a longer copy of l's run. tail is that copy's encoded listing from
// l.IndexSize on. The result has the given number of segments, more than l, and must have the
// given Sum. Errors wrap ErrDamaged.
func (l *Listing) Continued(tail []byte, segments int, sum uint32) (Listing, error) {
	b, err := l.Append(nil)
	if err != nil {
		return Listing{}, err
	}
	longer, err := ParseListing(l.Run.Name, append(b, tail...))
	if err != nil {
		return Listing{}, err
	}
	if segments <= l.Len() || segments > longer.Len() {
		return Listing{}, fmt.Errorf("index of %s has %d segments, want %d: %w", l.Run.Name, longer.Len(), segments, ErrDamaged)
	}
	longer.entries = longer.entries[:segments]
	if longer.Sum() != sum {
		return Listing{}, fmt.Errorf("index of %s does not continue the local one: %w", l.Run.Name, ErrDamaged)
	}
	return longer, nil
}

// Extension holds verified segments that continue a run.
type Extension struct {
	run                      string
	media, index             []byte
	mediaOffset, indexOffset int64
}

// FetchExtension reads from the donor the segments that follow l in longer, a result of l.Continued.
// It reads at most maxExtension of them.
func (l *Listing) FetchExtension(longer *Listing, donor Donor) (*Extension, error) {
	added := longer.entries[l.Len():min(longer.Len(), l.Len()+maxExtension)]
	start, end := added[0].Offset, added[len(added)-1].end()
	data, err := donor.Read(l.Run.Name, start, end-start)
	if err != nil {
		return nil, err
	}
	if int64(len(data)) != end-start {
		return nil, fmt.Errorf("received %d of %d bytes of %s: %w", len(data), end-start, l.Run.Name, ErrCorrupt)
	}
	x := &Extension{run: l.Run.Name, media: data, mediaOffset: start, indexOffset: l.IndexSize()}
	for i := range added {
		e := &added[i]
		if e.Size > 0 && sha256.Sum256(data[e.Offset-start:e.end()-start]) != e.SHA256 {
			return nil, fmt.Errorf("the other replica's segment %d of %s: %w", e.Number, l.Run.Name, ErrCorrupt)
		}
		x.index = e.append(x.index, l.Len()+i)
	}
	return x, nil
}

// Apply appends the segments to their run in dir. No Writer may have that run open.
func (x *Extension) Apply(dir string) error {
	// The media comes first, so that the index never refers to missing media.
	path := filepath.Join(dir, x.run)
	if err := appendSynced(path+mediaExt, x.mediaOffset, x.media); err != nil {
		return fmt.Errorf("extend media of %s: %w", x.run, err)
	}
	if err := appendSynced(path+indexExt, x.indexOffset, x.index); err != nil {
		return fmt.Errorf("extend index of %s: %w", x.run, err)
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
