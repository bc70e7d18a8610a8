package media

import (
	"crypto/sha256"
	"slices"
	"sync"
	"time"
)

// Part is an immutable sequence of a rendition's chunks, listed as one EXT-X-PART.
type Part struct {
	Segment     uint64
	Number      uint32
	Duration    time.Duration
	Independent bool     // contains a random access point; always true for audio only
	Dropped     bool     // absent because the link from the upstream node was too slow for it
	Chunks      []*Chunk // in byte order: by start time, audio first on a tie
	Size        int      // in bytes
}

// Absent reports whether the part's data is only on other nodes, so that it has a size but no
// chunks.
func (p *Part) Absent() bool { return p.Chunks == nil && p.Size > 0 }

// Segment is a sequence of a rendition's parts. It is immutable: adding a part creates a new
// Segment.
type Segment struct {
	Number        uint64 // media sequence number
	Init          *Init
	Discontinuity bool // preceded by EXT-X-DISCONTINUITY
	// DiscontinuitySequence is the number of discontinuities since the stream began, including a
	// discontinuity directly before this segment.
	DiscontinuitySequence uint64
	Date                  time.Time     // EXT-X-PROGRAM-DATE-TIME
	Start                 time.Duration // decode time, on the epoch's clock
	Duration              time.Duration // total duration of the parts that it has so far
	Parts                 []*Part
	Complete              bool // no part will be added
	// Independent reports that video starts with a random access point. It is always true for
	// audio only.
	Independent bool
	Size        int // in bytes, of the parts that it has so far
	// Unrecorded reports that the segment has media of a talk that must not be recorded. It may be
	// played live, but nothing of it may be stored. Any new part of an open segment can set it.
	Unrecorded bool

	digest *digest // shared by all copies of the complete segment; nil until complete
}

// digest is a lazily computed hash. Hashing is expensive on boards without SHA instructions and
// often unneeded.
type digest struct {
	mu    sync.Mutex // held while it is computed, so that it is computed once
	known bool
	sum   [sha256.Size]byte

	// merged holds the digests of the results of Merge that end with this segment, by the number of
	// their first segment.
	mergedMu sync.Mutex
	merged   map[uint64]*digest
}

// mergedFrom returns the shared digest for the concatenation of the segments from number first up
// to d's segment. On first use it creates an empty one, whose hash SHA256 computes later.
func (d *digest) mergedFrom(first uint64) *digest {
	d.mergedMu.Lock()
	defer d.mergedMu.Unlock()
	if d.merged == nil {
		d.merged = map[uint64]*digest{}
	}
	if d.merged[first] == nil {
		d.merged[first] = new(digest)
	}
	return d.merged[first]
}

// Finish marks the segment complete. It must be called before the segment is published.
func (s *Segment) Finish() {
	s.Complete = true
	if s.digest == nil {
		s.digest = &digest{}
	}
}

// SetSHA256 sets the hash of a finished segment, as reported by a node that has its data. It
// affects all copies of the segment.
func (s *Segment) SetSHA256(sum [sha256.Size]byte) {
	s.digest.mu.Lock()
	defer s.digest.mu.Unlock()
	s.digest.known, s.digest.sum = true, sum
}

// SHA256 returns the hash of the segment's data. It returns false if the segment is incomplete or
// empty, or if its data is on other nodes and SetSHA256 has not been called.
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
				_, _ = h.Write(c.Data) // never fails
			}
		}
		h.Sum(d.sum[:0])
		d.known = true
	}
	return d.sum, d.known
}

// Absent reports whether the data of any part is only on other nodes.
func (s *Segment) Absent() bool {
	for _, p := range s.Parts {
		if p.Absent() {
			return true
		}
	}
	return false
}

// Dropped reports whether any part was dropped on its way to this node, and is still absent.
func (s *Segment) Dropped() bool {
	return slices.ContainsFunc(s.Parts, func(p *Part) bool { return p.Dropped })
}

// Merge returns the concatenation of one or more consecutive complete segments, numbered like the
// first segment. No media is copied, and all results for the same segments share their hash.
func Merge(segments []*Segment) *Segment {
	if len(segments) == 1 {
		return segments[0]
	}
	merged := *segments[0]
	merged.Parts, merged.Duration, merged.Size = nil, 0, 0
	var lastDigest *digest // of the last segment that has one; a gap in the stream has none
	for _, s := range segments {
		merged.Parts = append(merged.Parts, s.Parts...)
		merged.Duration += s.Duration
		merged.Size += s.Size
		if s.digest != nil {
			lastDigest = s.digest
		}
	}
	if lastDigest != nil {
		merged.digest = lastDigest.mergedFrom(merged.Number)
	}
	return &merged
}

// AudioPartSpan returns the start and duration of a part that has only audio, in a rendition with
// video. start and length describe the audio, previousEnd is the end of the previous part, and
// target is the longest duration that a part may have.
//
// The part starts where the previous part ended, so that no time is lost or counted twice, although
// its first frame rarely starts exactly there. If that gives a duration that is not positive or
// exceeds target, the audio's own times are used, limited so that the part neither starts before
// previousEnd nor lasts longer than target.
func AudioPartSpan(start, length, previousEnd, target time.Duration) (time.Duration, time.Duration) {
	if sincePrevious := start + length - previousEnd; sincePrevious > 0 && sincePrevious <= target {
		return previousEnd, sincePrevious
	}
	return max(start, previousEnd), min(length, target)
}
