package recording

import (
	"fmt"
	"io"
)

// scanner reads chunk headers from a media file, skipping the samples.
type scanner struct {
	f      io.ReaderAt
	buffer []byte
}

// scanned is a chunk's parsed header.
type scanned struct {
	fragment       // valid until the next chunk is read
	moof     int64 // size of the moof
	size     int64 // of moof and mdat
}

// chunk reads the header of the chunk at offset at, which must end at or before limit. The error
// wraps ErrDamaged if there is no complete chunk.
func (s *scanner) chunk(at, limit int64) (scanned, error) {
	const first = 512 // enough for nearly every moof
	none := scanned{}
	if s.buffer == nil {
		s.buffer = make([]byte, first, maxMoof+boxHeader)
	}
	if limit-at < minChunk {
		return none, fmt.Errorf("truncated chunk (%d bytes): %w", limit-at, ErrDamaged)
	}
	b := s.buffer[:min(first, limit-at)]
	if err := s.read(b, at); err != nil {
		return none, err
	}
	moof, _, err := boxTop(b)
	if err != nil {
		return none, err
	}
	if moof > maxMoof || moof+boxHeader > limit-at {
		return none, fmt.Errorf("invalid moof size %d: %w", moof, ErrDamaged)
	}
	if need := moof + boxHeader; need > int64(len(b)) {
		b = s.buffer[:need]
		if err := s.read(b, at); err != nil {
			return none, err
		}
	}
	mdat, name, err := boxTop(b[moof:])
	if err != nil {
		return none, err
	}
	if name != "mdat" || moof+mdat > limit-at {
		return none, fmt.Errorf("unexpected box %q (%d bytes) after moof: %w", name, mdat, ErrDamaged)
	}
	f, err := parseFragment(b[:moof])
	if err != nil {
		return none, err
	}
	if f.payload != mdat-boxHeader {
		return none, fmt.Errorf("sample data size %d does not match mdat size %d: %w", f.payload, mdat, ErrDamaged)
	}
	return scanned{f, moof, moof + mdat}, nil
}

func (s *scanner) read(b []byte, at int64) error {
	_, err := s.f.ReadAt(b, at)
	return damage(err)
}
