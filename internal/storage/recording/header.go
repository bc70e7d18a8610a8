package recording

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
)

// ErrDamaged means that a recording's file is corrupt.
var ErrDamaged = errors.New("corrupt recording")

// An index starts with a header that fills one block, so that appending entries never rewrites it.
// Offsets and sizes in bytes:
//
//	0   8  magic and version
//	8   4  length of the description
//	12  4  CRC-32C of the description
//	16  …  description: a Run as JSON, padded with zeros
const (
	magic            = "ShoalIX\x02"
	headerSize       = 4096
	headerPrefixSize = 16
)

// maxInit is the maximum size of an init segment. Shoal's are 1 to 2 KB.
const maxInit = 1 << 20

// maxTracks is the maximum number of tracks in a run.
const maxTracks = 8

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendHeader appends the index header for r.
func appendHeader(dst []byte, r *Run) ([]byte, error) {
	text, err := json.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("encode header of run %s: %w", r.Name, err)
	}
	if len(text) > headerSize-headerPrefixSize {
		return nil, fmt.Errorf("header of run %s is too large (%d bytes)", r.Name, len(text))
	}
	at := len(dst)
	dst = append(dst, magic...)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(text)))
	dst = binary.LittleEndian.AppendUint32(dst, crc32.Checksum(text, castagnoli))
	dst = append(dst, text...)
	return append(dst, make([]byte, at+headerSize-len(dst))...), nil
}

// parseHeader decodes and validates the index header of the named run. Errors wrap ErrDamaged.
func parseHeader(b []byte, name Name) (Run, error) {
	var r Run
	if len(b) < headerSize || string(b[:8]) != magic {
		return r, fmt.Errorf("index of %v: missing header: %w", name, ErrDamaged)
	}
	n := binary.LittleEndian.Uint32(b[8:])
	if n > headerSize-headerPrefixSize {
		return r, fmt.Errorf("index of %v: invalid header size %d: %w", name, n, ErrDamaged)
	}
	text := b[headerPrefixSize : headerPrefixSize+n]
	if crc32.Checksum(text, castagnoli) != binary.LittleEndian.Uint32(b[12:]) {
		return r, fmt.Errorf("index of %v: header checksum mismatch: %w", name, ErrDamaged)
	}
	if err := json.Unmarshal(text, &r); err != nil {
		return r, fmt.Errorf("index of %v: %w: %w", name, ErrDamaged, err)
	}
	if r.name() != name {
		return r, fmt.Errorf("index of %v: header belongs to %v: %w", name, r.name(), ErrDamaged)
	}
	if err := r.check(); err != nil {
		return r, fmt.Errorf("index of %v: %w: %w", name, err, ErrDamaged)
	}
	r.deriveFields()
	return r, nil
}

// check validates a run's description.
func (r *Run) check() error {
	// An init segment has at least two box headers of 8 bytes, for ftyp and moov.
	if r.InitSize < 16 || r.InitSize > maxInit {
		return fmt.Errorf("invalid init segment size %d", r.InitSize)
	}
	if r.First > math.MaxInt64 {
		return fmt.Errorf("invalid first segment number %d", r.First)
	}
	if len(r.Tracks) == 0 || len(r.Tracks) > maxTracks {
		return fmt.Errorf("invalid track count %d", len(r.Tracks))
	}
	for i, t := range r.Tracks {
		if t.ID == 0 || t.Timescale == 0 || t.Kind != "video" && t.Kind != "audio" {
			return fmt.Errorf("invalid track %d: ID %d, timescale %d, kind %q", i, t.ID, t.Timescale, t.Kind)
		}
		for _, o := range r.Tracks[:i] {
			if o.ID == t.ID || o.Kind == t.Kind {
				return fmt.Errorf("duplicate track ID %d or kind %q", t.ID, t.Kind)
			}
		}
	}
	return nil
}
