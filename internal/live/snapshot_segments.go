package live

import (
	"slices"

	"shoal/internal/media"
)

// This file merges a rendition's segments with those of another node's Snapshot; see Stream.Seed. A
// segment is "open" while it is still growing, and "listed" once it has been in one of this node's
// playlists.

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
	localFirst, localEnd := local[0].Number, local[len(local)-1].Number+1 // localEnd is exclusive
	// The snapshot has no segments, or ends with a gap before the local ones, so only those remain.
	if len(incoming) == 0 || incoming[len(incoming)-1].Number+1 < localFirst {
		local[len(local)-1] = completedCopy(local[len(local)-1])
		return local
	}
	if incoming[0].Number > localEnd {
		return incoming // there is a gap, and a playlist must not skip numbers
	}
	merged := make([]*media.Segment, 0, len(incoming)+len(local))
	// Keep the local segments that precede the snapshot's first one.
	if incoming[0].Number > localFirst {
		merged = append(merged, local[:incoming[0].Number-localFirst]...)
		merged[len(merged)-1] = completedCopy(merged[len(merged)-1])
	}
	var lastShared *media.Segment // the last segment that is both local and in the snapshot
	for _, incomingSegment := range incoming {
		if incomingSegment.Number < localFirst || incomingSegment.Number >= localEnd {
			if lastShared != nil && isSameInit(incomingSegment.Init, lastShared.Init) {
				// The sending node may number its discontinuities from a different base.
				incomingSegment.DiscontinuitySequence = lastShared.DiscontinuitySequence
			}
			merged = append(merged, incomingSegment)
			continue
		}
		// Both sides have this segment number. The discontinuity values that were listed here must
		// stay.
		localSegment := local[incomingSegment.Number-localFirst]
		if localSegment.Init.Epoch == incomingSegment.Init.Epoch {
			incomingSegment.Discontinuity = localSegment.Discontinuity
			incomingSegment.DiscontinuitySequence = localSegment.DiscontinuitySequence
			lastShared = incomingSegment
		}
		merged = append(merged, mergeSharedSegment(localSegment, incomingSegment))
	}
	// Keep the local segments that follow the snapshot's last one.
	if incomingEnd := incoming[len(incoming)-1].Number + 1; incomingEnd < localEnd {
		merged = append(merged, local[max(incomingEnd, localFirst)-localFirst:]...)
		merged[len(merged)-1] = completedCopy(merged[len(merged)-1])
	}
	return merged
}

// mergeSharedSegment returns the segment to keep for a number that both sides have. It may modify
// incoming.
func mergeSharedSegment(local, incoming *media.Segment) *media.Segment {
	isOpen := local.Init.Epoch == incoming.Init.Epoch && !local.Complete
	switch {
	case isOpen && len(local.Parts) < len(incoming.Parts): // extend it
		incoming.Parts = slices.Concat(local.Parts, incoming.Parts[len(local.Parts):])
		return incoming
	case isOpen && !incoming.Complete: // both are open, and the local one is no shorter
		return local
	default: // keep the local segment, and close it
		return completedCopy(local)
	}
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
		expected := all[i-1].DiscontinuitySequence
		if all[i].Discontinuity {
			expected++
		}
		if all[i].DiscontinuitySequence != expected || all[i].Init.Epoch != all[i-1].Init.Epoch && !all[i].Discontinuity {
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
