package recording

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"time"
)

// entry is a segment's index record. It includes running totals, so the last entry describes the
// whole run, and any segment can be located in a download without reading the others.
type entry struct {
	Segment
	counts      tally         // totals of this segment; counts.mediaSegments is 1, or 0 for a gap
	priorCounts tally         // totals of all earlier segments in the run
	minDTS      time.Duration // lowest decode time of the run so far
	maxEnd      time.Duration // latest end of a chunk in the run so far, including Run.overhang
	peakBitRate uint32        // highest bit rate of a segment in the run so far, in bit/s
}

// tally holds the counts that determine a download's size.
type tally struct {
	payloadBytes  int64 // bytes of samples
	samples       int64
	chunks        int64
	keyframes     int64 // video chunks that start with a keyframe
	mediaSegments int64 // segments that are not gaps
}

func (t tally) plus(o tally) tally {
	return tally{
		payloadBytes:  t.payloadBytes + o.payloadBytes,
		samples:       t.samples + o.samples,
		chunks:        t.chunks + o.chunks,
		keyframes:     t.keyframes + o.keyframes,
		mediaSegments: t.mediaSegments + o.mediaSegments,
	}
}

// Layout of an entry, little-endian, with offsets and field sizes in bytes:
//
//	0    8 each  Number, Offset, Size, Start, Duration, Date (Unix nanoseconds), minDTS, maxEnd
//	64   8 each  earlier segments: payload, samples
//	80   4 each  earlier segments: chunks, keyframes, mediaSegments
//	92   4 each  this segment: payload, samples, chunks, keyframes
//	108  4 each  peak, flags, 0, 0
//	124  32      SHA-256 of the segment's bytes
//	156  4       CRC-32C of the above and the entry's position, which detects a misplaced block
const (
	entrySize = 160
	entryHash = 124
	entryCRC  = 156

	flagDiscontinuity = 1 << 0
	flagIndependent   = 1 << 1
)

// Limits per segment, which bound a download's memory use. They are more than ten times the counts
// in a 2.5 s segment at 120 fps.
const (
	maxChunks  = 8 << 10
	maxSamples = 16 << 10
)

// end returns the offset after the segment in the media file.
func (e *entry) end() int64 { return e.Offset + e.Size }

// total returns the run's tally up to and including this segment.
func (e *entry) total() tally { return e.priorCounts.plus(e.counts) }

// append appends the encoding of the entry for position i.
func (e *entry) append(dst []byte, i int) []byte {
	at := len(dst)
	le := binary.LittleEndian
	for _, v := range [...]int64{
		int64(e.Number), e.Offset, e.Size, int64(e.Start), int64(e.Duration), e.Date.UnixNano(),
		int64(e.minDTS), int64(e.maxEnd), e.priorCounts.payloadBytes, e.priorCounts.samples,
	} {
		dst = le.AppendUint64(dst, uint64(v))
	}
	var flags uint32
	if e.Discontinuity {
		flags |= flagDiscontinuity
	}
	if e.Independent {
		flags |= flagIndependent
	}
	for _, v := range [...]int64{
		e.priorCounts.chunks, e.priorCounts.keyframes, e.priorCounts.mediaSegments,
		e.counts.payloadBytes, e.counts.samples, e.counts.chunks, e.counts.keyframes,
		int64(e.peakBitRate), int64(flags), 0, 0,
	} {
		dst = le.AppendUint32(dst, uint32(v))
	}
	dst = append(dst, e.SHA256[:]...)
	return le.AppendUint32(dst, entryChecksum(dst[at:], i))
}

// entryChecksum returns the CRC-32C of an encoded entry and of its position i in the index.
func entryChecksum(b []byte, i int) uint32 {
	var at [8]byte
	binary.LittleEndian.PutUint64(at[:], uint64(i))
	return crc32.Update(crc32.Checksum(b[:entryCRC], castagnoli), castagnoli, at[:])
}

