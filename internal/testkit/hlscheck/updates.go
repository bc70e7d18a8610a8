package hlscheck

import (
	"slices"
	"time"
)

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
	c.checkSameSettings(before, after)
	if after.sequence > before.sequence && !after.ended {
		c.checkRemainingLength(after)
	}
	for i := range before.segments {
		old := &before.segments[i]
		if current := after.find(old.number); current != nil {
			c.checkUnchanged(old, current, after)
		}
	}
}

// checkSameSettings checks that the target durations and EXT-X-SERVER-CONTROL are unchanged.
func (c *checker) checkSameSettings(before, after *playlist) {
	mayChangeTarget := c.classic && (before.hasMergedSegments() || after.hasMergedSegments())
	if before.targetSeconds != after.targetSeconds && !mayChangeTarget || before.partTarget != after.partTarget {
		c.recordViolation(ruleTarget, "", "the targets went from %d and %v to %d and %v",
			before.targetSeconds, before.partTarget, after.targetSeconds, after.partTarget)
	}
	holdBackChanged := before.partHoldBack != after.partHoldBack || before.holdBack != after.holdBack
	if holdBackChanged || before.skipUntil != after.skipUntil || before.canBlock != after.canBlock {
		c.recordViolation(ruleControl, "", "EXT-X-SERVER-CONTROL changed")
	}
}

// checkRemainingLength checks a live playlist from which segments were removed. It must still last
// three target durations.
func (c *checker) checkRemainingLength(p *playlist) {
	var length time.Duration
	for i := range p.segments {
		length += p.segments[i].length()
	}
	if length < 3*targetDuration {
		c.recordViolation(ruleWindow, "", "segments were removed, and %v is left", length)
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
		return // old segments lose their parts; checkListedParts checks when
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
	sameStart := p.sequence == o.sequence && p.discontinuities == o.discontinuities
	sameEnd := p.hint == o.hint && p.ended == o.ended
	sameTiming := p.targetSeconds == o.targetSeconds && p.partTarget == o.partTarget && p.partHoldBack == o.partHoldBack
	if p.version != o.version || !sameStart || !sameEnd || !sameTiming || len(p.segments) != len(o.segments) {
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
	samePosition := s.number == o.number && s.discontinuity == o.discontinuity && s.discSeq == o.discSeq
	sameTime := s.date.Equal(o.date) && s.duration == o.duration
	sameFiles := s.init == o.init && s.uri == o.uri && s.gap == o.gap
	return samePosition && sameTime && sameFiles && slices.Equal(s.parts, o.parts)
}
