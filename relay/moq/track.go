package moq

import (
	"context"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

const (
	// A viewer who falls further behind a track than this skips to a keyframe.
	maxLag        = 2 * time.Second
	maxQueueBytes = 8 << 20
	// retention is how long a track keeps frames for the backlog of new viewers.
	retention = maxBacklog + live.MaxExtraBacklog
)

// frame is a moq-lite frame, encoded once for all viewers. It is immutable. The short header has no
// timestamp, and is used for protocol versions before 05.
type frame struct {
	header, shortHeader, data []byte
	startsGroup, endsGroup    bool
	chunk                     *media.Chunk // nil for a catalog or a state
	timestamp                 int64        // in microseconds
	addedAt                   time.Time
}

func newFrame(delta int64, data []byte) *frame {
	f := &frame{data: data, addedAt: time.Now()}
	f.header, f.shortHeader = frameHeader(delta, len(data))
	return f
}

// trackKey identifies a track within a broadcast.
type trackKey struct {
	name      string
	kind      media.Kind        // kind of a media track
	rendition media.RenditionID // the source of a media track
	interval  time.Duration     // for a catalog track, the send interval that it announces
}

// track holds the frames that viewers may still need: the latest group (the frames from a keyframe
// on), and all frames newer than retention. Frames are numbered from 0.
type track struct {
	key             trackKey
	stop            context.CancelFunc
	subscriberCount int // guarded by broadcast.mu

	mu               sync.Mutex
	frames           []*frame // readers keep subslices, so elements are never overwritten
	firstNumber      uint64   // number of frames[0]
	latestGroupStart uint64   // number of the frame that starts the latest group
	totalBytes       int
	ended            bool
}

// cursor is a viewer's position in a track.
type cursor struct {
	next uint64
	// since is when the viewer last moved to the latest group. For frames that were added before
	// then, the viewer's lag is measured from this time.
	since time.Time
	// tolerance replaces maxLag if it is longer.
	tolerance time.Duration
	// opensGroup makes the next frame start a group for this viewer, even if it is no keyframe.
	opensGroup bool
}

// batch is what a viewer should send next.
type batch struct {
	frames  []*frame
	skipped bool // frames before this batch were skipped
	hasMore bool // further frames are available
	isLast  bool // the track ends after this batch
}

// add appends a frame. It evicts the oldest frames while the track exceeds maxQueueBytes, or while
// they are older than retention and not in the latest group.
func (t *track) add(f *frame) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f.startsGroup {
		t.latestGroupStart = t.end()
	}
	t.frames = append(t.frames, f)
	t.totalBytes += len(f.data)
	for len(t.frames) > 1 {
		oldest := t.frames[0]
		isExpired := t.firstNumber < t.latestGroupStart && f.addedAt.Sub(oldest.addedAt) > retention
		if t.totalBytes <= maxQueueBytes && !isExpired {
			break
		}
		t.frames = t.frames[1:]
		t.firstNumber++
		t.totalBytes -= len(oldest.data)
	}
}

func (t *track) finish() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = true
}

func (t *track) isEmpty() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.frames) == 0
}

// end returns the number of the next frame. The caller holds t.mu.
func (t *track) end() uint64 { return t.firstNumber + uint64(len(t.frames)) }

// read returns the next frames and advances the cursor. It stops once their total size in bytes
// reaches the limit. After a skip, the caller must drop frames until one starts a group.
func (t *track) read(c *cursor, limit int) (b batch) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	// If the viewer's next frame has been evicted or is too old, skip to the latest group. If that
	// group is already behind the cursor or incomplete in the buffer, skip to the end instead. A
	// viewer who has moved within the last maxLag (c.since) is not skipped for being late, because
	// the frames at the new position may have been old already.
	isEvicted := c.next < t.firstNumber
	isLate := !isEvicted && c.next < t.end() && now.Sub(t.frames[c.next-t.firstNumber].addedAt) > max(maxLag, c.tolerance)
	if isEvicted || isLate && now.Sub(c.since) > maxLag {
		next := t.latestGroupStart
		if next < max(c.next, t.firstNumber) {
			next = t.end()
		}
		b.skipped, *c = next != c.next, cursor{next: next, since: now, tolerance: c.tolerance}
	}
	rest, n := t.frames[c.next-t.firstNumber:], 0
	for size := 0; n < len(rest) && size < limit; n++ {
		size += len(rest[n].data)
	}
	c.next += uint64(n)
	b.frames, b.hasMore, b.isLast = rest[:n], n < len(rest), t.ended && n == len(rest)
	if c.opensGroup && n > 0 {
		// Frames are shared, so change a copy. The first frame of a group carries its whole timestamp
		// instead of the difference to the previous frame.
		first := *rest[0]
		first.header, first.shortHeader = frameHeader(first.timestamp, len(first.data))
		first.startsGroup, c.opensGroup = true, false
		b.frames = append([]*frame{&first}, rest[1:n]...)
	}
	return b
}
