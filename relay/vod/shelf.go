package vod

import (
	"hash/crc32"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"shoal/relay/hls"
)

// Bounds of a shelf. A playlist of three hours takes about 100 KB, one of half an hour's past a fifth of that.
const (
	maxShelfBytes = 4 << 20
	maxPlaylists  = 64
)

// title is what a playlist on a shelf is of.
type title struct {
	kind      kind
	uuid      string
	rendition string
}

// edition is what a playlist says; when there is another, it is written anew.
type edition struct {
	sessions string // whose recordings it lists
	segments uint64 // how many, or the number of the last
	bytes    int64  // of replays: a segment may have been replaced by a better one
	ended    bool
	first    [2]uint64 // of rewind playlists: see relay.FirstSegment
}

// shelf keeps the compressed playlists that were asked for last. Safe for concurrent use.
type shelf struct {
	zip   hls.Compressor
	limit int64                 // bytes
	long  sync.Mutex            // held while a long playlist is rendered
	wrote func(began time.Time) // told of every text that was written and compressed

	mu    sync.Mutex
	books *simplelru.LRU[title, *book]
	size  int64 // bytes of all
}

func newShelf(wrote func(began time.Time)) *shelf {
	s := &shelf{wrote: wrote, limit: maxShelfBytes}
	// NewLRU fails only if the size is not positive.
	s.books, _ = simplelru.NewLRU(maxPlaylists, func(_ title, b *book) { s.size -= b.size })
	return s
}

// book is a place on a shelf.
type book struct {
	title title
	size  int64 // of what is counted for it; guarded by shelf.mu

	mu   sync.Mutex // held while the text is written, so that it is written once
	of   edition
	text *text // nil before the first
}

// text is a finished playlist. Immutable.
type text struct {
	zipped []byte
	length int    // of the plain text
	tag    string // tells it from others of the same title: an entity tag without its quotes
}

// find gives a playlist; if it is not there in this edition, write makes it. What write refuses is not kept.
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

func (s *shelf) newText(plain []byte) *text {
	return &text{
		zipped: s.zip.Compress(plain), length: len(plain),
		// It need not withstand anybody: who writes playlists is us.
		tag: strconv.FormatUint(uint64(crc32.Checksum(plain, crc32.MakeTable(crc32.Castagnoli))), 16) + "-" + decimal(int64(len(plain))),
	}
}

// book finds or makes a place, and makes it the last that was asked for.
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

// keep counts a book's new size, and gives up others for it. One that was given up meanwhile is nobody's any more.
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

// shrink gives up what was not asked for for the longest time, but for the last that was. The caller has the lock.
func (s *shelf) shrink() {
	for s.books.Len() > 1 && s.size > s.limit {
		s.books.RemoveOldest()
	}
}

// bytes is the memory of all texts.
func (s *shelf) bytes() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.size
}
