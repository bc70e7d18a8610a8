package encoder

import (
	"errors"
	"fmt"
	"time"

	"shoal/internal/simulate/stamp"
)

// marker inserts numbered send-time marks into the frames of one Publisher.Run.
type marker struct {
	lengthSize int // size of a NAL unit's length prefix, from the avcC
	seq        map[Type]uint32
}

func newMarker() *marker { return &marker{lengthSize: 4, seq: map[Type]uint32{}} }

// errNAL means that a video tag's NAL unit lengths are inconsistent with its size.
var errNAL = errors.New("NAL unit length exceeds the tag size")

// mark returns the tag with a mark in its access unit. Tags other than H.264 and AAC frames are
// returned unchanged.
func (m *marker) mark(t Tag, now time.Time) (Tag, error) {
	switch {
	case t.isH264() && t.IsHeader():
		const lengthSizeAt = 5 + 4 // the tag's 5-byte header, plus the field's offset in the avcC
		if len(t.Data) > lengthSizeAt {
			m.lengthSize = int(t.Data[lengthSizeAt]&3) + 1
		}
	case t.isH264() && t.IsFrame():
		at, err := firstSlice(t.Data, m.lengthSize)
		if err != nil {
			return t, fmt.Errorf("timestamp frame: %w", err)
		}
		// Insert the mark at that offset as an SEI NAL unit, after a big-endian length prefix.
		b := append(make([]byte, 0, len(t.Data)+m.lengthSize+stamp.SEILen), t.Data[:at]...)
		for i := m.lengthSize - 1; i >= 0; i-- {
			b = append(b, byte(stamp.SEILen>>(8*i)))
		}
		b = m.next(t.Type, stamp.Video, now).AppendSEI(b)
		t.Data = append(b, t.Data[at:]...)
	case t.isAAC() && t.IsFrame():
		// Insert the mark between the tag's 2-byte header and the AAC frame.
		b := append(make([]byte, 0, len(t.Data)+stamp.DSELen), t.Data[:2]...)
		b = m.next(t.Type, stamp.Audio, now).AppendDSE(b)
		t.Data = append(b, t.Data[2:]...)
	}
	return t, nil
}

func (m *marker) next(t Type, kind stamp.Kind, now time.Time) stamp.Mark {
	n := m.seq[t]
	m.seq[t] = n + 1
	return stamp.Mark{Kind: kind, Sent: now, Seq: n}
}

// firstSlice returns the offset at which an SEI can be inserted: before the first NAL unit that is
// not an access unit delimiter, SPS or PPS (ITU-T H.264, 7.4.1.2.3).
func firstSlice(b []byte, lengthSize int) (int, error) {
	const sps, delimiter = 7, 9
	for off := 5; off+lengthSize < len(b); { // the NAL units follow the tag's 5-byte header
		var n int64
		for _, c := range b[off : off+lengthSize] {
			n = n<<8 | int64(c)
		}
		if kind := b[off+lengthSize] & 0x1f; kind < sps || kind > delimiter {
			return off, nil
		}
		if n > int64(len(b)-off-lengthSize) {
			break
		}
		off += lengthSize + int(n)
	}
	return 0, fmt.Errorf("%w of %d bytes", errNAL, len(b))
}
