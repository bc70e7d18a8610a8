package recording

import (
	"fmt"
	"io"
)

// scanner reads chunk headers from a media file, skipping the samples.
type scanner struct {
	file   io.ReaderAt
	buffer []byte
}

// scannedChunk is a chunk's parsed header.
type scannedChunk struct {
	fragment       // valid until the next chunk is read
	moofSize int64 // size of the moof box in bytes
	size     int64 // size of the moof and mdat boxes together
}

// readChunkHeader reads the header of the chunk at the given offset. The chunk must end at or
// before the limit. The error wraps ErrDamaged if there is no complete chunk.
func (s *scanner) readChunkHeader(offset, limit int64) (scannedChunk, error) {
	const initialReadSize = 512 // enough for nearly every moof
	zero := scannedChunk{}
	if s.buffer == nil {
		s.buffer = make([]byte, initialReadSize, maxMoof+boxHeaderSize)
	}
	if limit-offset < minChunk {
		return zero, fmt.Errorf("truncated chunk (%d bytes): %w", limit-offset, ErrDamaged)
	}
	b := s.buffer[:min(initialReadSize, limit-offset)]
	if err := s.read(b, offset); err != nil {
		return zero, err
	}
	moofSize, _, err := parseBoxHeader(b)
	if err != nil {
		return zero, err
	}
	if moofSize > maxMoof || moofSize+boxHeaderSize > limit-offset {
		return zero, fmt.Errorf("invalid moof size %d: %w", moofSize, ErrDamaged)
	}
	if need := moofSize + boxHeaderSize; need > int64(len(b)) {
		b = s.buffer[:need]
		if err := s.read(b, offset); err != nil {
			return zero, err
		}
	}
	mdatSize, name, err := parseBoxHeader(b[moofSize:])
	if err != nil {
		return zero, err
	}
	if name != "mdat" || moofSize+mdatSize > limit-offset {
		return zero, fmt.Errorf("unexpected box %q (%d bytes) after moof: %w", name, mdatSize, ErrDamaged)
	}
	f, err := parseFragment(b[:moofSize])
	if err != nil {
		return zero, err
	}
	if f.payloadBytes != mdatSize-boxHeaderSize {
		return zero, fmt.Errorf("sample data size %d does not match mdat size %d: %w", f.payloadBytes, mdatSize, ErrDamaged)
	}
	return scannedChunk{f, moofSize, moofSize + mdatSize}, nil
}

func (s *scanner) read(b []byte, at int64) error {
	_, err := s.file.ReadAt(b, at)
	return eofAsDamaged(err)
}
