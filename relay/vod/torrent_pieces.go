package vod

import (
	"context"
	"crypto/sha1"
	"fmt"
	"io"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"shoal/internal/sys/retry"
)

const (
	minPieceLength = 1 << 20
	// maxPieces and maxHashedFiles limit the cached hashes to 5 MiB.
	maxPieces      = 4096
	maxHashedFiles = 64
	// maxHashPause caps the pause after a piece, so that one stalled read does not also suspend the
	// hashing of all files for an equally long time.
	maxHashPause = 2 * time.Second
)

// fileVersion identifies the bytes of an MP4 file, as its ETag does.
type fileVersion struct {
	name string
	size int64
}

func (f fileVersion) pieceLength() int64 {
	n := int64(minPieceLength)
	for n*maxPieces < f.size {
		n *= 2
	}
	return n
}

func (f fileVersion) pieces() int { return int((f.size + f.pieceLength() - 1) / f.pieceLength()) }

// pieceHasher computes and caches the SHA-1 hashes of torrent pieces. It hashes one piece at a time
// and then pauses for as long as the hashing took. All requests together therefore use at most half
// of one core and half of the disk's time. An interrupted request's progress is kept.
type pieceHasher struct {
	sums *lru.Cache[fileVersion, string] // concatenated hashes of a file's first pieces
	// pauseEnd holds the end time of the pause. It is empty while a piece is being hashed.
	pauseEnd chan time.Time
}

func newPieceHasher() *pieceHasher {
	h := &pieceHasher{pauseEnd: make(chan time.Time, 1)}
	h.sums, _ = lru.New[fileVersion, string](maxHashedFiles) // fails only for a size below 1
	h.pauseEnd <- time.Time{}
	return h
}

// extend takes the concatenated hashes of a file's first pieces and returns them with at least one
// more hash appended. Callers pass in the hashes that they already have, so that they make progress
// even if the file is evicted from the cache.
func (h *pieceHasher) extend(ctx context.Context, f fileVersion, sums string, open func() io.ReadSeekCloser) (string, error) {
	if cached, _ := h.sums.Get(f); len(cached) > len(sums) {
		return cached, nil
	}
	var resume time.Time
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case resume = <-h.pauseEnd:
	}
	defer func() { h.pauseEnd <- resume }()
	// Another request may have hashed the next piece while this one waited for its turn.
	if cached, _ := h.sums.Get(f); len(cached) > len(sums) {
		return cached, nil
	}
	if err := retry.Sleep(ctx, time.Until(resume)); err != nil {
		return "", err
	}

	start, r := time.Now(), open()
	defer r.Close()
	offset := int64(len(sums)/sha1.Size) * f.pieceLength()
	hash := sha1.New()
	_, err := r.Seek(offset, io.SeekStart)
	if err == nil {
		_, err = io.CopyN(hash, r, min(f.pieceLength(), f.size-offset))
	}
	resume = time.Now().Add(min(time.Since(start), maxHashPause))
	if err != nil {
		return "", fmt.Errorf("hash piece at byte %d: %w", offset, err)
	}
	sums += string(hash.Sum(nil))
	h.sums.Add(f, sums)
	return sums, nil
}
