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
	maxShelfBytes = 4 << 20
	maxPlaylists  = 64
)

// title is the cache key of a playlist.
type title struct {
	kind      kind
	uuid      string
	rendition string // or the name of another variant of the text
}

// edition is the version of a playlist's content. When it changes, the playlist is rendered again.
type edition struct {
	sessions string // the sessions that it lists
	segments uint64 // segment count, or the last segment number for rewind
	bytes    int64  // for replays, where a segment may be replaced by a better copy
	ended    bool
	first    [2]uint64 // of rewind playlists: see relay.FirstSegment
	breaks   [3]uint64 // of classic playlists: see live.Breaks.Version
}

// shelf is an LRU cache of compressed playlists. It is safe for concurrent use.
type shelf struct {
	zip   hls.Compressor
	limit int64                 // bytes
	long  sync.Mutex            // held while a long playlist is rendered
	wrote func(began time.Time) // called after each render and compression

	mu    sync.Mutex
	books *simplelru.LRU[title, *book]
	size  int64 // total bytes cached
}

func newShelf(wrote func(began time.Time)) *shelf {
	s := &shelf{wrote: wrote, limit: maxShelfBytes}
	// NewLRU fails only if the size is not positive.
	s.books, _ = simplelru.NewLRU(maxPlaylists, func(_ title, b *book) { s.size -= b.size })
	return s
}

// book is one cache entry.
type book struct {
	title title
	size  int64 // bytes counted in shelf.size; guarded by shelf.mu

	mu   sync.Mutex // held while rendering, so that the text is rendered once
	of   edition
	text *text // nil until first rendered
}

// text is an immutable rendered playlist.
type text struct {
	zipped []byte
	length int    // uncompressed
	tag    string // ETag, without quotes
}

// find returns a playlist, calling write to render it if this edition is not cached. Errors are not
// cached.
func (s *shelf) find(t title, of edition, write func() ([]byte, error)) (*text, error) {
	b := s.book(t)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.text != nil && b.of == of {
		return b.text, nil
	}
	if t.kind == playlistKind && of.segments >= longPlaylist {
		s.long.Lock()
		defer s.long.Unlock()
	}
	began := time.Now()
	plain, err := write()
	if err != nil {
		return nil, err
	}
	b.of, b.text = of, s.newText(plain)
	s.wrote(began)
	s.keep(b, int64(len(b.text.zipped)))
	return b.text, nil
}

// cached returns a playlist, or nil unless this edition is cached.
func (s *shelf) cached(t title, of edition) *text {
	b := s.book(t)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.of != of {
		return nil
	}
	return b.text
}

func (s *shelf) newText(plain []byte) *text {
	return &text{
		zipped: s.zip.Compress(plain), length: len(plain),
		// A CRC is enough, because the server itself writes the playlists.
		tag: strconv.FormatUint(uint64(crc32.Checksum(plain, crc32.MakeTable(crc32.Castagnoli))), 16) + "-" + decimal(int64(len(plain))),
	}
}

// book returns the entry for t, creating it if necessary, and marks it as most recently used.
func (s *shelf) book(t title) *book {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b, ok := s.books.Get(t); ok {
		return b
	}
	b := &book{title: t}
	s.books.Add(t, b)
	s.shrink()
	return b
}

// keep records an entry's new size and evicts others to make room. It ignores an entry that has
// since been evicted.
func (s *shelf) keep(b *book, size int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if cached, _ := s.books.Peek(b.title); cached != b {
		return
	}
	s.size += size - b.size
	b.size = size
	s.shrink()
}

// shrink evicts the least recently used entries until the cache fits its limit, but always keeps
// the newest. The caller must hold s.mu.
func (s *shelf) shrink() {
	for s.books.Len() > 1 && s.size > s.limit {
		s.books.RemoveOldest()
	}
}

// bytes returns the total size of the cached playlists.
func (s *shelf) bytes() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.size
}
