package cmaf

import "encoding/binary"

// Sample is one sample of a chunk. All times are in the track's timescale.
type Sample struct {
	Duration int64 // 1 to 2^32-1
	Offset   int64 // presentation time minus decode time, -2^31 to 2^31-1
	Sync     bool  // a decoder can start here
	Payload  []byte
}

// Flags of the track fragment header (tfhd) and track run (trun) boxes (ISO/IEC 14496-12, sections
// 8.8.7 and 8.8.8). Except for tfhdDefaultBaseIsMoof, each says that an optional field is present.
const (
	tfhdDefaultDuration   = 0x000008
	tfhdDefaultFlags      = 0x000020
	tfhdDefaultBaseIsMoof = 0x020000

	trunDataOffset  = 0x000001
	trunDuration    = 0x000100
	trunSampleSize  = 0x000200
	trunSampleFlags = 0x000400
	trunOffset      = 0x000800
)

// Flags of a sample (ISO/IEC 14496-12, section 8.8.3.1): sample_depends_on 2 ("on no other") for a
// sync sample; sample_depends_on 1 and sample_is_non_sync_sample for all others.
const (
	syncFlags    = 0x02000000
	nonSyncFlags = 0x01010000
)

// Box sizes in bytes, without optional fields.
const (
	boxHeader    = 8
	mfhdSize     = boxHeader + 8
	tfhdBaseSize = boxHeader + 8
	tfdtSize     = boxHeader + 12
	trunBaseSize = boxHeader + 12
)

// layout records which fields a chunk writes once (in tfhd) and which fields it writes per sample
// (in trun). It also holds the resulting box sizes.
type layout struct {
	tfhdFlags, trunFlags  uint32
	moofSize, trafSize    int // sizes in bytes
	trunSize, payloadSize int // sizes of the trun box and of the samples' payload
}

func newLayout(samples []Sample) layout {
	l := layout{tfhdFlags: tfhdDefaultBaseIsMoof | tfhdDefaultDuration | tfhdDefaultFlags, trunFlags: trunDataOffset | trunSampleSize}
	perSample := 4 // bytes of a trun entry, which always has the sample's size
	for i := range samples {
		s, first := &samples[i], &samples[0]
		l.payloadSize += len(s.Payload)
		if s.Duration != first.Duration && l.trunFlags&trunDuration == 0 {
			l.tfhdFlags &^= tfhdDefaultDuration
			l.trunFlags |= trunDuration
			perSample += 4
		}
		if s.Sync != first.Sync && l.trunFlags&trunSampleFlags == 0 {
			l.tfhdFlags &^= tfhdDefaultFlags
			l.trunFlags |= trunSampleFlags
			perSample += 4
		}
		if s.Offset != 0 && l.trunFlags&trunOffset == 0 {
			l.trunFlags |= trunOffset
			perSample += 4
		}
	}
	l.trunSize = trunBaseSize + perSample*len(samples)
	l.trafSize = boxHeader + l.tfhdSize() + tfdtSize + l.trunSize
	l.moofSize = boxHeader + mfhdSize + l.trafSize
	return l
}

func (l *layout) tfhdSize() int {
	n := tfhdBaseSize
	if l.tfhdFlags&tfhdDefaultDuration != 0 {
		n += 4
	}
	if l.tfhdFlags&tfhdDefaultFlags != 0 {
		n += 4
	}
	return n
}

// Chunk appends a moof and an mdat box with the samples of one track to dst and returns the
// extended slice. dts is the decode time of the first sample, in the track's timescale, and seq is
// mfhd's sequence_number. The payloads are copied. If dst is too small, the result is allocated
// with exactly the capacity it needs.
//
// A duration or flags shared by all samples are written once, in tfhd. Composition offsets are
// signed, and are written only if at least one of them is nonzero. The overhead for one video frame
// is 108 bytes, or 112 with a composition offset.
func Chunk(dst []byte, seq, track uint32, dts int64, samples []Sample) []byte {
	l := newLayout(samples)
	if need := len(dst) + l.moofSize + boxHeader + l.payloadSize; cap(dst) < need {
		dst = append(make([]byte, 0, need), dst...)
	}
	b := appendBoxHeader(dst, l.moofSize, "moof")

	b = appendBoxHeader(b, mfhdSize, "mfhd")
	b = appendUint32s(b, 0, seq) // version and flags are 0

	b = appendBoxHeader(b, l.trafSize, "traf")

	b = appendBoxHeader(b, l.tfhdSize(), "tfhd")
	b = appendUint32s(b, l.tfhdFlags, track)
	if l.tfhdFlags&tfhdDefaultDuration != 0 {
		b = appendUint32s(b, uint32(samples[0].Duration))
	}
	if l.tfhdFlags&tfhdDefaultFlags != 0 {
		b = appendUint32s(b, samples[0].flags())
	}

	b = appendBoxHeader(b, tfdtSize, "tfdt")
	b = appendUint32s(b, 1<<24) // version 1: 64 bits
	b = binary.BigEndian.AppendUint64(b, uint64(dts))

	b = appendBoxHeader(b, l.trunSize, "trun")
	b = appendUint32s(b, 1<<24|l.trunFlags) // version 1: signed offsets
	// The sample count, and the offset of the first payload from the start of the moof box.
	b = appendUint32s(b, uint32(len(samples)), uint32(l.moofSize+boxHeader))
	for i := range samples {
		b = samples[i].appendTrunEntry(b, l.trunFlags)
	}

	b = appendBoxHeader(b, boxHeader+l.payloadSize, "mdat")
	for i := range samples {
		b = append(b, samples[i].Payload...)
	}
	return b
}

func (s *Sample) flags() uint32 {
	if s.Sync {
		return syncFlags
	}
	return nonSyncFlags
}

// appendTrunEntry appends the sample's trun entry.
func (s *Sample) appendTrunEntry(b []byte, flags uint32) []byte {
	if flags&trunDuration != 0 {
		b = appendUint32s(b, uint32(s.Duration))
	}
	b = appendUint32s(b, uint32(len(s.Payload)))
	if flags&trunSampleFlags != 0 {
		b = appendUint32s(b, s.flags())
	}
	if flags&trunOffset != 0 {
		b = appendUint32s(b, uint32(int32(s.Offset)))
	}
	return b
}

// appendBoxHeader appends the header of a box.
func appendBoxHeader(b []byte, size int, name string) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(size)), name...)
}

// appendUint32s appends 32-bit fields.
func appendUint32s(b []byte, fields ...uint32) []byte {
	for _, v := range fields {
		b = binary.BigEndian.AppendUint32(b, v)
	}
	return b
}
