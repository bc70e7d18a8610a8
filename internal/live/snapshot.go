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
	Init     *media.Init // the current init; nil before the first
	Chunks   uint64      // the next chunk's number within the epoch
	Position media.Position
	// Hold is the lowest segment number that may be listed, or 0 if there is no such limit. See
	// Stream.Begin.
	Hold        uint64
	Interrupted bool // the current run has ended
	Ended       bool
	Renditions  []RenditionSnapshot // the main rendition first
	Groups      []Group
	// Ungrouped reports that the snapshot comes from a node that runs Shoal's first release, which
	// sends neither Groups nor Position.Omitted.
	Ungrouped bool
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
	// incomplete. An incomplete segment may have no parts yet, and does not count as a gap.
	Segments []*media.Segment
	Pending  []*media.Chunk // chunks of the open part
	// The bit rates are computed from these fields. Peak is the highest bit rate of a segment, in
	// bit/s, and Bytes is the total size of the media so far.
	Peak      int
	Bytes     int64
	Listening time.Duration // total duration of the media counted in Bytes
}

// Cursor is a position in a stream: an epoch, an init and the number of the next chunk within the
// epoch.
type Cursor struct {
	Epoch media.Epoch
	Init  uint32
	Chunk uint64
}

// Cursor returns the stream's position, or false if the current epoch has no init yet.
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
	n := &Snapshot{
		Live: s.id, Epoch: s.epoch, Init: s.init, Chunks: s.nextChunkSeq, Position: s.position, Hold: s.main.listFrom,
		Interrupted: s.runClosed, Ended: s.ended, Groups: s.groups,
	}
	for _, r := range s.renditions {
		rs := RenditionSnapshot{
			ID: r.id, PartTarget: r.partTarget, Fed: r.init != nil, Fresh: r.awaitingSegment, Discontinuity: r.discontinuitySeq, End: r.end,
			First: r.firstListed, Segments: slices.Clone(r.retained), Pending: slices.Clone(r.chunks),
			Peak: r.peakBitRate, Bytes: r.bytes, Listening: r.measuredDuration,
		}
		if r.hasOpenSegment() {
			rs.Segments = append(rs.Segments, r.segment)
		}
		n.Renditions = append(n.Renditions, rs)
	}
	return n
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
		r.push(Event{Chunk: c}, false, now)
	}
	switch {
	case s.ended:
		r.push(Event{Ended: true, Epoch: s.epoch}, false, now)
	case s.runClosed:
		r.push(Event{Interrupted: true, Epoch: s.epoch}, false, now)
	}
	return nil, r
}

// chunksSince returns the chunks from a cursor onward, if all are in memory and fit in a Reader's
// queue.
func (s *Stream) chunksSince(c *Cursor) ([]*media.Chunk, bool) {
	if c == nil || s.init == nil || s.init.Epoch != s.epoch || c.Epoch != s.epoch || c.Init != s.init.Index || c.Chunk > s.nextChunkSeq {
		return nil, false
	}
	var all []*media.Chunk
	size := 0
	collect := func(chunks []*media.Chunk) {
		for _, k := range chunks {
			if k.Epoch == c.Epoch && k.Seq >= c.Chunk {
				all = append(all, k)
				size += len(k.Data)
			}
		}
	}
	for _, g := range slices.Concat(s.main.retained, []*media.Segment{s.main.segment}) {
		if g == nil || g.Init != s.init {
			continue
		}
		for _, p := range g.Parts {
			collect(p.Chunks)
		}
	}
	collect(s.main.chunks)
	if uint64(len(all)) != s.nextChunkSeq-c.Chunk || size > maxReaderBytes/2 || len(all) > maxReaderEvents/2 {
		return nil, false
	}
	slices.SortFunc(all, func(a, b *media.Chunk) int { return int(int64(a.Seq) - int64(b.Seq)) })
	return all, true
}

// Seed brings the stream up to date with another stream's snapshot. It keeps the bytes that it
// already has, and does not change segments that it has listed. Parts without bytes are Absent.
// Seed returns ErrEpoch if the stream has seen a higher epoch, and does nothing if the snapshot is
// not ahead.
//
// Listed numbers never decrease. If the snapshot's epoch reuses segment numbers that were listed
// here, its segments are not listed until their numbers exceed the listed numbers. Begin behaves in
// the same way.
func (s *Stream) Seed(snap *Snapshot) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seed(snap)
}

func (s *Stream) seed(snap *Snapshot) error {
	d := snap.Epoch.Compare(s.epoch)
	switch {
	case snap.Live != s.id:
		return fmt.Errorf("a snapshot of %s for %s: %w", snap.Live, s.id, ErrOrder)
	case len(snap.Renditions) == 0 || snap.Renditions[0].ID != media.Main:
		return fmt.Errorf("a snapshot without a main rendition: %w", ErrOrder)
	case d < 0:
		return fmt.Errorf("snapshot of epoch %v: %w", snap.Epoch, ErrEpoch)
	case d == 0 && s.init != nil && !snap.isAheadOf(s):
		if snap.Chunks == s.nextChunkSeq && snap.Init != nil && snap.Init.Index == s.init.Index {
			s.applyEnd(snap)
		}
		return nil
	}
	if d > 0 && !snap.continues(s.main.segment) {
		s.endSegment()
	}
	s.endBreak(snap.mainInits()...)
	s.adoptSnapshot(snap, s.planMerge(snap, d > 0))
	s.broadcast(Event{Seed: s.snapshot()}, time.Now())
	return nil
}