// parseEntry decodes and validates the entry at position i of a run. Errors wrap ErrDamaged.
func parseEntry(b []byte, i int, run *Run) (entry, error) {
	le := binary.LittleEndian
	if len(b) < entrySize || le.Uint32(b[entryCRC:]) != entryChecksum(b, i) {
		return entry{}, fmt.Errorf("index of %s: checksum mismatch in entry %d: %w", run.Name, i, ErrDamaged)
	}
	// u64 and u32 return the nth 8-byte and 4-byte field; see the layout above. The 4-byte
	// fields start at offset 80, and both kinds are counted from 0.
	u64 := func(n int) int64 { return int64(le.Uint64(b[8*n:])) }
	u32 := func(n int) int64 { return int64(le.Uint32(b[80+4*n:])) }
	flags := u32(8)
	e := entry{
		Segment: Segment{
			Number:        uint64(u64(0)),
			Offset:        u64(1),
			Size:          u64(2),
			Start:         time.Duration(u64(3)),
			Duration:      time.Duration(u64(4)),
			Date:          time.Unix(0, u64(5)).UTC(),
			Discontinuity: flags&flagDiscontinuity != 0,
			Independent:   flags&flagIndependent != 0,
			Chunks:        int(u32(5) & math.MaxInt32),
		},
		minDTS:      time.Duration(u64(6)),
		maxEnd:      time.Duration(u64(7)),
		peakBitRate: uint32(u32(7)),
		priorCounts: tally{payloadBytes: u64(8), samples: u64(9), chunks: u32(0), keyframes: u32(1), mediaSegments: u32(2)},
		counts:      tally{payloadBytes: u32(3), samples: u32(4), chunks: u32(5), keyframes: u32(6), mediaSegments: 1},
	}
	if e.Size == 0 {
		e.counts.mediaSegments = 0
	}
	copy(e.SHA256[:], b[entryHash:])
	// A run's first segment directly follows the init segment, and has no earlier segments to count.
	isBadFirst := i == 0 && (e.Offset != run.InitSize || e.priorCounts != tally{})
	if e.Number != run.First+uint64(i) || !e.inRange() || isBadFirst || e.Offset < run.InitSize {
		return entry{}, fmt.Errorf("index of %s: invalid entry %d: %w", run.Name, i, ErrDamaged)
	}
	return e, nil
}

// inRange reports whether the entry's values are in range, and thus safe to compute with. The
// checksum alone is not enough, because a crafted file can have valid checksums.
func (e *entry) inRange() bool {
	const maxValue = math.MaxInt64 / 4 // leaves room to add such values without an overflow
	within := func(n, limit int64) bool { return n >= 0 && n <= limit }
	timesOK := e.Duration >= 0 && e.Duration <= time.Hour &&
		abs(e.Start) <= maxValue && abs(e.minDTS) <= maxValue && abs(e.maxEnd) <= maxValue && e.minDTS <= e.maxEnd
	// The size must fit in the 31 bits of a sidx reference.
	offsetOK := within(e.Offset, maxValue) && within(e.Size, math.MaxInt32)
	// Each chunk has at least one sample, and minChunk bytes of boxes. Only a gap has no chunks.
	countsOK := within(e.counts.chunks, min(maxChunks, e.Size/minChunk)) &&
		within(e.counts.samples, maxSamples) && e.counts.samples >= e.counts.chunks &&
		within(e.counts.keyframes, e.counts.chunks) &&
		within(e.counts.payloadBytes, e.Size-e.counts.chunks*minChunk) &&
		(e.counts.chunks == 0) == (e.Size == 0)
	// The earlier segments lie in the e.Offset bytes before this one.
	priorOK := within(e.priorCounts.payloadBytes, e.Offset) &&
		within(e.priorCounts.samples, e.Offset) &&
		within(e.priorCounts.chunks, e.priorCounts.samples) &&
		within(e.priorCounts.keyframes, e.priorCounts.chunks) &&
		within(e.priorCounts.mediaSegments, e.priorCounts.chunks)
	return timesOK && offsetOK && countsOK && priorOK
}

func abs(d time.Duration) time.Duration { return max(d, -d) }

// accumulate computes the running totals from the previous entry, which is nil for a run's first
// segment. The caller must already have set e.minDTS and e.maxEnd from the segment's own chunks.
func (e *entry) accumulate(previous *entry) {
	// Ignore the bit rate of segments shorter than a second, because it is unreliable.
	if d := e.Duration.Seconds(); e.Duration >= time.Second {
		e.peakBitRate = uint32(min(float64(e.Size)*8/d, math.MaxUint32))
	}
	e.counts.mediaSegments = 1
	if e.Size == 0 { // a gap, which has no chunks to take the times from
		e.counts.mediaSegments = 0
		e.minDTS, e.maxEnd = e.Start, e.Start+e.Duration
	}
	if previous == nil {
		return
	}
	e.priorCounts = previous.total()
	e.minDTS, e.maxEnd = min(e.minDTS, previous.minDTS), max(e.maxEnd, previous.maxEnd)
	e.peakBitRate = max(e.peakBitRate, previous.peakBitRate)
}
