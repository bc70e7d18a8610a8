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
	own  tally         // of the segment; own.filled is 1, or 0 for a gap
	past tally         // of all earlier segments in the run
	low  time.Duration // lowest decode time of the run so far
	high time.Duration // latest end of a chunk in the run so far, including Run.overhang
	peak uint32        // highest bit rate of a segment in the run so far, in bit/s
}

// tally holds the counts that determine a download's size.
type tally struct {
	payload int64 // bytes of samples
	samples int64
	chunks  int64
	keys    int64 // video chunks that start with a keyframe
	filled  int64 // segments that are not gaps
}

func (t tally) plus(o tally) tally {
	return tally{t.payload + o.payload, t.samples + o.samples, t.chunks + o.chunks, t.keys + o.keys, t.filled + o.filled}
}

// Layout of an entry, little-endian, with offsets and field sizes in bytes:
//
//	0    8 each  Number, Offset, Size, Start, Duration, Date (Unix nanoseconds), low, high
//	64   8 each  earlier segments: payload, samples
//	80   4 each  earlier segments: chunks, keys, filled
//	92   4 each  this segment: payload, samples, Chunks, keys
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

// Limits per segment, which bound a download's memory use. They are over ten times what 2.5 s at
// 120 fps needs.
const (
	maxChunks  = 8 << 10
	maxSamples = 16 << 10
)

func (e *entry) end() int64 { return e.Offset + e.Size }

// total returns the run's tally up to and including this segment.
func (e *entry) total() tally { return e.past.plus(e.own) }

// append appends the encoding of the entry for position i.
func (e *entry) append(dst []byte, i int) []byte {
	at := len(dst)
	le := binary.LittleEndian
	for _, v := range [...]int64{
		int64(e.Number), e.Offset, e.Size, int64(e.Start), int64(e.Duration), e.Date.UnixNano(),
		int64(e.low), int64(e.high), e.past.payload, e.past.samples,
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
		e.past.chunks, e.past.keys, e.past.filled, e.own.payload, e.own.samples, e.own.chunks, e.own.keys,
		int64(e.peak), int64(flags), 0, 0,
	} {
		dst = le.AppendUint32(dst, uint32(v))
	}
	dst = append(dst, e.SHA256[:]...)
	return le.AppendUint32(dst, checksum(dst[at:], i))
}

func checksum(b []byte, i int) uint32 {
	var at [8]byte
	binary.LittleEndian.PutUint64(at[:], uint64(i))
	return crc32.Update(crc32.Checksum(b[:entryCRC], castagnoli), castagnoli, at[:])
}

// parseEntry decodes and validates the entry at position i of a run. Errors wrap ErrDamaged.
func parseEntry(b []byte, i int, r *Run) (entry, error) {
	le := binary.LittleEndian
	if len(b) < entrySize || le.Uint32(b[entryCRC:]) != checksum(b, i) {
		return entry{}, fmt.Errorf("index of %s: checksum mismatch in entry %d: %w", r.Name, i, ErrDamaged)
	}
	word := func(n int) int64 { return int64(le.Uint64(b[8*n:])) }
	half := func(n int) int64 { return int64(le.Uint32(b[80+4*n:])) }
	flags := half(8)
	e := entry{
		Segment: Segment{
			Number: uint64(word(0)), Offset: word(1), Size: word(2),
			Start: time.Duration(word(3)), Duration: time.Duration(word(4)), Date: time.Unix(0, word(5)).UTC(),
			Discontinuity: flags&flagDiscontinuity != 0, Independent: flags&flagIndependent != 0, Chunks: int(half(5) & math.MaxInt32),
		},
		low: time.Duration(word(6)), high: time.Duration(word(7)), peak: uint32(half(7)),
		past: tally{payload: word(8), samples: word(9), chunks: half(0), keys: half(1), filled: half(2)},
		own:  tally{payload: half(3), samples: half(4), chunks: half(5), keys: half(6), filled: 1},
	}
	if e.Size == 0 {
		e.own.filled = 0
	}
	copy(e.SHA256[:], b[entryHash:])
	if e.Number != r.First+uint64(i) || !e.possible() || i == 0 && (e.Offset != r.InitSize || e.past != tally{}) || e.Offset < r.InitSize {
		return entry{}, fmt.Errorf("index of %s: invalid entry %d: %w", r.Name, i, ErrDamaged)
	}
	return e, nil
}

// possible reports whether the entry's values are in range, and thus safe to compute with. The
// checksum does not protect against a crafted file.
func (e *entry) possible() bool {
	const far = math.MaxInt64 / 4
	within := func(n, limit int64) bool { return n >= 0 && n <= limit }
	times := e.Duration >= 0 && e.Duration <= time.Hour && abs(e.Start) <= far && abs(e.low) <= far && abs(e.high) <= far && e.low <= e.high
	place := within(e.Offset, far) && within(e.Size, math.MaxInt32) // a sidx reference has 31 bits
	own := within(e.own.chunks, min(maxChunks, e.Size/minChunk)) && within(e.own.samples, maxSamples) && e.own.samples >= e.own.chunks &&
		within(e.own.keys, e.own.chunks) && within(e.own.payload, e.Size-e.own.chunks*minChunk) && (e.own.chunks == 0) == (e.Size == 0)
	past := within(e.past.payload, e.Offset) && within(e.past.samples, e.Offset) && within(e.past.chunks, e.past.samples) &&
		within(e.past.keys, e.past.chunks) && within(e.past.filled, e.past.chunks)
	return times && place && own && past
}

func abs(d time.Duration) time.Duration { return max(d, -d) }

// follow computes the running totals from the previous entry, which may be nil. On entry, e.low and
// e.high must cover the segment's own chunks.
func (e *entry) follow(last *entry) {
	// the rate of shorter segments is unreliable
	if d := e.Duration.Seconds(); e.Duration >= time.Second {
		e.peak = uint32(min(float64(e.Size)*8/d, math.MaxUint32))
	}
	if e.own.filled = 1; e.Size == 0 {
		e.own.filled = 0
		e.low, e.high = e.Start, e.Start+e.Duration
	}
	if last == nil {
		return
	}
	e.past = last.total()
	e.low, e.high = min(e.low, last.low), max(e.high, last.high)
	e.peak = max(e.peak, last.peak)
}
