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

// scannedChunk is a chunk's parsed header.
type scannedChunk struct {
	fragment       // valid until the next chunk is read
	moof     int64 // size of the moof box in bytes
	size     int64 // size of the moof and mdat boxes together
}

// readChunkHeader reads the header of the chunk at the given offset. The chunk must end at or
// before the limit. The error wraps ErrDamaged if there is no complete chunk.
func (s *scanner) readChunkHeader(offset, limit int64) (scannedChunk, error) {
	const first = 512 // enough for nearly every moof
	zero := scannedChunk{}
	if s.buffer == nil {
		s.buffer = make([]byte, first, maxMoof+boxHeaderSize)
	}
	if limit-offset < minChunk {
		return zero, fmt.Errorf("truncated chunk (%d bytes): %w", limit-offset, ErrDamaged)
	}
	b := s.buffer[:min(first, limit-offset)]
	if err := s.read(b, offset); err != nil {
		return zero, err
	}
	moof, _, err := parseBoxHeader(b)
	if err != nil {
		return zero, err
	}
	if moof > maxMoof || moof+boxHeaderSize > limit-offset {
		return zero, fmt.Errorf("invalid moof size %d: %w", moof, ErrDamaged)
	}
	if need := moof + boxHeaderSize; need > int64(len(b)) {
		b = s.buffer[:need]
		if err := s.read(b, offset); err != nil {
			return zero, err
		}
	}
	mdat, name, err := parseBoxHeader(b[moof:])
	if err != nil {
		return zero, err
	}
	if name != "mdat" || moof+mdat > limit-offset {
		return zero, fmt.Errorf("unexpected box %q (%d bytes) after moof: %w", name, mdat, ErrDamaged)
	}
	f, err := parseFragment(b[:moof])
	if err != nil {
		return zero, err
	}
	if f.payload != mdat-boxHeaderSize {
		return zero, fmt.Errorf("sample data size %d does not match mdat size %d: %w", f.payload, mdat, ErrDamaged)
	}
	return scannedChunk{f, moof, moof + mdat}, nil
}

func (s *scanner) read(b []byte, at int64) error {
	_, err := s.f.ReadAt(b, at)
	return eofAsDamaged(err)
}
