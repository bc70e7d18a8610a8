package live

import (
	"math/rand/v2"
	"slices"
	"sort"
	"sync"
	"time"

	"shoal/internal/media"
)

const (
	// backlogMargin is how long a Backlog keeps an entry after it was due. An entry is due, to be
	// played by delayed viewers, at the age Backlog.Delay.
	backlogMargin = 12 * time.Second
	// backlogPreroll is how much overdue media a reader gets when it starts or skips ahead, so that
	// players can fill their buffers at once.
	backlogPreroll = 6 * time.Second
	// recorderLag is the age at which a chunk can be read from a working recording.
	recorderLag = 10 * time.Second
	// maxBacklogEntries bounds the backlog of an encoder that sends faster than real time. Two
	// minutes of four qualities at 60 fps have about 40,000 entries.
	maxBacklogEntries = 64 << 10
)

// Notes is what viewers are shown beside a stream's media, and who may see it.
type Notes struct {
	OnBreak      bool // an interruption is a planned break
	BreakMessage string
	Title        string // the current track
	Privacy      uint8  // a catalog.Privacy
}

// Condition is the state of a broadcast at one moment.
type Condition struct {
	Epoch              media.Epoch
	Interrupted, Ended bool
	Notes
}

// Playout describes a broadcast as the viewers of a node with a safety delay see it.
type Playout struct {
	Delay   time.Duration
	Reserve time.Duration // how long the node can continue without its source
	Started bool          // the first media has been played
	// Previous is set while the node is still playing a broadcast, although the next one has begun.
	Previous bool
	Condition
}

// BacklogEntry is one change to a stream or to one of its alternates. At most one of its pointers is
// set. An entry without any means that the alternate was dropped.
type BacklogEntry struct {
	Index     uint64
	At        time.Duration     // on the backlog's clock
	Rendition media.RenditionID // media.Main or an alternate
	IsVideo   bool              // Chunk belongs to a video track

	// Checkpoint is the state just before a segment, without the earlier segments. A reader can start
	// there.
	Checkpoint *Snapshot
	Init       *media.Init
	Chunk      *media.Chunk // has no Data if the bytes must be read from the recording
	Condition  *Condition
}

// Backlog is the ordered history of a stream and its alternates over the length of a safety delay.
// That is the time by which viewers outside a venue are kept behind, so that they do not notice a
// short outage of its uplink. Unlike a Reader, a Backlog skips nothing when its consumer is slow or
// absent. It is safe for concurrent use.
type Backlog struct {
	ID     uint64 // random; indexes and times of different backlogs are unrelated
	Delay  time.Duration
	Stream *Stream

	start time.Time

	mu        sync.Mutex // taken after the stream's lock
	entries   []BacklogEntry
	next      uint64 // index of the next entry
	firstHeld uint64 // chunks below this index have no bytes
	// firstRecent is the index of the first entry that freeRecorded has not handled yet.
	firstRecent uint64
	// unrecorded holds the numbers of the segments that a recording may lack.
	unrecorded map[uint64]bool
	heldBytes  int64
	maxBytes   int64
	notes      Notes
}

// StartBacklog starts a backlog at the stream's next segment, in place of any earlier one. The backlog
// holds at most maxBytes of media.
func (s *Stream) StartBacklog(delay time.Duration, maxBytes int64) *Backlog {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backlog = &Backlog{ID: rand.Uint64(), Delay: delay, Stream: s, start: time.Now(), maxBytes: maxBytes, unrecorded: map[uint64]bool{}}
	return s.backlog
}

// Close detaches the backlog from its stream.
func (b *Backlog) Close() {
	b.Stream.mu.Lock()
	defer b.Stream.mu.Unlock()
	if b.Stream.backlog == b {
		b.Stream.backlog = nil
	}
}

// Now returns the time on the backlog's clock.
func (b *Backlog) Now() time.Duration { return time.Since(b.start) }

