package hlscheck

import (
	"fmt"
	"time"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
)

// Values that all of Shoal's playlists share.
const (
	targetDuration = 2 * time.Second
	holdBack       = 6 * time.Second  // HOLD-BACK
	skipUntil      = 12 * time.Second // CAN-SKIP-UNTIL
	partsWindow    = 6 * time.Second  // parts are listed up to this far from the end of the playlist
	// maxDateDrift is how far a date may differ from the previous date plus its segment's duration.
	// Both dates and RTMP timestamps are rounded to milliseconds.
	maxDateDrift = 20 * time.Millisecond
)

// checker checks one rendition's playlists against the rules.
type checker struct {
	rec       *recorder
	file      string // file name of the playlist
	rendition media.RenditionID
	classic   bool // the playlist is for players without low-latency support
}

func (c *checker) recordViolation(rule, where, format string, args ...any) {
	if where == "" {
		where = c.file
	} else {
		where = c.file + ", " + where
	}
	c.rec.recordViolation(rule, where, format, args...)
}

func segmentLabel(s *segment) string { return fmt.Sprintf("segment %d", s.number) }

func partLabel(s *segment, n int) string { return fmt.Sprintf("segment %d part %d", s.number, n) }

// checkPlaylist checks a playlist (not a delta update) by itself.
func (c *checker) checkPlaylist(p *playlist) {
	if !c.classic {
		c.checkControl(p)
	} else if p.lowLatency {
		c.recordViolation(ruleClassic, "", "unexpected low-latency tags")
	}
	c.checkTargetDuration(p)
	c.checkVersion(p)
	for i := range p.segments {
		s := &p.segments[i]
		c.checkSegment(p, s)
		if i > 0 {
			c.checkAdjacent(&p.segments[i-1], s)
		}
		if !s.complete() && i < len(p.segments)-1 {
			c.recordViolation(ruleParse, segmentLabel(s), "only the last segment may be incomplete")
		}
	}
	if !c.classic {
		c.checkListedParts(p)
		c.checkHint(p)
	}
}

func (c *checker) checkTargetDuration(p *playlist) {
	// A classic playlist may have a longer target duration, because it merges segments.
	want := uint64(targetDuration / time.Second)
	if p.targetSeconds < want || p.targetSeconds > want && !c.classic {
		c.recordViolation(ruleTarget, "", "TARGETDURATION is %d", p.targetSeconds)
	}
}

// checkVersion checks that EXT-X-VERSION is high enough for the segments' tags.
func (c *checker) checkVersion(p *playlist) {
	minVersion := uint64(6) // EXT-X-MAP
	for i := range p.segments {
		if p.segments[i].gap {
			minVersion = 8 // EXT-X-GAP
		}
	}
	if p.version < minVersion {
		c.recordViolation(ruleVersion, "", "EXT-X-VERSION is %d, but %d is needed", p.version, minVersion)
	}
}

// checkControl checks the EXT-X-SERVER-CONTROL tag of a low-latency playlist.
func (c *checker) checkControl(p *playlist) {
	switch {
	case !p.lowLatency || p.partTarget == 0:
		c.recordViolation(ruleControl, "", "not a low-latency playlist")
	case !p.canBlock:
		c.recordViolation(ruleControl, "", "CAN-BLOCK-RELOAD is missing")
	case p.holdBack != holdBack || p.skipUntil != skipUntil:
		c.recordViolation(ruleControl, "", "HOLD-BACK is %v, CAN-SKIP-UNTIL %v", p.holdBack, p.skipUntil)
	case p.partHoldBack.Seconds() < 3*p.partTarget.Seconds():
		c.recordViolation(ruleControl, "", "PART-HOLD-BACK is %v, less than three times %v", p.partHoldBack, p.partTarget)
	}
	if p.version < 9 {
		c.recordViolation(ruleVersion, "", "EXT-X-VERSION is %d, but EXT-X-SKIP needs 9", p.version)
	}
}

// checkSegment checks the names and durations of a segment and its parts.
func (c *checker) checkSegment(p *playlist, s *segment) {
	if !s.complete() && c.classic {
		c.recordViolation(ruleClassic, segmentLabel(s), "the segment is incomplete")
	}
	if s.duration.Round(time.Second) > time.Duration(p.targetSeconds)*time.Second {
		c.recordViolation(ruleExtinf, segmentLabel(s), "EXTINF is %v", s.duration)
	}
	c.checkNames(s)
	if s.gap {
		if len(s.parts) > 0 {
			c.recordViolation(ruleListedParts, segmentLabel(s), "a gap has parts")
		}
		return
	}
	var sum time.Duration
	for n, q := range s.parts {
		sum += q.duration
		if q.duration > p.partTarget || q.duration == 0 {
			c.recordViolation(ruleLongPart, partLabel(s, n), "duration %v, target %v", q.duration, p.partTarget)
		}
		// Parts at which decoding can start (INDEPENDENT) and a segment's last part may be short
		// (draft-pantos-hls-rfc8216bis, section 4.4.4.9).
		if !q.independent && n < len(s.parts)-1 && q.duration < p.partTarget*85/100 {
			c.recordViolation(ruleShortPart, partLabel(s, n), "duration %v, target %v, and not the last part of its segment",
				q.duration, p.partTarget)
		}
	}
	if s.complete() && len(s.parts) > 0 && (sum-s.duration).Abs() > time.Millisecond {
		c.recordViolation(rulePartSum, segmentLabel(s), "the parts last %v, EXTINF is %v", sum, s.duration)
	}
}

