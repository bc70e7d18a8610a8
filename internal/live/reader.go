package live

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/media"
)

// Bounds of a Reader's queue.
const (
	// readerLag is how old a chunk may get in the queue before its bytes are skipped: a second is what a viewer of a
	// relay notices, and more than what a link that is good on the whole ever takes.
	readerLag = time.Second
	// readerBytes bounds what a queue keeps alive of a live with a huge bit rate: a second of 32 Mbit/s.
	readerBytes = 4 << 20
	// readerPatience is how old even the index of a chunk may get: nobody takes anything any more.
	readerPatience = 10 * time.Second
	// readerEvents bounds the queue in any case: ten seconds of a live have some 500.
	readerEvents = 16 << 10
)

// Errors that end a Reader.
var (
	// ErrBehind says that a reader took nothing for too long.
	ErrBehind = errors.New("reader stalled for too long")
	// ErrSkipped says that the live goes on where the stream has not been (see Stream.Skip): a new reader begins there.
	ErrSkipped = errors.New("stream skipped to a later position")
	// ErrReaderClosed says that Close was called.
	ErrReaderClosed = errors.New("the reader is closed")
)

// Event is a step of a stream: exactly one of Init, Chunk, Interrupted, Ended and Seed is set. Another stream that is fed
// the events in order has the same windows.
type Event struct {
	Init  *media.Init  // Begin
	Chunk *media.Chunk // Append; without its bytes (see media.Chunk.Elsewhere) where the reader was behind

	Interrupted, Ended bool // Interrupt, End
	Epoch              media.Epoch

	Seed *Snapshot // what the stream is now, whatever it was
}

// Reader takes the events of a stream, in order. The stream never waits for it: when it is more than a second behind, the
// bytes of all that waits are skipped up to the next chunk at which a decoder may start, but never an event. One goroutine
// uses it; the stream fills it.
type Reader struct {
	stream *Stream

	mu       sync.Mutex // guards what follows; taken under the stream's
	queue    []queued
	bytes    int
	skipping bool // up to the next independent chunk
	err      error

	wake  chan struct{}
	skips atomic.Int64
}

type queued struct {
	Event
	at   time.Time
	bare bool // its bytes are skipped
}

// Ready has a value when there may be something to take, or the reader has been closed.
func (r *Reader) Ready() <-chan struct{} { return r.wake }

// Skips is how many times the reader was so far behind that bytes were skipped.
func (r *Reader) Skips() int64 { return r.skips.Load() }

// Next takes the next event; false if there is none now. The error says why there will be none.
func (r *Reader) Next() (e Event, ok bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.queue) == 0 {
		return Event{}, false, r.err
	}
	q := r.queue[0]
	r.queue[0] = queued{}
	if r.queue = r.queue[1:]; len(r.queue) == 0 {
		r.queue = nil
	}
	if q.Chunk != nil && !q.bare {
		r.bytes -= len(q.Chunk.Data)
	}
	if q.bare {
		q.Chunk = bare(q.Chunk)
	}
	return q.Event, true, nil
}

// bare is the index of a chunk.
func bare(c *media.Chunk) *media.Chunk {
	b := *c
	b.Data, b.Elsewhere = nil, c.Size()
	return &b
}

// Close lets go of the stream. It may be called more than once.
func (r *Reader) Close() {
	s := r.stream
	s.mu.Lock()
	s.readers = slices.DeleteFunc(s.readers, func(o *Reader) bool { return o == r })
	s.mu.Unlock()
	r.fail(ErrReaderClosed)
}

// fail drops what waits.
func (r *Reader) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.end(err)
}

func (r *Reader) end(err error) {
	if r.err == nil {
		r.err = err
	}
	r.queue, r.bytes = nil, 0
	r.signal()
}

func (r *Reader) signal() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// push adds an event; key says that it is a chunk at which a decoder may start. It returns false when the reader is of no
// more use.
func (r *Reader) push(e Event, key bool, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return false
	}
	if len(r.queue) > 0 && now.Sub(r.queue[0].at) > readerPatience || len(r.queue) >= readerEvents {
		r.end(ErrBehind)
		return false
	}
	q := queued{Event: e, at: now}
	if c := e.Chunk; c != nil {
		switch {
		case r.skipping && key:
			r.skipping = false
			r.restore(c)
		case r.skipping:
			q.bare = true
		case r.late(c, now):
			r.skip()
			r.skipping = !key
			q.bare = !key
			r.restore(c)
		}
		if !q.bare {
			r.bytes += len(c.Data)
		}
	}
	r.queue = append(r.queue, q)
	r.signal()
	return true
}

// late says whether the queue's bytes have become too old or too many.
func (r *Reader) late(c *media.Chunk, now time.Time) bool {
	if r.bytes+len(c.Data) > readerBytes && r.bytes > 0 {
		return true
	}
	i := slices.IndexFunc(r.queue, func(q queued) bool { return q.Chunk != nil && !q.bare })
	return i >= 0 && now.Sub(r.queue[i].at) > readerLag
}

// skip takes the bytes from all that waits.
func (r *Reader) skip() {
	for i := range r.queue {
		r.queue[i].bare = r.queue[i].Chunk != nil
	}
	r.bytes = 0
	r.skips.Add(1)
}

// restore gives back the bytes of the part that an independent chunk belongs to: audio of its time comes before it, and a
// part that lacks a chunk is of no use.
func (r *Reader) restore(c *media.Chunk) {
	if r.skipping {
		return
	}
	for i := len(r.queue) - 1; i >= 0; i-- {
		q := &r.queue[i]
		if q.Chunk == nil || q.Chunk.Epoch != c.Epoch || q.Chunk.Segment != c.Segment || q.Chunk.Part != c.Part {
			return
		}
		if q.bare {
			q.bare = false
			r.bytes += len(q.Chunk.Data)
		}
	}
}

// tell gives an event to all readers. The stream's lock is held; it costs nothing where there are none.
func (s *Stream) tell(e Event, now time.Time) {
	for _, v := range s.viewers {
		v.push(s.init, e, now)
	}
	if len(s.readers) == 0 {
		return
	}
	key := false
	if e.Chunk != nil && e.Chunk.Independent {
		v := s.init.Track(media.Video)
		key = v == nil || v.ID == e.Chunk.Track
	}
	s.readers = slices.DeleteFunc(s.readers, func(r *Reader) bool { return !r.push(e, key, now) })
}
