package remote

import (
	"io"
	"sync"

	"shoal/internal/sys/budget"
)

const (
	minQueuedBytes, maxQueuedBytes = 1 << 20, 24 << 20
	// maxPlaylistSize holds a day of a PeerTube stream that lists all of its segments.
	maxPlaylistSize = 4 << 20
	// smallFileSize is the size up to which a playlist or header needs no reservation.
	smallFileSize = 64 << 10
	minBufferSize = 4 << 10
)

var errMemory = fail("memory", "the memory budget for pulled streams is used up")

// fileKind is a kind of file that a Source downloads.
type fileKind struct {
	name    string
	maxSize int64
	isMedia bool
	reader  int // readers that download at the same time need separate reservations
}

var (
	playlistFile = fileKind{name: "playlist", maxSize: maxPlaylistSize}
	segmentFile  = fileKind{name: "segment", maxSize: maxQueuedBytes, isMedia: true}
	metadataFile = fileKind{name: "header or description", maxSize: 1 << 20}
)

func (k fileKind) forReader(index int) fileKind {
	k.reader = index
	return k
}

// cost returns the memory that it takes to keep reading files of the given size.
func (k fileKind) cost(size int64) int64 {
	switch {
	case k.isMedia:
		return 2*size + queueSize(size) // the download, its frames and the queue
	case size > smallFileSize:
		return 4 * size // the download, its text, the previous text and a copy for choosing the HLS variant
	}
	return 0
}

// queueSize returns the capacity of a queue for segments of the given size.
func queueSize(segmentSize int64) int64 {
	return min(max(3*segmentSize, minQueuedBytes), maxQueuedBytes)
}

// reservation is a Source's share of the memory budget. It covers the largest file of each kind so
// far, so that a stream that plays does not compete with new ones for each segment.
type reservation struct {
	pool *budget.Pool

	mu      sync.Mutex
	costs   map[fileKind]int64
	total   int64
	playing bool
}

// grow makes room for a file of the given size, or returns errMemory.
func (r *reservation) grow(kind fileKind, size int64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	more := kind.cost(size) - r.costs[kind]
	if more <= 0 {
		return nil
	}
	if !r.pool.Grow(r.total, more, !r.playing) {
		return errMemory
	}
	r.costs[kind] += more
	r.total += more
	return nil
}

// setPlaying records that the stream has started. From then on it may also use the share of the
// pool that new streams must leave free.
func (r *reservation) setPlaying() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.playing = true
}

func (r *reservation) release() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pool.Release(r.total)
	r.total, r.playing = 0, false
	clear(r.costs)
}

// read reads a whole file, whose declared size is negative if unknown. It reuses buf if it can, and
// reserves memory before it allocates any.
func (r *reservation) read(kind fileKind, body io.Reader, size int64, buf []byte) ([]byte, error) {
	for buf = buf[:0]; size <= kind.maxSize; {
		// Grow the buffer unless it has room for more than size bytes. size is the declared size or
		// the number of bytes read so far, whichever is larger.
		if int64(cap(buf)) <= max(size, 0) {
			// Allow one byte more than the limit, so that a file that is too large is noticed.
			capacity := min(size+int64(len(buf)/2)+minBufferSize, kind.maxSize+1)
			if err := r.grow(kind, capacity); err != nil {
				return nil, err
			}
			buf = append(make([]byte, 0, capacity), buf...)
		}
		n, err := body.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		size = max(size, int64(len(buf)))
		if err != nil && err != io.EOF {
			return nil, networkError(err)
		}
		if err == io.EOF && size <= kind.maxSize {
			return buf, nil
		}
	}
	return nil, fail(reasonTooLarge, "a %s is larger than %d MiB", kind.name, kind.maxSize>>20)
}
