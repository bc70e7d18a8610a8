package recording

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
	"weak"

	"golang.org/x/sync/singleflight"

	"shoal/internal/media"
	"shoal/internal/media/repack"
)

// HashCacheFile is the name of a cache file in a recording's directory. Players use SHA-256 hashes
// to verify segments from peers. The index has the hash of each stored segment, but some segments
// are served in another form: merged (the segments from one keyframe to the next as one file),
// retimed (so that a trimmed replay starts at time 0) or converted to MPEG-TS. This file caches the
// hashes of those forms. It may be missing or damaged.
//
// Each record consists of a key, the hash, and a CRC-32C of both. The key is derived from the
// stored segments' hashes and from the transformation (see Merged.cacheKey), so a record never goes
// stale.
const HashCacheFile = "merged.sha256"

const hashRecordSize = 2*sha256.Size + crc32.Size

type digest = [sha256.Size]byte

// noShift is the shift of media that is served with its recorded times.
const noShift time.Duration = 0

// cacheKey returns the HashCacheFile key for m as it is served. When m is served, shift is
// subtracted from its decode times, and the media is converted to MPEG-TS if Run.UsesTS is true.
func (m Merged) cacheKey(shift time.Duration) digest {
	var b []byte
	if ts := m[0].Run.UsesTS(); ts || shift != 0 {
		b = fmt.Appendf(b, "%t %d ", ts, shift)
	}
	for i := range m {
		b = append(b, m[i].SHA256[:]...)
	}
	return sha256.Sum256(b)
}

// cacheHash appends a record to HashCacheFile. If the write fails, the hash is computed again
// when it is next needed.
func cacheHash(dir string, key, sum digest) {
	f, err := os.OpenFile(filepath.Join(dir, HashCacheFile), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o640)
	if err != nil {
		return
	}
	defer f.Close()
	_, _ = f.Write(hashRecord(key, sum))
}

