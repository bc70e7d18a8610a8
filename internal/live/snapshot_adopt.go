package live

import (
	"slices"
	"time"

	"shoal/internal/media"
)

// This file applies another node's Snapshot to a stream; see Stream.Seed. A segment is "listed" once
// it has been in one of this node's playlists. Players may have seen its numbers, so the snapshot is
// fitted to them.

// mergePlan describes how a snapshot is fitted to the segments already listed.
type mergePlan struct {
	listFrom uint64 // segments below this number must not be listed; 0 if none
	// shift is added to the snapshot's discontinuity sequence numbers, so that they never decrease.
	shift uint64
	// reusesNumbers reports that the snapshot's epoch reuses segment numbers that this node has
	// listed. The local segments are then replaced instead of merged.
	reusesNumbers bool
}

// planMerge computes the mergePlan for a snapshot. isNewerEpoch is true if the snapshot's
// epoch is higher than the stream's epoch.
func (s *Stream) planMerge(snap *Snapshot, isNewerEpoch bool) mergePlan {
	plan := mergePlan{listFrom: max(snap.Hold, s.main.listFrom)} // snap.Hold is the sending node's listFrom
	lastListed, firstUnused := s.lastListedSegment()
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
	// Without a shift, this node would list the new epoch with this discontinuity sequence number.
	discontinuitySeq := snap.Position.DiscontinuitySequence
	if firstNew != nil && !plan.reusesNumbers {
		discontinuitySeq = firstNew.DiscontinuitySequence
	}
	// The new epoch starts with a discontinuity, so its discontinuity sequence number must exceed
	// that of the last listed segment.
	hasNewInit := snap.Init != nil && snap.Init.Epoch.Compare(s.epoch) > 0
	startsEpoch := hasNewInit || firstNew != nil || plan.reusesNumbers
	if startsEpoch && discontinuitySeq <= lastListed.DiscontinuitySequence {
		plan.shift = lastListed.DiscontinuitySequence + 1 - discontinuitySeq
	}
	return plan
}

// lastListedSegment returns the segment with the highest number that any rendition has listed, or
// nil if there is none. Segment numbers below firstUnused have already been used.
func (s *Stream) lastListedSegment() (lastListed *media.Segment, firstUnused uint64) {
	firstUnused = s.firstListable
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
	return lastListed, firstUnused
}

// adoptSnapshot replaces the stream's state with a snapshot's.
func (s *Stream) adoptSnapshot(snap *Snapshot, plan mergePlan) {
	inits := s.knownInits()
	position := s.mergedPosition(snap, plan)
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
		r.adoptState(incoming, s.init, plan)
		segments := incoming.segments(inits, previousEpoch, plan.shift)
		if !plan.reusesNumbers {
			segments = r.dropConflicting(r.mergeSegments(segments))
		}
		if r.wouldSkipNumber(segments, nextSegment) {
			segments = nil // a playlist cannot skip a number, so it starts afresh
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

// mergedPosition returns the snapshot's position, fitted to what this node has already listed.
func (s *Stream) mergedPosition(snap *Snapshot, plan mergePlan) media.Position {
	position := snap.Position
	position.DiscontinuitySequence += plan.shift
	if snap.Ungrouped { // the sending node is too old to report these counts
		position.Omitted = s.position.Omitted
	}
	// This node's playlists must stay consistent: fillers count towards their sequence numbers, and
	// a playlist's part target cannot change.
	position.Omitted.Fillers = max(position.Omitted.Fillers, s.position.Omitted.Fillers)
	if s.position.PartTarget != 0 {
		position.PartTarget, position.AudioPartTarget = s.position.PartTarget, s.position.AudioPartTarget
	}
	return position
}

// adoptState takes over everything from a rendition's snapshot except its segments and pending
// chunks. init is the stream's current init.
func (r *rendition) adoptState(incoming *RenditionSnapshot, init *media.Init, plan mergePlan) {
	if r.partTarget == 0 {
		r.partTarget = incoming.PartTarget
	}
	r.init = nil
	if incoming.Fed { // the current init includes this rendition
		r.init = init
	}
	r.awaitingSegment = incoming.Fresh
	r.lastPartEnd = incoming.End
	r.discontinuitySeq = incoming.Discontinuity + plan.shift
	if len(incoming.Segments) > 0 && incoming.First > incoming.Segments[0].Number {
		// The sending node has already unlisted the older segments.
		r.firstListed = max(r.firstListed, incoming.First)
	}
	r.listFrom = max(r.listFrom, plan.listFrom)
	r.peakBitRate = max(r.peakBitRate, incoming.Peak)
	r.measuredBytes = max(r.measuredBytes, incoming.Bytes)
	r.measuredDuration = max(r.measuredDuration, incoming.Listening)
}

// wouldSkipNumber reports whether the rendition's next segment would not directly follow the given
// ones, in either its segment number or its discontinuity sequence number.
func (r *rendition) wouldSkipNumber(segments []*media.Segment, nextSegment uint64) bool {
	if len(segments) == 0 || r.init == nil {
		return false
	}
	last := segments[len(segments)-1]
	if !last.Complete {
		return false
	}
	skipsSegments := last.Number+1 < nextSegment
	skipsDiscontinuity := r.awaitingSegment && r.init.Discontinuity && last.DiscontinuitySequence+1 != r.discontinuitySeq
	return skipsSegments || skipsDiscontinuity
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
		if i != nil && isSameInit(o, i) {
			return o
		}
	}
	return i
}

// isSameInit reports whether two inits have the same epoch and index.
func isSameInit(a, b *media.Init) bool { return a.Epoch == b.Epoch && a.Index == b.Index }
