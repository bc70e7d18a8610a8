package recording

import (
	"encoding/binary"
	"fmt"
	"sort"
	"time"
)

// maxReferences is the maximum number of references in a sidx box, which is enough for 36 hours of
// 2 s segments. In longer recordings, each reference covers several segments. The format also
// allows nested sidx boxes, but ffmpeg rejects them.
const maxReferences = 65535

// sidx is one track's segment index (ISO/IEC 14496-12, section 8.16.3), with which a player seeks
// without reading the whole file. Every track has its own sidx box, because ffmpeg seeks each track
// separately. All of the boxes point to the same offsets. Only the number of references is computed
// in advance. The references themselves are generated as they are read.
type sidx struct {
	track         uint32 // reference_ID
	timescale     uint32
	references    int
	followingSize int64 // total size of the sidx boxes that follow
}

const (
	sidxHeaderSize    = boxHeaderSize + 4 + 8 + 16 + 4 // version 1, with 64-bit fields
	sidxReferenceSize = 12
)

// size returns the length of the box in bytes.
func (s *sidx) size() int64 { return sidxHeaderSize + int64(s.references)*sidxReferenceSize }

// planSidx returns a sidx for each track, and assigns each piece its range of references. It groups
// the segments so that the number of references stays within about the given limit. A piece is one
// recorded file (run) within the download, and a reference never spans two pieces.
func planSidx(pieces []downloadPiece, tracks []*outTrack, limit int) []sidx {
	total := int64(0)
	for i := range pieces {
		total += pieces[i].last.total().mediaSegments
	}
	// The last reference of each piece may be only partly filled, so reserve one for each piece.
	segmentsPerRef := 1 + int((total-1)/int64(max(1, limit-len(pieces))))
	references := 0
	for i := range pieces {
		p := &pieces[i]
		p.segmentsPerRef, p.firstReference = segmentsPerRef, references
		references += (int(p.last.total().mediaSegments) + segmentsPerRef - 1) / segmentsPerRef
	}
	all := make([]sidx, len(tracks))
	for i, t := range tracks {
		s := sidx{track: t.id, timescale: t.timescale, references: references}
		s.followingSize = int64(len(tracks)-1-i) * s.size()
		all[i] = s
	}
	return all
}

// ticks converts a time in the download to the track's timescale. It rounds down, so that a track
// never appears to start later than it does.
func (s *sidx) ticks(d time.Duration) int64 {
	const second = int64(time.Second)
	d = max(d, 0)
	// This is (d + 1 ns) * timescale / 1 s, split so that the product does not overflow. The extra
	// nanosecond is needed because d was itself rounded down from ticks, and would lose a tick.
	return int64(d)/second*int64(s.timescale) + (int64(d)%second*int64(s.timescale)+int64(s.timescale))/second
}

// header returns the part of the box before the references. start is the time of the first segment.
func (s *sidx) header(start time.Duration) []byte {
	be := binary.BigEndian
	b := appendBoxHeader(make([]byte, 0, sidxHeaderSize), s.size(), "sidx")
	b = appendUint32s(b, 1<<24, s.track, s.timescale) // 1<<24 is version 1 without flags
	b = be.AppendUint64(b, uint64(s.ticks(start)))
	b = be.AppendUint64(b, uint64(s.followingSize))
	return appendUint32s(b, uint32(s.references)&0xffff) // 16 reserved bits, then the count
}

// append appends a piece's references in the range [from, to), counted within the piece.
func (s *sidx) append(dst []byte, p *downloadPiece, x *index, from, to int) ([]byte, error) {
	// Reference i covers the run's segments at the positions [at, next).
	at, err := p.nthNonGap(x, from*p.segmentsPerRef)
	if err != nil {
		return nil, err
	}
	for i := from; i < to; i++ {
		next := p.segmentCount
		if (i+1)*p.segmentsPerRef < int(p.last.total().mediaSegments) {
			if next, err = p.nthNonGap(x, (i+1)*p.segmentsPerRef); err != nil {
				return nil, err
			}
		}
		if dst, err = s.appendReference(dst, p, x, i, at, next); err != nil {
			return nil, err
		}
		at = next
	}
	return dst, nil
}

// nthNonGap returns the position of a piece's nth segment that is not a gap, counting from 0. A gap
// is a segment without media, and has no sidx reference.
func (p *downloadPiece) nthNonGap(x *index, n int) (int, error) {
	// Fast path: there are usually no gaps.
	if n < p.segmentCount {
		if e, err := x.readEntry(n); err != nil {
			return 0, err
		} else if e.counts.mediaSegments == 1 && e.priorCounts.mediaSegments == int64(n) {
			return n, nil
		}
	}
	// Find the first entry that has more than n such segments before it. The wanted one precedes it.
	i, err := x.search(p.segmentCount, func(e *entry) bool { return e.priorCounts.mediaSegments > int64(n) })
	return max(i-1, 0), err
}

// appendReference appends reference i, which covers the segments in [from, to).
func (s *sidx) appendReference(dst []byte, p *downloadPiece, x *index, i, from, to int) ([]byte, error) {
	e, err := x.readEntry(from)
	if err != nil {
		return nil, err
	}
	// The reference extends to the start of segment to, or else to the end of the piece.
	size, end := p.offset+p.size-p.offsetOf(&e), p.end
	if to < p.segmentCount {
		next, err := x.readEntry(to)
		if err != nil {
			return nil, err
		}
		size, end = p.offsetOf(&next)-p.offsetOf(&e), p.shift+next.Start
	}
	start := p.shift + e.Start
	if i == 0 {
		start = p.begin
	}
	length := max(0, s.ticks(end)-s.ticks(start))
	if size < 0 || size >= 1<<31 || length >= 1<<32 {
		return nil, fmt.Errorf("index of %s: segment %d does not fit a sidx reference: %w", p.run.Name, e.Number, ErrDamaged)
	}
	sap := uint32(0)
	if e.Independent {
		sap = 1<<31 | 1<<28 // starts_with_SAP, SAP_type 1
	}
	return appendUint32s(dst, uint32(size), uint32(length), sap), nil // reference_type 0: media
}

// locate returns the piece that contains reference n, and the range [first, last) of its
// references.
func (s *sidx) locate(pieces []downloadPiece, n int) (p *downloadPiece, first, last int) {
	k := sort.Search(len(pieces), func(i int) bool { return pieces[i].firstReference > n }) - 1
	last = s.references
	if k+1 < len(pieces) {
		last = pieces[k+1].firstReference
	}
	return &pieces[k], pieces[k].firstReference, last
}
