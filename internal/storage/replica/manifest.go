package replica

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"shoal/internal/storage/recording"
)

// blockSize is the number of bytes that each manifest checksum covers, and the unit in which media
// is read from the bucket.
const blockSize = 1 << 20

// maxManifest is the maximum size of a manifest in bytes. A day of media at 20 Mbit/s has 206,000
// blocks, and the checksum of each block takes 5.4 bytes of JSON.
const maxManifest = 8 << 20

// manifest describes a recording in the bucket. It is uploaded last, and the replica counts as
// missing until then.
type manifest struct {
	Version int           `json:"version"`
	Session string        `json:"session"`
	Block   int64         `json:"block"`
	Runs    []manifestRun `json:"runs"`
	// Hashes is the contents of recording.HashCacheFile. Without it, a node would have to
	// download all media to compute the segment hashes.
	Hashes []byte `json:"hashes,omitempty"`
}

// manifestRun describes one run in a manifest.
type manifestRun struct {
	runOutline
	Bytes int64  `json:"bytes"` // size of the media file
	Sums  []byte `json:"sums"`  // big-endian CRC-32C of each block
}

// parseManifest decodes and validates a session's manifest. Errors wrap errBadResponse.
func parseManifest(session string, b []byte) (*manifest, error) {
	var m manifest
	if err := json.Unmarshal(b, &m); err != nil {
		return nil, fmt.Errorf("parse manifest of recording %s: %w: %w", session, errBadResponse, err)
	}
	if m.Version != 1 || m.Session != session || m.Block != blockSize || len(m.Runs) > maxRuns {
		return nil, fmt.Errorf("invalid manifest of recording %s (version %d): %w", session, m.Version, errBadResponse)
	}
	for i := range m.Runs {
		r := &m.Runs[i]
		// Each block has a checksum of 4 bytes in r.Sums. Limit the number of blocks before
		// computing that length, so that the arithmetic cannot overflow.
		_, isValidName := recording.ParseName(r.Run)
		if !isValidName || r.Bytes < 0 || r.Bytes/blockSize > maxManifest || int64(len(r.Sums)) != 4*r.blocks() {
			return nil, fmt.Errorf("manifest of recording %s, run %d: %w", session, i, errBadResponse)
		}
	}
	return &m, nil
}

// blocks returns the number of blocks in the media file.
func (r *manifestRun) blocks() int64 { return (r.Bytes + blockSize - 1) / blockSize }

// check verifies the checksum of block i.
func (r *manifestRun) check(i int64, b []byte) error {
	if crc32.Checksum(b, castagnoli) != binary.BigEndian.Uint32(r.Sums[4*i:]) {
		return fmt.Errorf("checksum mismatch in block %d of run %s in S3: %w", i, r.Run, recording.ErrDamaged)
	}
	return nil
}

// find returns the run that matches o exactly, or nil.
func (m *manifest) find(o runOutline) *manifestRun {
	if i := slices.IndexFunc(m.Runs, func(r manifestRun) bool { return r.runOutline == o }); i >= 0 {
		return &m.Runs[i]
	}
	return nil
}

// findRun returns the run with the given name.
func (m *manifest) findRun(run string) (*manifestRun, bool) {
	i := slices.IndexFunc(m.Runs, func(r manifestRun) bool { return r.Run == run })
	if i < 0 {
		return nil, false
	}
	return &m.Runs[i], true
}

// checksumRun computes a run's manifest entry from its media file.
func checksumRun(o runOutline, f io.ReaderAt, size int64) (manifestRun, error) {
	r := manifestRun{runOutline: o, Bytes: size}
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
