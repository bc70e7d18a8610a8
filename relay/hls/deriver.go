package hls

import (
	"crypto/sha256"
	"io/fs"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/hashicorp/golang-lru/v2/simplelru"
	"golang.org/x/sync/singleflight"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/media/repack"
)

// Some files are derived from a stream's original fragmented MP4 segments instead of being stored.
// They are MPEG-TS versions of segments, and fillers. A filler is a placeholder segment that keeps
// players going during a break in the stream.

// Limits of a Deriver's caches.
const (
	maxDerivedBytes = 4 << 20 // four minutes of MP3 at 128 kbit/s
	maxDerivedFiles = 1024
	maxDerivedSums  = 16 << 10 // about 4 MB, for nine hours of segments
	maxFillers      = 8        // each holds a keyframe
)

// Original is a segment from which files can be derived.
type Original struct {
	Init []byte        // its init segment
	End  time.Duration // decode time at which it ends
	Read func() ([]byte, error)
}

// OriginalLookup looks up a complete segment by its name.
type OriginalLookup func(m3u8.Name) (Original, bool)

// OriginalOf describes a segment of rendition r that is in memory.
func OriginalOf(r media.RenditionID, s *media.Segment) Original {
	return Original{s.Init.Data[r], s.Start + s.Duration, func() ([]byte, error) {
		if s.Absent() {
			return nil, fs.ErrNotExist
		}
		data := make([]byte, 0, s.Size)
		for _, p := range s.Parts {
			for _, c := range p.Chunks {
				data = append(data, c.Data...)
			}
		}
		return data, nil
	}}
}

// Deriver builds MPEG-TS segments and fillers (see m3u8.DerivedName) on first request, and caches
// them for all viewers. It does not check access. It is safe for concurrent use.
type Deriver struct {
	flights singleflight.Group
	sums    *lru.Cache[string, [sha256.Size]byte]
	fillers *lru.Cache[string, *repack.Filler]

	mu          sync.Mutex
	files       simplelru.LRUCache[string, []byte]
	cachedBytes int // total size of the cached files, in bytes
}

// NewDeriver returns a Deriver with empty caches.
func NewDeriver() *Deriver {
	d := &Deriver{}
	// The constructors fail only if the size is not positive.
	d.sums, _ = lru.New[string, [sha256.Size]byte](maxDerivedSums)
	d.fillers, _ = lru.New[string, *repack.Filler](maxFillers)
	d.files, _ = simplelru.NewLRU(maxDerivedFiles, func(_ string, data []byte) { d.cachedBytes -= cap(data) })
	return d
}

// File returns a derived file, which must not be modified. File names must be unique within a
// scope, such as a stream ID. The find function supplies the original segments. The error wraps
// fs.ErrNotExist if the file cannot be derived from them.
func (d *Deriver) File(scope string, name m3u8.DerivedName, find OriginalLookup) ([]byte, error) {
	key := scope + "/" + name.String()
	data, err, _ := d.flights.Do(key, func() (any, error) {
		d.mu.Lock()
		data, ok := d.files.Get(key)
		d.mu.Unlock()
		if ok {
			return data, nil
		}
		data, err := d.derive(scope, name, find)
		if err == nil {
			d.store(key, data)
		}
		return data, err
	})
	return data.([]byte), err
}

// Sum returns the SHA-256 of the file that File returns.
func (d *Deriver) Sum(scope string, name m3u8.DerivedName, find OriginalLookup) ([sha256.Size]byte, error) {
	key := scope + "/" + name.String()
	sum, ok := d.sums.Get(key)
	if ok {
		return sum, nil
	}
	data, err := d.File(scope, name, find)
	if err == nil {
		sum = sha256.Sum256(data)
		d.sums.Add(key, sum)
	}
	return sum, err
}

// store caches a file, and evicts the oldest files if the cache is over its size limit.
func (d *Deriver) store(key string, data []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.files.Add(key, data)
	d.cachedBytes += cap(data)
	for d.cachedBytes > maxDerivedBytes && d.files.Len() > 1 {
		d.files.RemoveOldest() // the eviction callback in NewDeriver lowers d.cachedBytes
	}
}

// derive builds a file without consulting the file cache.
func (d *Deriver) derive(scope string, name m3u8.DerivedName, find OriginalLookup) (data []byte, err error) {
	original, ok := find(name.Name) // name.Name is the name of the original segment
	if !ok {
		return nil, fs.ErrNotExist
	}
	tracks, err := repack.Tracks(original.Init)
	if err != nil {
		return nil, err
	}
	// Each rendition is offered in one container only, so reject a name with the other extension.
	offeredAsTS := len(tracks) == 1 && m3u8.UsesTS(name.Rendition, tracks[0].Codec.RFC6381())
	if name.TS != offeredAsTS {
		return nil, fs.ErrNotExist
	}
	if name.Filler == 0 { // not a filler
		data, err = original.Read()
	} else {
		data, err = d.buildFiller(scope, name, tracks, original)
	}
	if err != nil {
		return data, err
	}
	if !name.TS {
		return data, nil
	}
	return repack.MPEGTS(data, tracks[0].Timescale), nil
}

// buildFiller returns a filler as fragmented MP4. beforeBreak is the last segment before the break.
func (d *Deriver) buildFiller(scope string, name m3u8.DerivedName, tracks []media.Track, beforeBreak Original) ([]byte, error) {
	cacheKey := scope + "/" + name.Name.String()
	if f, ok := d.fillers.Get(cacheKey); ok {
		return f.Segment(name.Filler, live.FillerDuration)
	}
	data, err := beforeBreak.Read()
	if err != nil {
		return nil, err
	}
	f, err := repack.NewFiller(tracks, data, beforeBreak.End)
	if err != nil {
		return nil, err
	}
	d.fillers.Add(cacheKey, f)
	return f.Segment(name.Filler, live.FillerDuration)
}