// HasPendingMedia reports whether delayed viewers have yet to play some of the backlog's media.
func (b *Backlog) HasPendingMedia() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range slices.Backward(b.entries) {
		if e.Chunk != nil {
			return b.Now()-e.At < b.Delay
		}
	}
	return false
}

// Update stores the notes and the new memory limit, and appends an entry with the stream's current
// Condition. If recorded is true, it also frees the bytes of the chunks that readers can get from
// the recording instead.
func (b *Backlog) Update(notes Notes, recorded bool, maxBytes int64) {
	b.Stream.mu.Lock()
	defer b.Stream.mu.Unlock()
	b.mu.Lock()
	b.notes, b.maxBytes = notes, maxBytes
	if recorded {
		b.freeRecorded()
	}
	b.mu.Unlock()
	b.add(BacklogEntry{Rendition: media.Main, Condition: b.Stream.condition()})
}

// Read returns the entry with the given index, or false if it does not exist yet. If that entry has
// expired, Read skips to the media that is due.
func (b *Backlog) Read(index uint64) (BacklogEntry, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case index >= b.next:
		return BacklogEntry{}, false
	// The entry has not expired.
	case index >= b.entries[0].Index:
		return *b.entry(index), true
	}
	from := b.Now() - b.Delay - backlogPreroll
	// If all entries are older than from, the search returns its limit, which is the newest entry.
	newest := len(b.entries) - 1
	firstDue := sort.Search(newest, func(i int) bool { return b.entries[i].At >= from })
	return b.entries[firstDue], true
}

// add numbers and appends an entry. It then frees the oldest bytes beyond maxBytes, and removes the
// entries that have expired.
func (b *Backlog) add(e BacklogEntry) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.next == 0 && e.Checkpoint == nil:
		// A backlog starts with a checkpoint. An earlier entry may describe the previous broadcast,
		// so it is ignored.
		return
	case e.Chunk != nil:
		b.heldBytes += int64(len(e.Chunk.Data))
		if n := e.Chunk.Segment; e.Chunk.Unrecorded {
			// The chunk belongs to a talk that must not be recorded. The cuts around that talk may
			// also discard the neighboring segments, so their bytes must stay in memory too.
			for _, nearby := range [...]uint64{n - 1, n, n + 1, n + 2} {
				b.unrecorded[nearby] = true
			}
		}
	case e.Condition != nil:
		e.Condition.Notes = b.notes
	}
	e.Index, e.At = b.next, b.Now()
	b.entries, b.next = append(b.entries, e), b.next+1
	for b.heldBytes > b.maxBytes {
		b.freeOldest()
	}
	for len(b.entries) > maxBacklogEntries || e.At-b.entries[0].At > b.Delay+backlogMargin {
		b.removeFirstEntry()
	}
}

// removeFirstEntry removes the oldest entry. The caller must hold b.mu.
func (b *Backlog) removeFirstEntry() {
	// Free the entry's bytes before removing it, unless that has been done already.
	if b.entries[0].Index == b.firstHeld {
		b.freeOldest()
	}
	if c := b.entries[0].Chunk; c != nil {
		// The backlog now starts in c's segment, so the mark of the segment before it can go.
		delete(b.unrecorded, c.Segment-1)
	}
	b.entries[0] = BacklogEntry{}
	b.entries = b.entries[1:]
}

func (b *Backlog) entry(index uint64) *BacklogEntry { return &b.entries[index-b.entries[0].Index] }

// freeRecorded frees the chunks that can be read from the recording by now.
func (b *Backlog) freeRecorded() {
	for b.firstRecent = max(b.firstRecent, b.firstHeld); b.firstRecent < b.next; b.firstRecent++ {
		e := b.entry(b.firstRecent)
		if b.Now()-e.At <= recorderLag {
			return
		}
		if e.Chunk != nil && !b.unrecorded[e.Chunk.Segment] {
			b.free(e)
		}
	}
}