// hashRecord encodes a record of HashCacheFile.
func hashRecord(key, sum digest) []byte {
	b := append(key[:], sum[:]...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// shrinkHashCache drops the older records from a HashCacheFile that has grown beyond the needs of
// any rewind (DVR) playlist. A recording that exists only for rewinding can run for months.
func shrinkHashCache(dir string) {
	const limit = 1 << 20 // in bytes; the half that is kept covers four hours of 2 s segments
	path := filepath.Join(dir, HashCacheFile)
	if b, err := os.ReadFile(path); err == nil && len(b) > limit {
		_ = os.WriteFile(path, b[len(b)-limit/2:], 0o640)
	}
}

// parseHashCache returns the intact records, skipping any that were partly written.
func parseHashCache(b []byte) map[digest]digest {
	sums := map[digest]digest{}
	for len(b) >= hashRecordSize {
		if body := b[:2*sha256.Size]; crc32.Checksum(body, castagnoli) != binary.LittleEndian.Uint32(b[len(body):]) {
			b = b[1:] // search byte by byte for the start of the next intact record
			continue
		}
		sums[digest(b)] = digest(b[sha256.Size:])
		b = b[hashRecordSize:]
	}
	return sums
}

// Hasher provides the hashes of a recording's segments as players receive them. It is safe for
// concurrent use.
type Hasher struct {
	rec *Recording
	*hashState
}

// hashState holds the hashes in memory. All Hashers of a recording and of its sections share one
// hashState, which is garbage-collected when no Hasher uses it.
type hashState struct {
	cached   func() map[digest]digest // the hashes in HashCacheFile by cache key; reads the file once
	computed sync.Map                 // hashes computed after the file was read, by cache key
	flights  singleflight.Group
}

// Hasher returns a Hasher for the recording.
func (r *Recording) Hasher() *Hasher {
	whole := r.Whole() // r itself, unless r is a section (a trimmed view) of a recording
	whole.mu.Lock()
	defer whole.mu.Unlock()
	state := whole.hasher.Value()
	if state == nil {
		state = &hashState{cached: sync.OnceValue(func() map[digest]digest {
			b, _ := os.ReadFile(filepath.Join(whole.dir, HashCacheFile))
			return parseHashCache(b)
		})}
		whole.hasher = weak.Make(state)
	}
	return &Hasher{r, state}
}

// Sum returns the SHA-256 of m, or of its MPEG-TS form if Run.UsesTS is true for its run. It reads
// the media if the hash is not cached.
func (h *Hasher) Sum(m Merged) ([sha256.Size]byte, error) {
	shift := h.rec.Shift(m[0].Run)
	// A single segment that is served unchanged has its hash in the index.
	if len(m) == 1 && shift == 0 && !m[0].Run.UsesTS() {
		return m[0].SHA256, nil
	}
	key := m.cacheKey(shift)
	if sum, ok := h.cached()[key]; ok {
		return sum, nil
	}
	// Concurrent requests for the same hash share one computation.
	sum, err, _ := h.flights.Do(string(key[:]), func() (any, error) {
		if sum, ok := h.computed.Load(key); ok {
			return sum, nil
		}
		f := h.rec.OpenMerged(m)
		defer f.Close()
		sum, err := hashOf(m[0].Run, io.NewSectionReader(f, 0, m.Size()))
		if err != nil {
			return sum, fmt.Errorf("hash segment %d of %s: %w", m[0].Number, m[0].Run.Name, err)
		}
		h.computed.Store(key, sum)
		cacheHash(h.rec.dir, key, sum)
		return sum, nil
	})
	return sum.(digest), err
}

// hashOf hashes media of a run in the form that players receive.
func hashOf(run *Run, media io.Reader) (digest, error) {
	if run.UsesTS() {
		data, err := io.ReadAll(media)
		return sha256.Sum256(repack.MPEGTS(data, run.Tracks[0].Timescale)), err
	}
	state := sha256.New()
	_, err := io.Copy(state, media)
	return digest(state.Sum(nil)), err
}

// runningHash fills HashCacheFile while a run is being written, so that no viewer has to wait
// for a hash to be computed. It hashes the segments of the current keyframe interval as they
// arrive.
type runningHash struct {
	dir      string
	segments Merged
	state    hash.Hash // hash of the segments collected so far
}

// add is called for each recorded segment, with the hash state of that segment alone. If the
// segment starts a new merged segment, add keeps that state and continues it. Otherwise add reads
// the segment from the file, in order to merge or convert it. Such a read is cheap, because the
// bytes are still in the page cache.
func (h *runningHash) add(s RunSegment, segmentHash hash.Hash, file io.ReaderAt) {
	if s.Run.UsesTS() && s.Size > 0 {
		if sum, err := hashOf(s.Run, io.NewSectionReader(file, s.Offset, s.Size)); err == nil {
			cacheHash(h.dir, Merged{s}.cacheKey(noShift), sum)
		}
		return
	}
	// If s starts a new merged segment, finish the previous one. Otherwise add its bytes to the
	// hash. After a read error the hash is abandoned, and Hasher.Sum computes it when it is needed.
	if !h.segments.accepts(&s) {
		h.flush()
		h.state = segmentHash
	} else if _, err := io.Copy(h.state, io.NewSectionReader(file, s.Offset, s.Size)); err != nil {
		h.segments = nil
		return
	}
	h.segments = append(h.segments, s)
}

// flush caches the hash of the segments collected so far, if there are several, and starts over.
func (h *runningHash) flush() {
	if len(h.segments) > 1 {
		cacheHash(h.dir, h.segments.cacheKey(noShift), digest(h.state.Sum(nil)))
	}
	h.segments = h.segments[:0]
}

// FillHashCache computes the hashes that HashCacheFile lacks, and returns the file's contents.
// It skips unreadable segments, and stops computing when ctx ends.
func (r *Recording) FillHashCache(ctx context.Context) []byte {
	h := r.Hasher()
	for m := range r.allMerged() {
		if ctx.Err() == nil {
			_, _ = h.Sum(m)
		}
	}
	b, _ := os.ReadFile(filepath.Join(r.dir, HashCacheFile))
	return b
}

// PrepareHashes caches the segment hashes that the recorder could not compute in advance. There are
// two cases: segments that are retimed because the video's start was trimmed, and MP3 segments that
// an older release recorded.
//
// PrepareHashes first drops the cached hashes of earlier trims. To leave disk bandwidth for live
// streams, it sleeps after each segment for as long as the hashing took. It skips unreadable media.
func (r *Recording) PrepareHashes(ctx context.Context) error {
	view, err := r.Retimed()
	if err != nil {
		return err
	}
	if view.shift == 0 && !slices.ContainsFunc(view.Runs(media.Main), func(run Run) bool { return run.UsesTS() }) {
		return nil
	}
	if err := r.pruneHashCache(view); err != nil {
		return err
	}
	hasher := view.Hasher()
	for m := range view.allMerged() {
		start := time.Now()
		_, _ = hasher.Sum(m)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Since(start)):
		}
	}
	return nil
}

// pruneHashCache drops the cached hashes of earlier trims. It keeps those of the whole recording
// and of view, which is the current trim.
func (r *Recording) pruneHashCache(view *Recording) error {
	path := filepath.Join(r.dir, HashCacheFile)
	b, _ := os.ReadFile(path)
	// Move the records that are needed from unused to kept.
	unused, kept := parseHashCache(b), b[:0]
	for _, rec := range []*Recording{r.Whole(), view} {
		for m := range rec.allMerged() {
			key := m.cacheKey(rec.Shift(m[0].Run))
			if sum, ok := unused[key]; ok {
				kept = append(kept, hashRecord(key, sum)...)
				delete(unused, key)
			}
		}
	}
	if len(unused) > 0 {
		if err := os.WriteFile(path, kept, 0o640); err != nil {
			return fmt.Errorf("prune segment hashes: %w", err)
		}
	}
	// The shared hashState could still list hashes that were dropped, so later viewers get a new
	// hashState.
	whole := r.Whole()
	whole.mu.Lock()
	whole.hasher = weak.Pointer[hashState]{}
	whole.mu.Unlock()
	return nil
}

// allMerged iterates over the merged segments of all renditions. It skips runs whose index cannot
// be read.
func (r *Recording) allMerged() iter.Seq[Merged] {
	return func(yield func(Merged) bool) {
		for _, id := range r.Renditions() {
			for m, err := range r.Merged(id) {
				if err == nil && !yield(m) {
					return
				}
			}
		}
	}
}
