package vod

import (
	"hash/crc32"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"shoal/relay/hls"
)

// Limits of the playlist cache. A compressed three-hour playlist takes about 100 KB, and a
// half-hour rewind playlist about 20 KB.
const (
	maxCacheBytes = 4 << 20
	maxPlaylists  = 64
)

// cacheKey is the cache key of a playlist.
type cacheKey struct {
	kind      kind
	uuid      string
	rendition string // the rendition, or another name that distinguishes entries of the same kind
}

// contentVersion is the version of a playlist's content. When it changes, the playlist is rendered
// again.
type contentVersion struct {
	sessions string // the sessions that it lists
	segments uint64 // segment count; for a rewind playlist, the last segment number
	bytes    int64  // a replay's total size; changes when a better copy replaces a segment
	ended    bool
	first    [2]uint64 // for rewind playlists; see relay.FirstSegment
	breaks   [3]uint64 // for classic playlists; see live.Breaks.Version
}

// playlistCache is an LRU cache of compressed playlists. It is safe for concurrent use.
type playlistCache struct {
	compressor   hls.Compressor
	limit        int64                 // bytes
	longRenderMu sync.Mutex            // held while a long playlist is rendered
	onRender     func(start time.Time) // called after each render and compression

	mu      sync.Mutex
	entries simplelru.LRUCache[cacheKey, *cacheEntry]
	size    int64 // total bytes cached
}

func newPlaylistCache(onRender func(start time.Time)) *playlistCache {
	c := &playlistCache{onRender: onRender, limit: maxCacheBytes}
	// NewLRU fails only if the size is not positive.
	c.entries, _ = simplelru.NewLRU(maxPlaylists, func(_ cacheKey, e *cacheEntry) { c.size -= e.size })
	return c
}

// cacheEntry holds the latest rendered version of one playlist.
type cacheEntry struct {
	key  cacheKey
	size int64 // bytes counted in playlistCache.size; guarded by playlistCache.mu

	mu      sync.Mutex // held while rendering, so that the text is rendered once
	version contentVersion
	text    *cachedText // nil until first rendered
}

// cachedText is an immutable rendered playlist or hash list.
type cachedText struct {
	gzipped []byte
	length  int    // uncompressed
	etag    string // ETag, without quotes
}

// getOrRender returns a playlist, calling render if this version is not cached. Errors are not
// cached.
func (c *playlistCache) getOrRender(key cacheKey, version contentVersion, render func() ([]byte, error)) (*cachedText, error) {
	entry := c.entry(key)
	entry.mu.Lock()
	defer entry.mu.Unlock()
	if entry.text != nil && entry.version == version {
		return entry.text, nil
	}
	// Render only one long playlist at a time, because each can need tens of megabytes.
	if key.kind == playlistKind && version.segments >= longPlaylistSegments {
		c.longRenderMu.Lock()
		defer c.longRenderMu.Unlock()
	}
	start := time.Now()
	plain, err := render()
	if err != nil {
		return nil, err
	}
	entry.version, entry.text = version, c.newText(plain)
	c.onRender(start)
	c.resize(entry, int64(len(entry.text.gzipped)))
	return entry.text, nil
}

// cached returns a playlist, or nil unless this version is cached.
func (c *playlistCache) cached(key cacheKey, version contentVersion) *cachedText {
	e := c.entry(key)
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.version != version {
		return nil
	}
	return e.text
}

// newText compresses a playlist and computes its ETag. It does not add the result to the cache.
func (c *playlistCache) newText(plain []byte) *cachedText {
	return &cachedText{
		gzipped: c.compressor.Compress(plain), length: len(plain),
		// A CRC is enough, because the server itself writes the playlists.
		etag: strconv.FormatUint(uint64(crc32.Checksum(plain, crc32.MakeTable(crc32.Castagnoli))), 16) + "-" + decimal(int64(len(plain))),
	}
}

// entry returns the entry for key, creating it if necessary, and marks it as most recently used.
func (c *playlistCache) entry(key cacheKey) *cacheEntry {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e, ok := c.entries.Get(key); ok {
		return e
	}
	e := &cacheEntry{key: key}
	c.entries.Add(key, e)
	c.shrink()
	return e
}

// resize records an entry's new size and evicts others to make room. It ignores an entry that has
// since been evicted.
func (c *playlistCache) resize(entry *cacheEntry, size int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cached, _ := c.entries.Peek(entry.key); cached != entry {
		return
	}
	c.size += size - entry.size
	entry.size = size
	c.shrink()
}

// shrink evicts the least recently used entries until the cache fits its limit, but always keeps
// the newest. The caller must hold c.mu.
func (c *playlistCache) shrink() {
	for c.entries.Len() > 1 && c.size > c.limit {
		c.entries.RemoveOldest()
	}
}

// bytes returns the total size of the cached playlists.
func (c *playlistCache) bytes() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.size
}
