package live

import (
	"fmt"
	"slices"
	"time"

	"shoal/internal/media"
)

// Snapshot is a stream's complete state at one moment. A stream that is seeded with it and fed the
// subsequent events has the same windows, although the parts' bytes may be absent. It shares memory
// with the stream and must not be modified.
type Snapshot struct {
	Live     media.LiveID
	Epoch    media.Epoch
	Init     *media.Init    // the current init; nil before the first
	Chunks   uint64         // the next chunk's number within the epoch
	Position media.Position // the sequence numbers with which the stream continues
	// Hold is the lowest segment number that may be listed, or 0 if there is no such limit. See
	// Stream.Begin.
	Hold        uint64
	Interrupted bool // the current run has ended
	Ended       bool
	Renditions  []RenditionSnapshot // the main rendition first
	Groups      []Group             // the segments from each keyframe to the next
	// Ungrouped reports that the snapshot comes from a node that runs Shoal's first release, which
	// sends neither Groups nor Position.Omitted.
	Ungrouped bool
	// UnrecordedAge is the time since the latest unrecorded chunk, if there has been one.
	UnrecordedAge time.Duration
}

// RenditionSnapshot is the state of one rendition in a Snapshot.
type RenditionSnapshot struct {
	ID            media.RenditionID
	PartTarget    time.Duration
	Fed           bool          // the current init includes the rendition
	Fresh         bool          // no segment has started since the current init
	Discontinuity uint64        // discontinuity sequence number of the current init
	End           time.Duration // end time of the last closed part since the current init
	First         uint64        // number of the first listed segment
	// Segments holds all segments in memory, with consecutive numbers. Only the last segment can be
	// incomplete. An incomplete segment may have no parts yet, and its number is then not listed.
	Segments []*media.Segment
	Pending  []*media.Chunk // chunks of the open part
	// The bit rates are computed from these fields. Peak is the highest bit rate of a segment, in
	// bit/s, and Bytes is the total size of the media so far.
	Peak      int
	Bytes     int64
	Listening time.Duration // total duration of the media counted in Bytes
}

// Cursor is the point from which Subscribe resumes a stream's events: an epoch, the index of an
// init and the number of the next chunk within the epoch.
type Cursor struct {
	Epoch media.Epoch
	Init  uint32
	Chunk uint64
}

// Cursor returns the point that the stream's events have reached, or false if the current epoch has
// no init yet.
func (s *Stream) Cursor() (Cursor, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.init == nil {
		return Cursor{}, false
	}
	return Cursor{s.epoch, s.init.Index, s.nextChunkSeq}, s.init.Epoch == s.epoch
}

// Snapshot returns the stream's current state.
func (s *Stream) Snapshot() *Snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.snapshot()
}

func (s *Stream) snapshot() *Snapshot {
	snap := &Snapshot{
		Live: s.id, Epoch: s.epoch, Init: s.init, Chunks: s.nextChunkSeq, Position: s.position, Hold: s.main.listFrom,
		Interrupted: s.runClosed, Ended: s.ended, Groups: s.groups,
	}
	if at := s.root().unrecorded.lastAt; !at.IsZero() {
		snap.UnrecordedAge = time.Since(at)
	}
	for _, r := range s.renditions {
		rs := RenditionSnapshot{
			ID:            r.id,
			PartTarget:    r.partTarget,
			Fed:           r.init != nil,
			Fresh:         r.awaitingSegment,
			Discontinuity: r.discontinuitySeq,
			End:           r.lastPartEnd,
			First:         r.firstListed,
			Segments:      slices.Clone(r.retained),
			Pending:       slices.Clone(r.chunks),
			Peak:          r.peakBitRate,
			Bytes:         r.measuredBytes,
			Listening:     r.measuredDuration,
		}
		if r.hasOpenSegment() {
			rs.Segments = append(rs.Segments, r.segment)
		}
		snap.Renditions = append(snap.Renditions, rs)
	}
	return snap
}

// Subscribe returns a Reader of the stream's events, which the caller must close. If the stream can
// resume at the given cursor, the Reader starts there and the snapshot is nil. Otherwise the events
// follow the returned snapshot.
func (s *Stream) Subscribe(from *Cursor) (*Snapshot, *Reader) {
	r := &Reader{stream: s, wake: make(chan struct{}, 1)}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readers = append(s.readers, r)
	chunks, ok := s.chunksSince(from)
	if !ok {
		return s.snapshot(), r
	}
	now := time.Now()
	for _, c := range chunks {
		// Backdate each event by its distance from the newest chunk, up to maxResumeLag.
		behindNewest := chunks[len(chunks)-1].Start() - c.Start()
		age := max(0, min(behindNewest, maxResumeLag))
		r.push(Event{Chunk: c}, now.Add(-age))
	}
	switch {
	case s.ended:
		r.push(Event{Ended: true, Epoch: s.epoch}, now)
	case s.runClosed:
		r.push(Event{Interrupted: true, Epoch: s.epoch}, now)
	}
	return nil, r
}

