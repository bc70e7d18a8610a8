package moq

import (
	"context"
	"sync"
	"time"

	"shoal/internal/media"
)

const (
	// A viewer who falls further behind a track than this skips to a keyframe.
	maxLag        = 2 * time.Second
	maxQueueBytes = 8 << 20
)

// frame is a moq-lite frame, encoded once for all viewers. It is immutable. The short header has no
// timestamp, and is used for protocol versions before 05.
type frame struct {
	header, shortHeader, data []byte
	startsGroup, endsGroup    bool
	chunk                     *media.Chunk // nil for a catalog
	added                     time.Time
}

func newFrame(delta int64, data []byte) *frame {
	f := &frame{data: data, added: time.Now()}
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
// on), and all frames newer than maxLag. Frames are numbered from 0.
type track struct {
	key             trackKey
	stop            context.CancelFunc
	subscriberCount int // guarded by broadcast.mu

	mu     sync.Mutex
	frames []*frame // readers keep subslices, so elements are never overwritten
	first  uint64   // number of frames[0]
	group  uint64   // number of the frame that starts the latest group
	bytes  int
	ended  bool
}

// cursor is a viewer's position in a track.
type cursor struct {
	next uint64
	// since is when the viewer last moved to the latest group. For frames that were added before
	// then, the viewer's lag is measured from this time.
	since time.Time
}

// batch is what a viewer should send next.
type batch struct {
	frames  []*frame
	skipped bool // frames before this batch were skipped
	more    bool // further frames are available
	last    bool // the track ends after this batch
}

func (t *track) add(f *frame) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f.startsGroup {
		t.group = t.end()
	}
	t.frames, t.bytes = append(t.frames, f), t.bytes+len(f.data)
	for len(t.frames) > 1 && (t.bytes > maxQueueBytes || t.first < t.group && f.added.Sub(t.frames[0].added) > maxLag) {
		t.frames, t.first, t.bytes = t.frames[1:], t.first+1, t.bytes-len(t.frames[0].data)
	}
}

func (t *track) finish() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = true
}

// end returns the number of the next frame. The caller holds t.mu.
func (t *track) end() uint64 { return t.first + uint64(len(t.frames)) }

// start returns a new viewer's position. That is the start of the latest group, if the group is
// still buffered and the admit function accepts its first chunk. Otherwise it is the next frame to
// arrive.
func (t *track) start(admit func(*media.Chunk) bool) cursor {
	t.mu.Lock()
	frames, first, group, end := t.frames, t.first, t.group, t.end()
	t.mu.Unlock()
	if first <= group && group < end {
		if c := frames[group-first].chunk; c == nil || admit(c) {
			return cursor{group, time.Now()}
		}
	}
	return cursor{end, time.Now()}
}

// read returns the next frames and advances the cursor. It stops once their total size in bytes
// reaches the limit. After a skip, the caller must drop frames until one starts a group.
func (t *track) read(c *cursor, limit int) (b batch) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	// If the viewer's next frame has been evicted or the viewer lags by more than maxLag, skip to
	// the latest group. If that group is already behind the cursor or incomplete in the buffer,
	// skip to the end instead.
	if c.next < t.first || c.next < t.end() && now.Sub(t.frames[c.next-t.first].added) > maxLag && now.Sub(c.since) > maxLag {
		next := t.group
		if next < max(c.next, t.first) {
			next = t.end()
		}
		b.skipped, *c = next != c.next, cursor{next, now}
	}
	rest, n := t.frames[c.next-t.first:], 0
	for size := 0; n < len(rest) && size < limit; n++ {
		size += len(rest[n].data)
	}
	c.next += uint64(n)
	b.frames, b.more, b.last = rest[:n], n < len(rest), t.ended && n == len(rest)
	return b
}
