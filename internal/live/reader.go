package live

import (
	"errors"
	"slices"
	"sync"
	"time"

	"shoal/internal/media"
)

// Limits of a Reader's queue.
const (
	// A Reader can resume from a cursor that is at most maxResumeLag or maxResumeBytes behind.
	// Viewers are better served by the live edge after a longer interruption. See Stream.isResumable.
	maxResumeLag   = 10 * time.Second
	maxResumeBytes = 2 << 20
	// readerStallTimeout is how long any event may be queued before the reader is closed as
	// stalled. Until then, the queue normally shares its chunks with the window.
	readerStallTimeout = 15 * time.Second
	// maxReaderEvents is the hard limit on a queue's length. Ten seconds of media are about 500
	// events.
	maxReaderEvents = 16 << 10
)

// Errors that end a Reader.
var (
	// ErrReaderStalled means that an event has been queued for more than 15 s, or that the queue is
	// full.
	ErrReaderStalled = errors.New("reader stalled for too long")
	// ErrSkipped means that the stream jumped to a later position (see Stream.Skip). The consumer
	// must subscribe again.
	ErrSkipped = errors.New("stream skipped to a later position")
	// ErrReaderClosed means that Close was called.
	ErrReaderClosed = errors.New("the reader is closed")
)

// Event is one change to a stream. Exactly one of Init, Chunk, Interrupted, Ended and Seed is set.
// Epoch is set only with Interrupted or Ended. Applying the events in order to another stream gives
// it the same windows.
type Event struct {
	Init  *media.Init  // from Begin
	Chunk *media.Chunk // from Append; has no bytes (see media.Chunk.RemoteSize) if a node dropped them

	Interrupted, Ended bool // from Interrupt and End
	Epoch              media.Epoch

	Seed *Snapshot // from Seed; replaces all earlier state

	// A Reader sets the remaining fields.
	At      time.Time // when the event happened on this node
	IsVideo bool      // Chunk belongs to a video track
}

// Reader delivers a stream's events in order, to one goroutine. The stream never waits for it.
type Reader struct {
	stream *Stream

	mu          sync.Mutex // guards the fields below; taken after the stream's lock
	queue       []Event
	queuedBytes int
	err         error

	wake chan struct{}
}

// Ready returns a channel that receives a value when Next may have an event or an error to return.
func (r *Reader) Ready() <-chan struct{} { return r.wake }

// Next returns the next event without blocking; ok is false if there is none. An error means that
// there will be no more events.
func (r *Reader) Next() (e Event, ok bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.queue) == 0 {
		return Event{}, false, r.err
	}
	e, r.queue[0] = r.queue[0], Event{}
	if r.queue = r.queue[1:]; len(r.queue) == 0 {
		r.queue = nil
	}
	if e.Chunk != nil {
		r.queuedBytes -= len(e.Chunk.Data)
	}
	return e, true, nil
}

// Close unsubscribes the reader. It may be called more than once.
func (r *Reader) Close() {
	s := r.stream
	s.mu.Lock()
	s.readers = slices.DeleteFunc(s.readers, func(o *Reader) bool { return o == r })
	s.mu.Unlock()
	r.fail(ErrReaderClosed)
}

// fail discards the queue and ends the reader with err.
func (r *Reader) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failLocked(err)
}

// failLocked is like fail. The caller must hold r.mu.
func (r *Reader) failLocked(err error) {
	if r.err == nil {
		r.err = err
	}
	r.queue, r.queuedBytes = nil, 0
	r.signal()
}

func (r *Reader) signal() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// push queues an event that happened at the given time. It returns false if the reader has ended.
// The caller must hold the stream's lock.
func (r *Reader) push(e Event, at time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return false
	}
	// The queue may hold as many bytes as the stream itself may keep in memory, which is
	// floorBytesFactor times Config.Bytes.
	full := len(r.queue) >= maxReaderEvents || r.queuedBytes/floorBytesFactor > r.stream.cfg.Bytes
	if full || len(r.queue) > 0 && at.Sub(r.queue[0].At) > readerStallTimeout {
		r.failLocked(ErrReaderStalled)
		return false
	}
	e.At = at
	if e.Chunk != nil {
		e.IsVideo = r.stream.init.IsVideo(e.Chunk)
		r.queuedBytes += len(e.Chunk.Data)
	}
	r.queue = append(r.queue, e)
	r.signal()
	return true
}

// broadcast sends an event to all viewers and readers. The caller must hold s.mu.
func (s *Stream) broadcast(e Event, now time.Time) {
	s.addEventToBacklog(e)
	for _, v := range s.viewers {
		v.push(s.init, e, now)
	}
	s.readers = slices.DeleteFunc(s.readers, func(r *Reader) bool { return !r.push(e, now) })
}
