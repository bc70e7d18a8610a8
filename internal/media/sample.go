package media

import (
	"encoding/binary"
	"iter"
)

// Sample is a video frame or an audio frame within a chunk. Times are in the chunk's timescale.
type Sample struct {
	DTS, PTS int64
	Payload  []byte // part of the chunk's Data
}

// Samples iterates over the samples of a chunk that the segmenter wrote, without copying. It stops
// at the first malformed one.
func (c *Chunk) Samples() iter.Seq[Sample] {
	return func(yield func(Sample) bool) {
		traf, data := childBox(childBox(c.Data, "moof"), "traf"), childBox(c.Data, "mdat")

		// The moof box describes the samples, and mdat holds their bytes. Inside moof, the tfhd box
		// has the track's defaults, and trun has one entry per sample (ISO/IEC 14496-12, sections
		// 8.8.7 and 8.8.8). Fields are read in order, and unneeded ones are discarded. The first
		// argument of optional is the flag that says whether the field is present.
		tfhd := fullBox(childBox(traf, "tfhd"))
		tfhd.next()                              // track_ID
		tfhd.optional(0x2, 0)                    // sample_description_index
		defaultDuration := tfhd.optional(0x8, 0) // default_sample_duration

		trun := fullBox(childBox(traf, "trun"))
		count := trun.next()
		trun.optional(0x1, 0) // data_offset, always the start of mdat
		trun.optional(0x4, 0) // first_sample_flags
		dts := c.DTS
		for range count {
			// Flags 0x100 and 0x200 announce sample_duration and sample_size.
			duration, size := trun.optional(0x100, defaultDuration), trun.optional(0x200, 0)
			trun.optional(0x400, 0)                  // sample_flags
			offset := int32(trun.optional(0x800, 0)) // sample_composition_time_offset
			if trun.truncated || size == 0 || int64(size) > int64(len(data)) {
				return
			}
			if !yield(Sample{DTS: dts, PTS: dts + int64(offset), Payload: data[:size:size]}) {
				return
			}
			dts, data = dts+int64(duration), data[size:]
		}
	}
}

// Chunks iterates over the chunks in a segment's bytes, without copying. Only their Track, DTS and
// Data are set. It stops at the first malformed one.
func Chunks(segment []byte) iter.Seq[*Chunk] {
	return func(yield func(*Chunk) bool) {
		for rest := segment; ; {
			moof, mdat := childBox(rest, "moof"), childBox(rest, "mdat")
			traf := childBox(moof, "traf")
			tfhd, tfdt := fullBox(childBox(traf, "tfhd")), fullBox(childBox(traf, "tfdt"))
			// A chunk is a moof box and an mdat box, each with an 8-byte header. The tfhd box
			// starts with the track ID, and tfdt holds the decode time in two 32-bit halves.
			size := 8 + len(moof) + 8 + len(mdat)
			c := Chunk{Track: tfhd.next(), DTS: int64(tfdt.next())<<32 | int64(tfdt.next())}
			if tfhd.truncated || tfdt.truncated || mdat == nil || size > len(rest) {
				return
			}
			c.Data, rest = rest[:size], rest[size:]
			if !yield(&c) {
				return
			}
		}
	}
}

// childBox returns the content of the first box with the given name, or nil.
func childBox(b []byte, name string) []byte {
	for len(b) >= 8 {
		size := int64(binary.BigEndian.Uint32(b))
		if size < 8 || size > int64(len(b)) {
			break
		}
		if string(b[4:8]) == name {
			return b[8:size]
		}
		b = b[size:]
	}
	return nil
}

// boxReader reads the 32-bit fields of a full box.
type boxReader struct {
	rest      []byte
	flags     uint32
	truncated bool
}

// fullBox returns a reader for the content of an MP4 box that starts with a version and flags.
func fullBox(b []byte) boxReader {
	r := boxReader{rest: b}
	r.flags = r.next()
	return r
}

func (r *boxReader) next() uint32 {
	if len(r.rest) < 4 {
		r.truncated = true
		return 0
	}
	v := binary.BigEndian.Uint32(r.rest)
	r.rest = r.rest[4:]
	return v
}

// optional reads a field if the box's flags include flag, and otherwise returns fallback.
func (r *boxReader) optional(flag, fallback uint32) uint32 {
	if r.flags&flag == 0 {
		return fallback
	}
	return r.next()
}