// freeOldest frees the bytes of the entry at firstHeld, which is the oldest entry that may still
// have any, and advances firstHeld past it.
func (b *Backlog) freeOldest() {
	b.free(b.entry(b.firstHeld))
	b.firstHeld++
}

// free drops the bytes of an entry's chunk, if it has any.
func (b *Backlog) free(e *BacklogEntry) {
	if e.Chunk != nil && e.Chunk.Data != nil {
		b.heldBytes -= int64(len(e.Chunk.Data))
		e.Chunk = e.Chunk.WithoutData()
	}
}

// The next four methods feed the backlog. The caller must hold s.mu.

func (s *Stream) addToBacklog(e BacklogEntry) {
	if b := s.root().backlog; b != nil {
		e.Rendition = media.Main
		if s.alt != nil {
			e.Rendition = s.alt.id
		}
		b.add(e)
	}
}

// addEventToBacklog adds an event's init or chunk. Any event other than a chunk may change whether
// the stream is interrupted or ended, so the new Condition is added too, except for an alternate.
func (s *Stream) addEventToBacklog(e Event) {
	if e.Init != nil || e.Chunk != nil {
		s.addToBacklog(BacklogEntry{Init: e.Init, Chunk: e.Chunk, IsVideo: e.Chunk != nil && s.init.IsVideo(e.Chunk)})
	}
	if e.Chunk == nil && s.alt == nil {
		s.addToBacklog(BacklogEntry{Condition: s.condition()})
	}
}

// addCheckpoint adds a checkpoint if c, which is about to be inserted, starts a segment.
func (s *Stream) addCheckpoint(c *media.Chunk) {
	if s.root().backlog == nil || s.main.hasOpenSegment() {
		return
	}
	snap := s.snapshot()
	snap.Chunks, snap.Groups = c.Seq, nil // Chunks is the next chunk's number, and append has already counted c
	for i := range snap.Renditions {
		snap.Renditions[i].Segments, snap.Renditions[i].Pending = nil, nil
	}
	s.addToBacklog(BacklogEntry{Checkpoint: snap})
}

func (s *Stream) condition() *Condition {
	return &Condition{Epoch: s.epoch, Interrupted: s.runClosed, Ended: s.ended}
}

// Replay applies an entry of another stream's backlog. After an error, the rendition continues at its
// next checkpoint.
func (s *Stream) Replay(e *BacklogEntry) error {
	if e.Condition != nil {
		s.replayCondition(e.Condition)
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended && e.epoch().Compare(s.epoch) <= 0 {
		return nil // this node has ended the broadcast early
	}
	target := s
	if e.Rendition != media.Main {
		target = s.activeChild(e.Rendition)
	}
	switch {
	// This node does not have the alternate yet, and a checkpoint is enough to create it.
	case target == nil && e.Checkpoint != nil:
		child := s.newChild(e.Rendition, media.Position{})
		if err := child.seed(e.Checkpoint); err != nil {
			return err
		}
		return s.attach(child)
	case target == nil:
		return ErrAlternateInactive
	case e.Checkpoint != nil:
		return target.seed(e.Checkpoint)
	case e.Init != nil:
		return target.begin(e.Init)
	case e.Chunk != nil:
		return target.append(e.Chunk)
	// An entry without any content means that the alternate was dropped.
	case target != s:
		target.drop()
	}
	return nil
}

// replayCondition ends or interrupts the stream if the condition says so. It takes s.mu itself.
func (s *Stream) replayCondition(c *Condition) {
	s.mu.Lock()
	running := !s.runClosed
	s.mu.Unlock()
	if c.Ended {
		s.End(c.Epoch)
	} else if c.Interrupted && running {
		s.Interrupt(c.Epoch)
	}
}

func (e *BacklogEntry) epoch() media.Epoch {
	switch {
	case e.Checkpoint != nil:
		return e.Checkpoint.Epoch
	case e.Init != nil:
		return e.Init.Epoch
	case e.Chunk != nil:
		return e.Chunk.Epoch
	}
	return media.Epoch{}
}
