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

// HashCache is the file in a recording's folder that caches the hashes of merged, retimed and
// MPEG-TS segments, which cannot be derived from the index. It may be missing or damaged. Each
// record is a key, the hash, and a CRC-32C of both. The key is a hash of the stored segments'
// hashes and of how they are transformed (see Merged.cacheKey), so no record ever goes stale.
const HashCache = "merged.sha256"

const hashRecordSize = 2*sha256.Size + crc32.Size

type digest = [sha256.Size]byte

// cacheKey returns the HashCache key of m in the form in which m is served. In that form, the shift
// is subtracted from the decode times, and the media is converted to MPEG-TS if the run uses
// MPEG-TS.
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

// cacheHash appends a record to the HashCache file. If the write fails, the hash is computed again
// when it is next needed.
func cacheHash(dir string, key, sum digest) {
	f, err := os.OpenFile(filepath.Join(dir, HashCache), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o640)
	if err != nil {
		return
	}
	defer f.Close()
	_, _ = f.Write(hashRecord(key, sum))
}

// hashRecord encodes a record of HashCache.
func hashRecord(key, sum digest) []byte {
	b := append(key[:], sum[:]...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// shrinkHashCache drops the older half of a cache that has outgrown any rewind playlist. Such a
// recording can run for months.
func shrinkHashCache(dir string) {
	const limit = 1 << 20 // bytes; half holds four hours of 2 s segments
	path := filepath.Join(dir, HashCache)
	if b, err := os.ReadFile(path); err == nil && len(b) > limit {
		_ = os.WriteFile(path, b[len(b)-limit/2:], 0o640)
	}
}

// parseHashCache returns the intact records, skipping any that were partly written.
func parseHashCache(b []byte) map[digest]digest {
	sums := map[digest]digest{}
	for len(b) >= hashRecordSize {
		if body := b[:2*sha256.Size]; crc32.Checksum(body, castagnoli) != binary.LittleEndian.Uint32(b[len(body):]) {
			b = b[1:]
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

// hashState is shared by the concurrent Hashers of a recording and its views, and freed when unused.
type hashState struct {
	cached   func() map[digest]digest
	computed sync.Map // digest to digest
	flights  singleflight.Group
}

// Hasher returns a Hasher for the recording.
func (r *Recording) Hasher() *Hasher {
	parent := r.Whole()
	parent.mu.Lock()
	defer parent.mu.Unlock()
	state := parent.hasher.Value()
	if state == nil {
		state = &hashState{cached: sync.OnceValue(func() map[digest]digest {
			b, _ := os.ReadFile(filepath.Join(parent.dir, HashCache))
			return parseHashCache(b)
		})}
		parent.hasher = weak.Make(state)
	}
	return &Hasher{r, state}
}

// Sum returns the SHA-256 of m, or of its MPEG-TS form if its run UsesTS. It reads the media if the
// hash is not cached.
func (h *Hasher) Sum(m Merged) ([sha256.Size]byte, error) {
	shift := h.rec.Shift(m[0].Run)
	if len(m) == 1 && shift == 0 && !m[0].Run.UsesTS() {
		return m[0].SHA256, nil
	}
	key := m.cacheKey(shift)
	if sum, ok := h.cached()[key]; ok {
		return sum, nil
	}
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

// runningHash fills the cache while a run is written, so that no viewer has to wait for a hash to
// be computed.
type runningHash struct {
	dir      string
	segments Merged
	state    hash.Hash // of segments
}

// add is called for each segment that was recorded. hash is the segment's hash state, which add
// keeps and continues. add reads from the file only if the segment must be merged or converted. At
// that point the segment's bytes are still in the page cache.
func (r *runningHash) add(s RunSegment, hash hash.Hash, file io.ReaderAt) {
	if s.Run.UsesTS() && s.Size > 0 {
		if sum, err := hashOf(s.Run, io.NewSectionReader(file, s.Offset, s.Size)); err == nil {
			cacheHash(r.dir, Merged{s}.cacheKey(0), sum)
		}
		return
	}
	if !r.segments.accepts(&s) {
		r.flush()
		r.state = hash
	} else if _, err := io.Copy(r.state, io.NewSectionReader(file, s.Offset, s.Size)); err != nil {
		r.segments = nil
		return
	}
	r.segments = append(r.segments, s)
}

// flush caches the hash of the segments collected so far, if there are several, and starts over.
func (r *runningHash) flush() {
	if len(r.segments) > 1 {
		cacheHash(r.dir, r.segments.cacheKey(0), digest(r.state.Sum(nil)))
	}
	r.segments = r.segments[:0]
}

// FillHashCache computes the hashes that the cache lacks, until ctx ends, and returns the cache's
// contents. It skips what cannot be read.
func (r *Recording) FillHashCache(ctx context.Context) []byte {
	h := r.Hasher()
	for m := range r.allMerged() {
		if ctx.Err() == nil {
			_, _ = h.Sum(m)
		}
	}
	b, _ := os.ReadFile(filepath.Join(r.dir, HashCache))
	return b
}

// PrepareHashes caches the hashes of a section that the recorder could not have cached. These are
// the hashes of segments that are retimed because the start was trimmed, and the hashes of MP3
// segments that an older release recorded. It first drops the cached hashes for earlier trims. To
// leave disk bandwidth for live streams, it sleeps after each segment for as long as the hashing
// took. It skips media that cannot be read.
func (r *Recording) PrepareHashes(ctx context.Context) error {
	view, err := r.Retimed()
	if err != nil || view.shift == 0 && !slices.ContainsFunc(view.Runs(media.Main), func(run Run) bool { return run.UsesTS() }) {
		return err
	}
	path := filepath.Join(r.dir, HashCache)
	b, _ := os.ReadFile(path)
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
	h := view.Hasher()
	for m := range view.allMerged() {
		start := time.Now()
		_, _ = h.Sum(m)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Since(start)):
		}
	}
	return nil
}

// allMerged returns the merged segments of all renditions, without those whose index cannot be read.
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