// checkNames checks that file names consist of rendition, epoch and number, without a directory.
// The epoch rises when the stream is claimed anew, as by another node.
func (c *checker) checkNames(s *segment) {
	initName, ok := m3u8.ParseName(s.init)
	if !ok || initName.Sort != m3u8.InitFile || initName.Rendition != c.rendition {
		c.recordViolation(ruleNames, segmentLabel(s), "invalid init name %q", s.init)
		return
	}
	epoch := s.epoch()
	if epoch.Compare(initName.Epoch) < 0 { // a later epoch may share the init
		c.recordViolation(ruleNames, segmentLabel(s), "%q has the init %q of a later epoch", s.uri, s.init)
	}
	if s.complete() {
		n, ok := m3u8.ParseName(s.uri)
		want := m3u8.Name{Sort: m3u8.SegmentFile, Rendition: c.rendition, Epoch: epoch, Number: s.number}
		if c.classic {
			// A classic segment may merge several low-latency segments. Its name has the number of the
			// first, which must be at least its own number, and their count in the field Part.
			first, count := max(n.Number, s.number), n.Part
			want = m3u8.SegmentName(c.rendition, epoch, first, count)
		}
		if !ok || n != want {
			c.recordViolation(ruleNames, segmentLabel(s), "URI is %q, want %q", s.uri, want)
		}
	}
	for k, q := range s.parts {
		n, ok := m3u8.ParseName(q.uri)
		want := m3u8.Name{Sort: m3u8.PartFile, Rendition: c.rendition, Epoch: epoch, Number: s.number, Part: uint32(k)}
		if !ok || n != want {
			c.recordViolation(ruleNames, partLabel(s, k), "URI is %q, want %q", q.uri, want)
		}
	}
}

// epoch returns the epoch in the name of the segment or, while it is open, of its first part.
func (s *segment) epoch() media.Epoch {
	uri := s.uri
	if uri == "" && len(s.parts) > 0 {
		uri = s.parts[0].uri
	}
	n, _ := m3u8.ParseName(uri)
	return n.Epoch
}

// checkAdjacent checks two segments that follow each other.
func (c *checker) checkAdjacent(previous, next *segment) {
	end := previous.date.Add(previous.length())
	switch {
	case next.discontinuity && next.date.Before(end.Add(-time.Second)):
		// After a discontinuity, dates may overlap by less than a second (the draft, section
		// 6.2.1).
		c.recordViolation(ruleDate, segmentLabel(next), "overlaps the previous segment by %v", end.Sub(next.date))
	case c.classic: // a classic playlist omits some discontinuities; compareWith checks its dates
	case !next.discontinuity && next.date.Sub(end).Abs() > maxDateDrift:
		c.recordViolation(ruleDate, segmentLabel(next),
			"starts at an offset of %v from the end of the previous segment", next.date.Sub(end))
	}
	if !next.discontinuity && previous.init != next.init {
		c.recordViolation(ruleDiscontinue, segmentLabel(next), "init changed to %q without a discontinuity", next.init)
	}
	switch previousEpoch, nextEpoch := previous.epoch(), next.epoch(); {
	case nextEpoch.Compare(previousEpoch) < 0:
		c.recordViolation(ruleBackwards, segmentLabel(next), "epoch %v follows epoch %v", nextEpoch, previousEpoch)
	case nextEpoch != previousEpoch && !next.discontinuity && !c.classic:
		c.recordViolation(ruleDiscontinue, segmentLabel(next), "epoch %v starts without a discontinuity", nextEpoch)
	}
}

// checkListedParts checks that parts are listed for exactly the segments that overlap the last
// three target durations.
func (c *checker) checkListedParts(p *playlist) {
	var distanceToEnd time.Duration
	for i := len(p.segments) - 1; i >= 0; i-- {
		s := &p.segments[i]
		switch inWindow := distanceToEnd < partsWindow; {
		case s.gap:
		case inWindow && len(s.parts) == 0:
			c.recordViolation(ruleListedParts, segmentLabel(s),
				"lists no parts, but is only %v from the end of the playlist", distanceToEnd)
		case !inWindow && len(s.parts) > 0:
			c.recordViolation(ruleListedParts, segmentLabel(s), "still lists parts %v from the end of the playlist", distanceToEnd)
		}
		distanceToEnd += s.length()
	}
}

// checkHint checks that the preload hint names a possible next part.
func (c *checker) checkHint(p *playlist) {
	if p.ended {
		if p.hint != "" {
			c.recordViolation(ruleHint, "", "%q after the end", p.hint)
		}
		return
	}
	n, ok := m3u8.ParseName(p.hint)
	s := p.last()
	inLastSegment := n.Number == s.number && int(n.Part) == len(s.parts) && !s.complete()
	startsNextSegment := n.Number == s.number+1 && n.Part == 0
	isOwnPart := ok && n.Sort == m3u8.PartFile && n.Rendition == c.rendition
	isNext := inLastSegment || startsNextSegment
	if !isOwnPart || !isNext {
		c.recordViolation(ruleHint, "", "%q after segment %d with %d parts", p.hint, s.number, len(s.parts))
	}
}
