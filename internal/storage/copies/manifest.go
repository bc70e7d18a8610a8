package copies

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"shoal/internal/storage/recording"
)

// blockSize is how much of a file one checksum of a manifest is of, and how much is read from the bucket at once, in bytes.
const blockSize = 1 << 20

// maxManifest bounds a manifest: a day of 20 Mbit/s has 206,000 blocks, of 5.4 bytes each.
const maxManifest = 8 << 20

// manifest says what the bucket has of a recording. It is put when all else is there: without one there is no copy.
type manifest struct {
	Version int         `json:"version"`
	Session string      `json:"session"`
	Block   int64       `json:"block"`
	Runs    []inventory `json:"runs"`
	// Hashes is the recording.HashCache file. Without it, a node reads all media to list the hashes.
	Hashes []byte `json:"hashes,omitempty"`
}

// inventory is what it has of a run.
type inventory struct {
	outline
	Bytes int64  `json:"bytes"` // of the media file
	Sums  []byte `json:"sums"`  // CRC-32C of each of its blocks, 32 bits each, big-endian
}

// parseManifest reads the manifest of a session. The error wraps errBroken.
func parseManifest(session string, b []byte) (*manifest, error) {
	var m manifest
	if err := json.Unmarshal(b, &m); err != nil {
		return nil, fmt.Errorf("parse manifest of recording %s: %w: %w", session, errBroken, err)
	}
	if m.Version != 1 || m.Session != session || m.Block != blockSize || len(m.Runs) > maxRuns {
		return nil, fmt.Errorf("invalid manifest of recording %s (version %d): %w", session, m.Version, errBroken)
	}
	for i := range m.Runs {
		r := &m.Runs[i]
		if _, ok := recording.ParseName(r.Run); !ok || r.Bytes < 0 || r.Bytes/blockSize > maxManifest || int64(len(r.Sums)) != 4*r.blocks() {
			return nil, fmt.Errorf("manifest of recording %s, run %d: %w", session, i, errBroken)
		}
	}
	return &m, nil
}

func (r *inventory) blocks() int64 { return (r.Bytes + blockSize - 1) / blockSize }

// check looks whether the bytes of a block are what was put.
func (r *inventory) check(i int64, b []byte) error {
	if crc32.Checksum(b, castagnoli) != binary.BigEndian.Uint32(r.Sums[4*i:]) {
		return fmt.Errorf("checksum mismatch in block %d of run %s in S3: %w", i, r.Run, recording.ErrDamaged)
	}
	return nil
}

// find finds what is there of a run; nil if that is something else.
func (m *manifest) find(o outline) *inventory {
	if i := slices.IndexFunc(m.Runs, func(r inventory) bool { return r.outline == o }); i >= 0 {
		return &m.Runs[i]
	}
	return nil
}

// named finds a run by its name.
func (m *manifest) named(run string) (*inventory, bool) {
	i := slices.IndexFunc(m.Runs, func(r inventory) bool { return r.Run == run })
	if i < 0 {
		return nil, false
	}
	return &m.Runs[i], true
}

// sum makes the inventory of a run from its file.
func sum(o outline, f io.ReaderAt, size int64) (inventory, error) {
	r := inventory{outline: o, Bytes: size}
	b := make([]byte, blockSize)
	for at := int64(0); at < size; at += blockSize {
		n := min(blockSize, size-at)
		if _, err := io.ReadFull(io.NewSectionReader(f, at, n), b[:n]); err != nil {
			return r, fmt.Errorf("run %s: %w: %w", o.Run, errLocal, err)
		}
		r.Sums = binary.BigEndian.AppendUint32(r.Sums, crc32.Checksum(b[:n], castagnoli))
	}
	return r, nil
}