// mainInits returns the main rendition's inits, oldest first.
func (n *Snapshot) mainInits() (all []*media.Init) {
	for _, g := range n.Renditions[0].Segments {
		all = append(all, g.Init)
	}
	if n.Init != nil {
		all = append(all, n.Init)
	}
	return slices.Compact(all)
}

// isAheadOf reports whether a snapshot of the same epoch is ahead of the stream.
func (n *Snapshot) isAheadOf(s *Stream) bool {
	return n.Init != nil && (n.Chunks > s.nextChunkSeq || n.Chunks == s.nextChunkSeq && n.Init.Index > s.init.Index)
}

// continues reports whether the snapshot has more parts of the local open segment. The local open
// part is then a prefix of one of the snapshot's parts.
func (n *Snapshot) continues(open *media.Segment) bool {
	return open != nil && slices.ContainsFunc(n.Renditions[0].Segments, func(g *media.Segment) bool {
		return g.Number == open.Number && g.Init.Epoch == open.Init.Epoch && g.Init.Index == open.Init.Index && len(g.Parts) > len(open.Parts)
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
	shift    uint64 // added to the snapshot's discontinuity sequence numbers, so that they never decrease
}

// planMerge computes the mergePlan for a snapshot. The boolean argument is true if the snapshot's
// epoch is higher than the stream's epoch.
func (s *Stream) planMerge(snap *Snapshot, isNewerEpoch bool) mergePlan {
	m := mergePlan{listFrom: max(snap.Hold, s.main.listFrom)}
	var last *media.Segment
	next := s.firstListable // lower numbers have already been used
	for _, r := range s.renditions {
		if r.window != nil && r.window.Last().Number >= next {
			last = r.window.Last()
			next = last.Number + 1
		}
	}
	if !isNewerEpoch || next == 0 {
		return m
	}
	// Check whether the new epoch reuses segment numbers that this node has already listed.
	restarted := snap.Position.Segment < next
	var first *media.Segment // the first segment of a newer epoch
	for _, g := range snap.Renditions[0].Segments {
		if g.Init.Epoch.Compare(s.epoch) <= 0 {
			continue
		}
		restarted = restarted || g.Number < next
		if first == nil {
			first = g
		}
	}
	if restarted {
		m.listFrom = max(m.listFrom, s.position.Segment, next)
	}
	if last == nil {
		return m
	}
	sequence := snap.Position.DiscontinuitySequence
	if first != nil && !restarted {
		sequence = first.DiscontinuitySequence
	}
	// The new epoch starts with a discontinuity, so its discontinuity sequence number must exceed
	// that of the last listed segment.
	if begun := snap.Init != nil && snap.Init.Epoch.Compare(s.epoch) > 0; (begun || first != nil || restarted) && sequence <= last.DiscontinuitySequence {
		m.shift = last.DiscontinuitySequence + 1 - sequence
	}
	return m
}

// adoptSnapshot replaces the stream's state with a snapshot's.
func (s *Stream) adoptSnapshot(snap *Snapshot, plan mergePlan) {
	inits := s.knownInits()
	restarted := plan.listFrom > snap.Hold && plan.listFrom > s.main.listFrom
	at := snap.Position
	at.DiscontinuitySequence += plan.shift
	if snap.Ungrouped {
		at.Omitted = s.position.Omitted
	}
	at.Omitted.Fillers = max(at.Omitted.Fillers, s.position.Omitted.Fillers)
	if s.position.PartTarget != 0 {
		at.PartTarget, at.AudioPartTarget = s.position.PartTarget, s.position.AudioPartTarget
	}
	next := at.Segment // the number that follows a rendition's last complete segment
	before := s.epoch
	s.epoch, s.nextChunkSeq, s.position = snap.Epoch, snap.Chunks, at
	s.init, s.ended, s.runClosed = inits.intern(snap.Init), snap.Ended, snap.Interrupted
	for i := range snap.Renditions {
		s.ensureRendition(snap.Renditions[i].ID, snap.Renditions[i].PartTarget)
	}
	for _, r := range s.renditions {
		i := slices.IndexFunc(snap.Renditions, func(o RenditionSnapshot) bool { return o.ID == r.id })
		if i < 0 {
			r.endSegment()
			r.init = nil
			continue
		}
		o := &snap.Renditions[i]
		if r.partTarget == 0 {
			r.partTarget = o.PartTarget
		}
		r.init, r.awaitingSegment, r.end = nil, o.Fresh, o.End
		if o.Fed {
			r.init = s.init
		}
		r.discontinuitySeq = o.Discontinuity + plan.shift
		if len(o.Segments) > 0 && o.First > o.Segments[0].Number {
			r.firstListed = max(r.firstListed, o.First) // the sending node has already unlisted the older segments
		}
		r.listFrom = max(r.listFrom, plan.listFrom)
		r.peakBitRate, r.bytes, r.measuredDuration = max(r.peakBitRate, o.Peak), max(r.bytes, o.Bytes), max(r.measuredDuration, o.Listening)
		all := o.segments(inits, before, plan.shift)
		if !restarted {
			all = r.dropConflicting(r.mergeSegments(all))
		}
		if snap := len(all); snap > 0 && r.init != nil && all[snap-1].Complete &&
			(all[snap-1].Number+1 < next || r.awaitingSegment && r.init.Discontinuity && all[snap-1].DiscontinuitySequence+1 != r.discontinuitySeq) {
			all = nil // as in Begin: a playlist must not skip numbers
		}
		r.replace(consistentSuffix(all), o.Pending)
		if r == s.main && r.hasOpenSegment() {
			next = r.segment.Number // the other renditions may not have started it yet
		}
	}
	s.adoptGroups(snap)
	s.updatedAt = time.Now()
	s.publish()
	s.finishChildren()
}

// segments copies the snapshot's segments, reusing the stream's inits. For segments that are newer
// than the given epoch, it adds the shift to the discontinuity sequence number.
func (o *RenditionSnapshot) segments(inits initSet, epoch media.Epoch, shift uint64) []*media.Segment {
	all := make([]*media.Segment, 0, len(o.Segments))
	for _, g := range o.Segments {
		c := *g
		c.Init = inits.intern(g.Init)
		if g.Init.Epoch.Compare(epoch) > 0 {
			c.DiscontinuitySequence += shift
		}
		all = append(all, &c)
	}
	return all
}

// mergeSegments merges the local segments with the snapshot's. Earlier local segments are kept if
// the numbers are contiguous. Listed segments stay unchanged, except that an open segment gains the
// snapshot's further parts.
func (r *rendition) mergeSegments(all []*media.Segment) []*media.Segment {
	local := slices.Clone(r.retained)
	if r.hasOpenSegment() && len(r.segment.Parts) > 0 {
		s := *r.segment
		local = append(local, &s)
	}
	if len(local) == 0 {
		return all
	}
	first, next := local[0].Number, local[len(local)-1].Number+1
	if len(all) == 0 {
		local[len(local)-1] = completedCopy(local[len(local)-1])
		return local
	}
	if all[0].Number > next {
		return all // there is a gap, and a playlist must not skip numbers
	}
	out := make([]*media.Segment, 0, len(all)+len(local))
	if all[0].Number > first {
		out = append(out, local[:all[0].Number-first]...)
		out[len(out)-1] = completedCopy(out[len(out)-1])
	}
	var listed *media.Segment // the last segment that is both local and in the snapshot
	for _, g := range all {
		if g.Number < first || g.Number >= next {
			if listed != nil && g.Init.Epoch == listed.Init.Epoch && g.Init.Index == listed.Init.Index {
				// The sending node may number its discontinuities from a different base.
				g.DiscontinuitySequence = listed.DiscontinuitySequence
			}
			out = append(out, g)
			continue
		}
		h := local[g.Number-first]
		if h.Init.Epoch == g.Init.Epoch {
			g.Discontinuity, g.DiscontinuitySequence = h.Discontinuity, h.DiscontinuitySequence
			listed = g
		}
		switch {
		case h.Init.Epoch == g.Init.Epoch && !h.Complete && len(h.Parts) < len(g.Parts):
			g.Parts = slices.Concat(h.Parts, g.Parts[len(h.Parts):])
			out = append(out, g)
		case !h.Complete && h.Init.Epoch == g.Init.Epoch && !g.Complete:
			out = append(out, h)
		default:
			out = append(out, completedCopy(h))
		}
	}
	if end := all[len(all)-1].Number + 1; end < next {
		out = append(out, local[max(end, first)-first:]...)
		out[len(out)-1] = completedCopy(out[len(out)-1])
	}
	return out
}

// dropConflicting drops all segments up to the last segment whose number this node has listed for a
// different epoch.
func (r *rendition) dropConflicting(all []*media.Segment) []*media.Segment {
	if r.window == nil {
		return all
	}
	first, last := r.window.First().Number, r.window.Last().Number
	for i := len(all) - 1; i >= 0; i-- {
		n := all[i].Number
		if n >= first && n <= last && r.window.Segments[n-first].Init.Epoch != all[i].Init.Epoch {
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
	for _, g := range all {
		if !g.Complete {
			r.segment, r.chunks = g, slices.Clone(pending)
			break
		}
		r.retained = append(r.retained, g)
		r.retainedBytes += g.Size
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
		for _, g := range r.retained {
			add(g.Init)
		}
		if r.hasOpenSegment() {
			add(r.segment.Init)
		}
	}
	return all
}

// intern returns the init in the set that has the same epoch and index as i. If there is no such
// init, it returns i.
func (all initSet) intern(i *media.Init) *media.Init {
	for _, o := range all {
		if i != nil && o.Epoch == i.Epoch && o.Index == i.Index {
			return o
		}
	}
	return i
}
