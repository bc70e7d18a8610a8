package media

import (
	"crypto/sha256"
	"sync"
	"time"
)

// Part is a run of whole chunks of a rendition: what EXT-X-PART names. Immutable.
type Part struct {
	Segment     uint64
	Number      uint32
	Duration    time.Duration
	Independent bool     // it contains a frame that a decoder may start at (audio alone: always)
	Chunks      []*Chunk // by start time, audio first on a tie; the part's bytes are theirs in this order
	Size        int      // in bytes
}

// Absent says that the part is known, but its bytes are on other nodes only: it has a size, and no chunks.
func (p *Part) Absent() bool { return p.Chunks == nil && p.Size > 0 }

// Segment is a run of parts of a rendition. A Segment is immutable: one that grows is replaced.
type Segment struct {
	Number        uint64 // media sequence number
	Init          *Init
	Discontinuity bool // EXT-X-DISCONTINUITY stands before it
	// DiscontinuitySequence is the number of discontinuities before the segment since the live began, its own
	// included.
	DiscontinuitySequence uint64
	Date                  time.Time // EXT-X-PROGRAM-DATE-TIME
	Start                 time.Duration
	Duration              time.Duration // of the parts that it has so far
	Parts                 []*Part
	Complete              bool // no part will be added
	Independent           bool // its first video frame is one that a decoder may start at (audio alone: always)
	Size                  int  // in bytes, of the parts that it has so far

	digest *digest // of its bytes, shared by all copies of the complete segment; nil before
}

// digest is a hash that is computed when somebody asks first: boards without SHA instructions should not pay for it where
// nobody checks it.
type digest struct {
	mu    sync.Mutex // held while it is computed, so that it is computed once
	known bool
	sum   [sha256.Size]byte

	merged sync.Map // *digest of each merged segment that ends here, by its first segment's number
}

// Finish makes the segment a complete one. The caller has not published it yet.
func (s *Segment) Finish() {
	s.Complete = true
	if s.digest == nil {
		s.digest = &digest{}
	}
}

// Learn takes over the hash of a segment that was finished from who has its bytes. All copies know it then.
func (s *Segment) Learn(sum [sha256.Size]byte) {
	s.digest.mu.Lock()
	defer s.digest.mu.Unlock()
	s.digest.known, s.digest.sum = true, sum
}

// SHA256 is the hash of the segment's bytes. False if it is not complete, has none, or has them on other nodes, of which none
// has told it.
func (s *Segment) SHA256() (sum [sha256.Size]byte, ok bool) {
	d := s.digest
	if d == nil || s.Size == 0 {
		return sum, false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.known && !s.Absent() {
		h := sha256.New()
		for _, p := range s.Parts {
			for _, c := range p.Chunks {
				_, _ = h.Write(c.Data) // a hash takes everything
			}
		}
		h.Sum(d.sum[:0])
		d.known = true
	}
	return d.sum, d.known
}

// Absent says that bytes of one of the segment's parts are on other nodes only.
func (s *Segment) Absent() bool {
	for _, p := range s.Parts {
		if p.Absent() {
			return true
		}
	}
	return false
}

// Merge returns the concatenation of one or more consecutive complete segments, under the number of
// the first. No media is copied, and all results for the same segments share their hash.
func Merge(segments []*Segment) *Segment {
	if len(segments) == 1 {
		return segments[0]
	}
	m := *segments[0]
	m.Parts, m.Duration, m.Size = nil, 0, 0
	var last *digest // gaps have none
	for _, s := range segments {
		m.Parts = append(m.Parts, s.Parts...)
		m.Duration += s.Duration
		m.Size += s.Size
		if s.digest != nil {
			last = s.digest
		}
	}
	if last != nil {
		d, _ := last.merged.LoadOrStore(m.Number, new(digest))
		m.digest = d.(*digest)
	}
	return &m
}
