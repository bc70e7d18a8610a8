package hlscheck

import (
	"fmt"
	"time"
)

// playlist is a strictly parsed media playlist.
type playlist struct {
	version               uint64
	targetSeconds         uint64
	partTarget            time.Duration
	partHoldBack          time.Duration
	holdBack, skipUntil   time.Duration
	canBlock              bool
	lowLatency            bool // it has a low-latency tag
	sequence              uint64
	discontinuities       uint64    // EXT-X-DISCONTINUITY-SEQUENCE
	hasSequence, hasDisc  bool      // the tags for sequence and discontinuities are present
	skipped               int       // segments that a delta update omits (EXT-X-SKIP)
	segments              []segment // the last may be incomplete
	hint                  string
	reports               []report
	ended                 bool
	independent           bool // EXT-X-INDEPENDENT-SEGMENTS
	hasControl, hasTarget bool
}

// segment is a playlist's segment with its parts.
type segment struct {
	number        uint64
	discontinuity bool
	discSeq       uint64 // discontinuity sequence number
	init          string
	date          time.Time
	gap           bool
	duration      time.Duration // EXTINF
	uri           string        // empty while it is incomplete
	parts         []part
}

// part is an EXT-X-PART.
type part struct {
	uri         string
	duration    time.Duration
	independent bool
}

// report is an EXT-X-RENDITION-REPORT.
type report struct {
	uri     string
	segment uint64
	part    int // or noPart
}

// noPart is the part number of a report without LAST-PART.
const noPart = -1

func (s *segment) String() string {
	return fmt.Sprintf("%q of %v with %d parts, %s, init %q, discontinuity %d (tag: %v), gap: %v",
		s.uri, s.duration, len(s.parts), s.date.Format(time.RFC3339Nano), s.init, s.discSeq, s.discontinuity, s.gap)
}

func (p part) String() string {
	return fmt.Sprintf("%q of %v, independent: %v", p.uri, p.duration, p.independent)
}

func (s *segment) complete() bool { return s.uri != "" }

func (s *segment) length() time.Duration {
	if s.complete() {
		return s.duration
	}
	var d time.Duration
	for _, p := range s.parts {
		d += p.duration
	}
	return d
}

func (p *playlist) last() *segment { return &p.segments[len(p.segments)-1] }

// find returns the segment with the given number, or nil.
func (p *playlist) find(number uint64) *segment {
	if len(p.segments) == 0 || number < p.segments[0].number || number > p.last().number {
		return nil
	}
	return &p.segments[number-p.segments[0].number]
}

// merge applies a delta update to the previous playlist (draft-pantos-hls-rfc8216bis, section 6.3.7).
func merge(old, delta *playlist) (*playlist, error) {
	whole := *delta
	whole.skipped = 0
	whole.segments = nil
	for n := range uint64(delta.skipped) {
		s := old.find(delta.sequence + n)
		if s == nil || !s.complete() {
			return nil, fmt.Errorf("segment %d is skipped, but was not known", delta.sequence+n)
		}
		kept := *s
		kept.parts = nil // parts are not listed this far from the end
		whole.segments = append(whole.segments, kept)
	}
	whole.segments = append(whole.segments, delta.segments...)
	// The delta omits the skipped segments' tags, so recompute each segment's init and
	// discontinuity sequence number.
	discs, init := delta.discontinuities, ""
	for i := range whole.segments {
		s := &whole.segments[i]
		if s.discontinuity {
			discs++
		}
		if i < delta.skipped || s.init != "" {
			init = s.init
		}
		s.init, s.discSeq = init, discs
	}
	return &whole, nil
}
