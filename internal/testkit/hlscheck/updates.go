package hlscheck

import "time"

// checkUpdate checks what changed from one version of a playlist to the next.
func (c *checker) checkUpdate(a, b *playlist) {
	if b.sequence < a.sequence {
		c.recordViolation(ruleBackwards, "", "MEDIA-SEQUENCE went from %d to %d", a.sequence, b.sequence)
	}
	if b.discontinuities < a.discontinuities {
		c.recordViolation(ruleDiscontinue, "", "it went from %d to %d", a.discontinuities, b.discontinuities)
	}
	if an, ap := a.position(); !b.hasReached(an, ap) {
		bn, bp := b.position()
		c.recordViolation(ruleBackwards, "the end", "it ended with segment %d part %d, then with %d part %d", an, ap, bn, bp)
	}
	if a.target != b.target && !(c.classic && (a.hasMergedSegments() || b.hasMergedSegments())) || a.partTarget != b.partTarget {
		c.recordViolation(ruleTarget, "", "they went from %d and %v to %d and %v", a.target, a.partTarget, b.target, b.partTarget)
	}
	if a.partHoldBack != b.partHoldBack || a.holdBack != b.holdBack || a.skipUntil != b.skipUntil || a.canBlock != b.canBlock {
		c.recordViolation(ruleControl, "", "EXT-X-SERVER-CONTROL changed")
	}
	if b.sequence > a.sequence && !b.ended {
		var length time.Duration
		for i := range b.segments {
			length += b.segments[i].length()
		}
		if length < 3*targetDuration {
			c.recordViolation(ruleWindow, "", "segments were removed, and %v is left", length)
		}
	}
	for i := range a.segments {
		if s, t := &a.segments[i], b.find(a.segments[i].number); t != nil {
			c.checkUnchanged(s, t, b)
		}
	}
}

// checkUnchanged checks that a segment is unchanged between two versions of a playlist. The first
// argument is the earlier version of the segment.
func (c *checker) checkUnchanged(s, t *segment, b *playlist) {
	switch {
	case s.discSeq != t.discSeq || s.discontinuity != t.discontinuity:
		c.recordViolation(ruleDiscontinue, segmentLabel(s), "its number went from %d to %d, its tag from %v to %v", s.discSeq, t.discSeq, s.discontinuity, t.discontinuity)
	case s.init != t.init || !s.date.Equal(t.date) || s.gap != t.gap && s.complete():
		c.recordViolation(ruleChanged, segmentLabel(s), "it was %v; it is %v", s, t)
	case s.complete() && (s.uri != t.uri || s.duration != t.duration):
		c.recordViolation(ruleChanged, segmentLabel(s), "it was %v; it is %v", s, t)
	}
	if len(t.parts) == 0 {
		return // checkListedParts checks this
	}
	if len(t.parts) < len(s.parts) || s.complete() && len(s.parts) > 0 && len(t.parts) != len(s.parts) {
		c.recordViolation(ruleChanged, segmentLabel(s), "it had %d parts and has %d", len(s.parts), len(t.parts))
		return
	}
	for n := range s.parts {
		if s.parts[n] != t.parts[n] {
			c.recordViolation(ruleChanged, partLabel(s, n), "it was %v, it is %v", s.parts[n], t.parts[n])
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
		p.version != o.version || p.target != o.target || p.partTarget != o.partTarget || p.partHoldBack != o.partHoldBack ||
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