// chunksSince returns the chunks from a cursor onward, if all are in memory and the cursor is
// recent enough.
func (s *Stream) chunksSince(cursor *Cursor) ([]*media.Chunk, bool) {
	if !s.hasReached(cursor) {
		return nil, false
	}
	var all []*media.Chunk
	size := 0
	collect := func(chunks []*media.Chunk) {
		for _, chunk := range chunks {
			if chunk.Epoch == cursor.Epoch && chunk.Seq >= cursor.Chunk {
				all = append(all, chunk)
				size += len(chunk.Data)
			}
		}
	}
	for _, segment := range slices.Concat(s.main.retained, []*media.Segment{s.main.segment}) {
		if segment == nil || segment.Init != s.init {
			continue
		}
		for _, p := range segment.Parts {
			collect(p.Chunks)
		}
	}
	collect(s.main.chunks)
	// A lower count means that some chunks are no longer in memory. The chunks may fill at most half
	// of the reader's queue, which leaves room for the events that follow.
	if uint64(len(all)) != s.nextChunkSeq-cursor.Chunk || len(all) > maxReaderEvents/2 {
		return nil, false
	}
	slices.SortFunc(all, func(a, b *media.Chunk) int { return int(int64(a.Seq) - int64(b.Seq)) })
	return all, s.isResumable(all, size)
}

// hasReached reports whether a cursor is within the current epoch and init, and not ahead of the
// stream.
func (s *Stream) hasReached(cursor *Cursor) bool {
	epochHasInit := s.init != nil && s.init.Epoch == s.epoch
	if cursor == nil || !epochHasInit {
		return false
	}
	return cursor.Epoch == s.epoch && cursor.Init == s.init.Index && cursor.Chunk <= s.nextChunkSeq
}

// isResumable reports whether the chunks that a reader has missed may still be sent as live media. size
// is their total in bytes.
func (s *Stream) isResumable(missed []*media.Chunk, size int) bool {
	if len(missed) == 0 {
		return true
	}
	length := missed[len(missed)-1].Start() - missed[0].Start()
	if s.init.Reason == media.ReasonFallback {
		// The chunks are from a fallback, a stored video that plays in place of an encoder. Whether that
		// video may be shown is checked only while it plays, so older chunks may have been withdrawn.
		age := length + time.Since(s.updatedAt)
		return age <= maxResumeLag
	}
	return size <= maxResumeBytes || length <= maxResumeLag
}

// Seed brings the stream up to date with another stream's snapshot. It keeps the bytes that it
// already has, and does not change segments that it has listed. Parts without bytes are Absent.
// Seed returns ErrStaleEpoch if the stream has seen a higher epoch, and does nothing if the
// snapshot is not ahead.
//
// Segment numbers in a playlist never go backwards. If the snapshot's epoch reuses numbers that
// this node has already listed, the segments with those numbers are withheld. Begin behaves in the
// same way.
func (s *Stream) Seed(snap *Snapshot) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seed(snap)
}

func (s *Stream) seed(snap *Snapshot) error {
	epochOrder := snap.Epoch.Compare(s.epoch)
	switch {
	case snap.Live != s.id:
		return fmt.Errorf("a snapshot of %s for %s: %w", snap.Live, s.id, ErrOutOfOrder)
	case len(snap.Renditions) == 0 || snap.Renditions[0].ID != media.Main:
		return fmt.Errorf("a snapshot without a main rendition: %w", ErrOutOfOrder)
	case epochOrder < 0:
		return fmt.Errorf("snapshot of epoch %v: %w", snap.Epoch, ErrStaleEpoch)
	case epochOrder == 0 && s.init != nil && !snap.isAheadOf(s):
		// The snapshot has no new media. If it is at exactly the same point, it may still report an
		// interruption or the end.
		if snap.Chunks == s.nextChunkSeq && snap.Init != nil && snap.Init.Index == s.init.Index {
			s.applyEnd(snap)
		}
		return nil
	}
	isNewerEpoch := epochOrder > 0
	// A new epoch closes the open segment, unless the snapshot brings more parts of that segment.
	if isNewerEpoch && !snap.continues(s.main.segment) {
		s.endSegment()
	}
	s.endBreak(snap.mainInits()...)
	s.adoptSnapshot(snap, s.planMerge(snap, isNewerEpoch))
	if len(snap.Unrecorded()) > 0 {
		s.root().noteUnrecorded(time.Now().Add(-snap.UnrecordedAge))
	}
	s.broadcast(Event{Seed: s.snapshot()}, time.Now())
	return nil
}

// mainInits returns the main rendition's inits, oldest first.
func (snap *Snapshot) mainInits() (all []*media.Init) {
	for _, segment := range snap.Renditions[0].Segments {
		all = append(all, segment.Init)
	}
	if snap.Init != nil {
		all = append(all, snap.Init)
	}
	return slices.Compact(all)
}

// isAheadOf reports whether a snapshot of the same epoch is ahead of the stream.
func (snap *Snapshot) isAheadOf(s *Stream) bool {
	if snap.Init == nil {
		return false
	}
	if snap.Chunks != s.nextChunkSeq {
		return snap.Chunks > s.nextChunkSeq
	}
	return snap.Init.Index > s.init.Index
}

// continues reports whether the snapshot has more parts of the local open segment. The local open
// part is then a prefix of one of the snapshot's parts.
func (snap *Snapshot) continues(open *media.Segment) bool {
	return open != nil && slices.ContainsFunc(snap.Renditions[0].Segments, func(segment *media.Segment) bool {
		sameInit := isSameInit(segment.Init, open.Init)
		return segment.Number == open.Number && sameInit && len(segment.Parts) > len(open.Parts)
	})
}

// applyEnd applies the end or interruption from a snapshot that has no new chunks.
func (s *Stream) applyEnd(snap *Snapshot) {
	now := time.Now()
	switch {
	case snap.Ended && !s.ended:
		s.end()
		s.broadcast(Event{Ended: true, Epoch: s.epoch}, now)
	case snap.Interrupted && !s.runClosed:
		s.closeRun()
		s.runClosed = true
		s.broadcast(Event{Interrupted: true, Epoch: s.epoch}, now)
	}
}
