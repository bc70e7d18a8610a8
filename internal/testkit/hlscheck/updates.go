package hlscheck

import "time"

// checkUpdate checks what changed from one version of a playlist to the next.
func (c *checker) checkUpdate(before, after *playlist) {
	if after.sequence < before.sequence {
		c.recordViolation(ruleBackwards, "", "MEDIA-SEQUENCE went from %d to %d", before.sequence, after.sequence)
	}
	if after.discontinuities < before.discontinuities {
		c.recordViolation(ruleDiscontinue, "", "DISCONTINUITY-SEQUENCE went from %d to %d", before.discontinuities, after.discontinuities)
	}
	if oldSegment, oldPart := before.position(); !after.hasReached(oldSegment, oldPart) {
		newSegment, newPart := after.position()
		c.recordViolation(ruleBackwards, "the end",
			"the playlist ended with segment %d part %d, then with segment %d part %d", oldSegment, oldPart, newSegment, newPart)
	}
	mayChangeTarget := c.classic && (before.hasMergedSegments() || after.hasMergedSegments())
	if before.targetSeconds != after.targetSeconds && !mayChangeTarget || before.partTarget != after.partTarget {
		c.recordViolation(ruleTarget, "", "the targets went from %d and %v to %d and %v",
			before.targetSeconds, before.partTarget, after.targetSeconds, after.partTarget)
	}
	holdBackChanged := before.partHoldBack != after.partHoldBack || before.holdBack != after.holdBack
	if holdBackChanged || before.skipUntil != after.skipUntil || before.canBlock != after.canBlock {
		c.recordViolation(ruleControl, "", "EXT-X-SERVER-CONTROL changed")
	}
	// A live playlist must still last three target durations after segments were removed from it.
	if after.sequence > before.sequence && !after.ended {
		var length time.Duration
		for i := range after.segments {
			length += after.segments[i].length()
		}
		if length < 3*targetDuration {
			c.recordViolation(ruleWindow, "", "segments were removed, and %v is left", length)
		}
	}
	for i := range before.segments {
		if s, t := &before.segments[i], after.find(before.segments[i].number); t != nil {
			c.checkUnchanged(s, t, after)
		}
	}
}

// checkUnchanged checks that a segment is unchanged between two versions of a playlist. The first
// argument is the earlier version of the segment.
func (c *checker) checkUnchanged(before, after *segment, _ *playlist) {
	switch {
	case before.discSeq != after.discSeq || before.discontinuity != after.discontinuity:
		c.recordViolation(ruleDiscontinue, segmentLabel(before), "its number went from %d to %d, its tag from %v to %v",
			before.discSeq, after.discSeq, before.discontinuity, after.discontinuity)
	case before.init != after.init || !before.date.Equal(after.date) || before.gap != after.gap && before.complete():
		c.recordViolation(ruleChanged, segmentLabel(before), "was %v; now %v", before, after)
	case before.complete() && (before.uri != after.uri || before.duration != after.duration):
		c.recordViolation(ruleChanged, segmentLabel(before), "was %v; now %v", before, after)
	}
	if len(after.parts) == 0 {
		return // checkListedParts checks this
	}
	hadAllParts := before.complete() && len(before.parts) > 0
	if len(after.parts) < len(before.parts) || hadAllParts && len(after.parts) != len(before.parts) {
		c.recordViolation(ruleChanged, segmentLabel(before), "the part count went from %d to %d", len(before.parts), len(after.parts))
		return
	}
	for n := range before.parts {
		if before.parts[n] != after.parts[n] {
			c.recordViolation(ruleChanged, partLabel(before, n), "was %v; now %v", before.parts[n], after.parts[n])
		}
	}
}

// position returns the number of the last segment and the index of its last part. The index is -1
// if the segment has no parts.
func (p *playlist) position() (segment uint64, part int) {
	s := p.last()
	return s.number, len(s.parts) - 1
}

// hasReached reports whether the playlist has reached the given part.
func (p *playlist) hasReached(segment uint64, part int) bool {
	n, last := p.position()
	return n > segment || n == segment && last >= part
}

// next returns the part that a player would request next.
func (p *playlist) next() (segment uint64, part int) {
	if s := p.last(); s.complete() {
		return s.number + 1, 0
	}
	n, last := p.position()
	return n, last + 1
}

// equal reports whether a merged delta update matches the full playlist. It ignores rendition
// reports, which depend on when each playlist was written.
func (p *playlist) equal(o *playlist) bool {
	if p.sequence != o.sequence || p.discontinuities != o.discontinuities || p.hint != o.hint || p.ended != o.ended ||
		p.version != o.version || p.targetSeconds != o.targetSeconds || p.partTarget != o.partTarget || p.partHoldBack != o.partHoldBack ||
		len(p.segments) != len(o.segments) {
		return false
	}
	for i := range p.segments {
		if !p.segments[i].equal(&o.segments[i]) {
			return false
		}
	}
	return true
}

func (s *segment) equal(o *segment) bool {
	if s.number != o.number || s.discontinuity != o.discontinuity || s.discSeq != o.discSeq || s.init != o.init || !s.date.Equal(o.date) ||
		s.gap != o.gap || s.duration != o.duration || s.uri != o.uri || len(s.parts) != len(o.parts) {
		return false
	}
	for n := range s.parts {
		if s.parts[n] != o.parts[n] {
			return false
		}
	}
	return true
}
