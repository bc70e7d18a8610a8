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
	// A cursor is usable only within the current epoch and init, and must not be ahead of the
	// stream.
	if cursor == nil || s.init == nil || s.init.Epoch != s.epoch ||
		cursor.Epoch != s.epoch || cursor.Init != s.init.Index || cursor.Chunk > s.nextChunkSeq {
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

// isResumable reports whether the chunks that a reader has missed may still be sent as live media.
func (s *Stream) isResumable(missed []*media.Chunk, size int) bool {
	if len(missed) == 0 {
		return true
	}
	length := missed[len(missed)-1].Start() - missed[0].Start()
	if s.init.Reason == media.ReasonFallback {
		// A fallback checks a video only while it plays it, so older chunks may have been withdrawn.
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
	// A new epoch closes the open segment, unless the snapshot brings more parts of that segment.
	if epochOrder > 0 && !snap.continues(s.main.segment) {
		s.endSegment()
	}
	s.endBreak(snap.mainInits()...)
	s.adoptSnapshot(snap, s.planMerge(snap, epochOrder > 0))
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
	return snap.Init != nil && (snap.Chunks > s.nextChunkSeq || snap.Chunks == s.nextChunkSeq && snap.Init.Index > s.init.Index)
}

// continues reports whether the snapshot has more parts of the local open segment. The local open
// part is then a prefix of one of the snapshot's parts.
func (snap *Snapshot) continues(open *media.Segment) bool {
	return open != nil && slices.ContainsFunc(snap.Renditions[0].Segments, func(segment *media.Segment) bool {
		sameInit := segment.Init.Epoch == open.Init.Epoch && segment.Init.Index == open.Init.Index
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

// mergePlan describes how a snapshot is fitted to the segments already listed.
type mergePlan struct {
	listFrom uint64 // segments below this number must not be listed; 0 if none
	// shift is added to the snapshot's discontinuity sequence numbers, so that they never decrease.
	shift uint64
	// reusesNumbers reports that the snapshot's epoch reuses segment numbers that this node has
	// listed. The local segments are then replaced instead of merged.
	reusesNumbers bool
}

// planMerge computes the mergePlan for a snapshot. The boolean argument is true if the snapshot's
// epoch is higher than the stream's epoch.
func (s *Stream) planMerge(snap *Snapshot, isNewerEpoch bool) mergePlan {
	plan := mergePlan{listFrom: max(snap.Hold, s.main.listFrom)}
	var lastListed *media.Segment
	firstUnused := s.firstListable // lower numbers have already been used
	for _, r := range s.renditions {
		if r.window != nil && r.window.Last().Number >= firstUnused {
			lastListed = r.window.Last()
			firstUnused = lastListed.Number + 1
		}
	}
	// seed may have just closed a segment before its first part was published. No window has that
	// segment yet, but a merge would list it, so it counts as listed.
	if n := len(s.main.retained); n > 0 && s.main.retained[n-1].Number >= firstUnused {
		lastListed = s.main.retained[n-1]
		firstUnused = lastListed.Number + 1
	}
	// Numbers can conflict only if the epoch changes and this node has already used some.
	if !isNewerEpoch || firstUnused == 0 {
		return plan
	}
	// Check whether the new epoch reuses segment numbers that this node has already listed.
	plan.reusesNumbers = snap.Position.Segment < firstUnused
	var firstNew *media.Segment // the first segment of a newer epoch
	for _, segment := range snap.Renditions[0].Segments {
		if segment.Init.Epoch.Compare(s.epoch) <= 0 {
			continue
		}
		plan.reusesNumbers = plan.reusesNumbers || segment.Number < firstUnused
		if firstNew == nil {
			firstNew = segment
		}
	}
	if plan.reusesNumbers {
		plan.listFrom = max(plan.listFrom, s.position.Segment, firstUnused)
	}
	if lastListed == nil {
		return plan
	}
	// sequence is the discontinuity sequence number with which this node would list the new epoch.
	sequence := snap.Position.DiscontinuitySequence
	if firstNew != nil && !plan.reusesNumbers {
		sequence = firstNew.DiscontinuitySequence
	}
	// The new epoch starts with a discontinuity, so its discontinuity sequence number must exceed
	// that of the last listed segment.
	hasNewInit := snap.Init != nil && snap.Init.Epoch.Compare(s.epoch) > 0
	startsEpoch := hasNewInit || firstNew != nil || plan.reusesNumbers
	if startsEpoch && sequence <= lastListed.DiscontinuitySequence {
		plan.shift = lastListed.DiscontinuitySequence + 1 - sequence
	}
	return plan
}

// adoptSnapshot replaces the stream's state with a snapshot's.
func (s *Stream) adoptSnapshot(snap *Snapshot, plan mergePlan) {
	inits := s.knownInits()
	position := snap.Position
	position.DiscontinuitySequence += plan.shift
	if snap.Ungrouped {
		position.Omitted = s.position.Omitted
	}
	// This node's playlists must stay consistent: fillers count towards their sequence numbers, and
	// a playlist's part target cannot change.
	position.Omitted.Fillers = max(position.Omitted.Fillers, s.position.Omitted.Fillers)
	if s.position.PartTarget != 0 {
		position.PartTarget, position.AudioPartTarget = s.position.PartTarget, s.position.AudioPartTarget
	}
	nextSegment := position.Segment // the number that follows a rendition's last complete segment
	previousEpoch := s.epoch
	s.epoch, s.nextChunkSeq, s.position = snap.Epoch, snap.Chunks, position
	s.init, s.ended, s.runClosed = inits.intern(snap.Init), snap.Ended, snap.Interrupted
	for i := range snap.Renditions {
		s.ensureRendition(snap.Renditions[i].ID, snap.Renditions[i].PartTarget)
	}
	for _, r := range s.renditions {
		i := slices.IndexFunc(snap.Renditions, func(incoming RenditionSnapshot) bool { return incoming.ID == r.id })
		// The snapshot lacks this rendition, so the rendition gets no more chunks.
		if i < 0 {
			r.endSegment()
			r.init = nil
			continue
		}
		incoming := &snap.Renditions[i]
		if r.partTarget == 0 {
			r.partTarget = incoming.PartTarget
		}
		r.init, r.awaitingSegment, r.lastPartEnd = nil, incoming.Fresh, incoming.End
		if incoming.Fed {
			r.init = s.init
		}
		r.discontinuitySeq = incoming.Discontinuity + plan.shift
		if len(incoming.Segments) > 0 && incoming.First > incoming.Segments[0].Number {
			// The sending node has already unlisted the older segments.
			r.firstListed = max(r.firstListed, incoming.First)
		}
		r.listFrom = max(r.listFrom, plan.listFrom)
		r.peakBitRate = max(r.peakBitRate, incoming.Peak)
		r.measuredBytes = max(r.measuredBytes, incoming.Bytes)
		r.measuredDuration = max(r.measuredDuration, incoming.Listening)
		segments := incoming.segments(inits, previousEpoch, plan.shift)
		if !plan.reusesNumbers {
			segments = r.dropConflicting(r.mergeSegments(segments))
		}
		// Check that the next segment will follow the last merged one directly, in both its segment
		// number and its discontinuity sequence number.
		if n := len(segments); n > 0 && r.init != nil && segments[n-1].Complete {
			last := segments[n-1]
			skipsSegments := last.Number+1 < nextSegment
			skipsDiscontinuity := r.awaitingSegment && r.init.Discontinuity && last.DiscontinuitySequence+1 != r.discontinuitySeq
			if skipsSegments || skipsDiscontinuity {
				segments = nil // a playlist cannot skip either number, so it starts afresh
			}
		}
		r.replace(consistentSuffix(segments), incoming.Pending)
		if r == s.main && r.hasOpenSegment() {
			nextSegment = r.segment.Number // the other renditions may not have started it yet
		}
	}
	s.adoptGroups(snap)
	s.updatedAt, s.videoDropped = time.Now(), false
	s.publish()
	s.finishAlternates()
}

// segments copies the snapshot's segments, reusing the stream's inits. For segments that are newer
// than the given epoch, it adds the shift to the discontinuity sequence number.
func (rs *RenditionSnapshot) segments(inits initSet, epoch media.Epoch, shift uint64) []*media.Segment {
	all := make([]*media.Segment, 0, len(rs.Segments))
	for _, segment := range rs.Segments {
		c := *segment
		c.Init = inits.intern(segment.Init)
		if segment.Init.Epoch.Compare(epoch) > 0 {
			c.DiscontinuitySequence += shift
		}
		all = append(all, &c)
	}
	return all
}

// mergeSegments merges the local segments with the snapshot's. Earlier local segments are kept if
// the numbers are contiguous. Listed segments stay unchanged, except that an open segment gains the
// snapshot's further parts.
func (r *rendition) mergeSegments(incoming []*media.Segment) []*media.Segment {
	local := slices.Clone(r.retained)
	if r.hasOpenSegment() && len(r.segment.Parts) > 0 {
		s := *r.segment
		local = append(local, &s)
	}
	if len(local) == 0 {
		return incoming
	}
	first, next := local[0].Number, local[len(local)-1].Number+1
	// The snapshot has no segments, or ends with a gap before the local ones, so only those remain.
	if len(incoming) == 0 || incoming[len(incoming)-1].Number+1 < first {
		local[len(local)-1] = completedCopy(local[len(local)-1])
		return local
	}
	if incoming[0].Number > next {
		return incoming // there is a gap, and a playlist must not skip numbers
	}
	merged := make([]*media.Segment, 0, len(incoming)+len(local))
	// Keep the local segments that precede the snapshot's first one.
	if incoming[0].Number > first {
		merged = append(merged, local[:incoming[0].Number-first]...)
		merged[len(merged)-1] = completedCopy(merged[len(merged)-1])
	}
	var lastShared *media.Segment // the last segment that is both local and in the snapshot
	for _, incomingSegment := range incoming {
		if incomingSegment.Number < first || incomingSegment.Number >= next {
			if lastShared != nil &&
				incomingSegment.Init.Epoch == lastShared.Init.Epoch && incomingSegment.Init.Index == lastShared.Init.Index {
				// The sending node may number its discontinuities from a different base.
				incomingSegment.DiscontinuitySequence = lastShared.DiscontinuitySequence
			}
			merged = append(merged, incomingSegment)
			continue
		}
		// Both sides have this segment number. The discontinuity values that were listed here must
		// stay.
		localSegment := local[incomingSegment.Number-first]
		if localSegment.Init.Epoch == incomingSegment.Init.Epoch {
			incomingSegment.Discontinuity = localSegment.Discontinuity
			incomingSegment.DiscontinuitySequence = localSegment.DiscontinuitySequence
			lastShared = incomingSegment
		}
		isOpen := localSegment.Init.Epoch == incomingSegment.Init.Epoch && !localSegment.Complete
		switch {
		case isOpen && len(localSegment.Parts) < len(incomingSegment.Parts): // extend it
			incomingSegment.Parts = slices.Concat(localSegment.Parts, incomingSegment.Parts[len(localSegment.Parts):])
			merged = append(merged, incomingSegment)
		case isOpen && !incomingSegment.Complete: // both are open, and the local one is no shorter
			merged = append(merged, localSegment)
		default: // keep the local segment, and close it
			merged = append(merged, completedCopy(localSegment))
		}
	}
	// Keep the local segments that follow the snapshot's last one.
	if end := incoming[len(incoming)-1].Number + 1; end < next {
		merged = append(merged, local[max(end, first)-first:]...)
		merged[len(merged)-1] = completedCopy(merged[len(merged)-1])
	}
	return merged
}

// dropConflicting drops all segments up to the last segment whose number this node has listed with
// a different epoch or discontinuity sequence number.
func (r *rendition) dropConflicting(all []*media.Segment) []*media.Segment {
	if r.window == nil {
		return all
	}
	first, last := r.window.First().Number, r.window.Last().Number
	for i := len(all) - 1; i >= 0; i-- {
		n := all[i].Number
		if n < first || n > last {
			continue
		}
		listed := r.window.Segments[n-first]
		if listed.Init.Epoch != all[i].Init.Epoch || listed.DiscontinuitySequence != all[i].DiscontinuitySequence {
			return all[i+1:]
		}
	}
	return all
}

// consistentSuffix drops the segments before the last inconsistency: a jump in the discontinuity
// sequence, which a playlist cannot express, or a change of epoch without a discontinuity. Either
// inconsistency means that two nodes listed different media under the earlier numbers.
func consistentSuffix(all []*media.Segment) []*media.Segment {
	for i := len(all) - 1; i > 0; i-- {
		count := all[i-1].DiscontinuitySequence
		if all[i].Discontinuity {
			count++
		}
		if all[i].DiscontinuitySequence != count || all[i].Init.Epoch != all[i-1].Init.Epoch && !all[i].Discontinuity {
			return all[i:]
		}
	}
	return all
}

// completedCopy returns a copy of s that is marked as complete.
func completedCopy(s *media.Segment) *media.Segment {
	c := *s
	c.Finish()
	return &c
}

// replace replaces the rendition's segments and open part.
func (r *rendition) replace(all []*media.Segment, pending []*media.Chunk) {
	r.retained, r.retainedBytes, r.segment, r.chunks, r.dirty = nil, 0, nil, nil, true
	if len(all) > 0 {
		// Earlier segments must not be listed later, because another snapshot may have other media
		// under their numbers. publish also advances firstListed, but not until it has a part to list.
		r.firstListed = max(r.firstListed, all[0].Number)
	}
	for _, segment := range all {
		if !segment.Complete {
			r.segment, r.chunks = segment, slices.Clone(pending)
			break
		}
		r.retained = append(r.retained, segment)
		r.retainedBytes += segment.Size
	}
}

// initSet is the set of a stream's inits. It is used to deduplicate them, because inits are
// compared by pointer.
type initSet []*media.Init

func (s *Stream) knownInits() initSet {
	var all initSet
	add := func(i *media.Init) {
		if i != nil && !slices.Contains(all, i) {
			all = append(all, i)
		}
	}
	add(s.init)
	for _, r := range s.renditions {
		for _, segment := range r.retained {
			add(segment.Init)
		}
		if r.hasOpenSegment() {
			add(r.segment.Init)
		}
	}
	return all
}

// intern returns the init in the set that has the same epoch and index as i. If there is no such
// init, it returns i.
func (set initSet) intern(i *media.Init) *media.Init {
	for _, o := range set {
		if i != nil && o.Epoch == i.Epoch && o.Index == i.Index {
			return o
		}
	}
	return i
}
