package cmaf

import (
	"encoding/binary"
	"slices"

	"shoal/internal/media/codec"
)

// anamorphic is a codec whose pixels may not be square.
type anamorphic interface {
	SampleAspectRatio() (width, height int)
	DisplayWidth() int
}

var (
	_ anamorphic = (*codec.H264)(nil)
	_ anamorphic = (*codec.H265)(nil)
)

// withAspectRatio rewrites a sequence of MP4 boxes. It adds a pixel aspect ratio (pasp) box to the
// video track and sets the track's display width (ISO/IEC 14496-12, sections 12.1.4 and 8.3.2).
// Browsers ignore the ratio in the SPS, and the fmp4 package writes neither the pasp box nor the
// display width. The input comes from the fmp4 package and is trusted, so box sizes are not
// checked.
func withAspectRatio(boxes []byte, c anamorphic) (out []byte) {
	for len(boxes) > 0 {
		size, name := binary.BigEndian.Uint32(boxes), string(boxes[4:boxHeader])
		body := slices.Clone(boxes[boxHeader:size])
		switch name {
		case "moov", "trak", "mdia", "minf", "stbl":
			body = withAspectRatio(body, c)
		case "stsd":
			// The entries follow 8 bytes of version, flags and count.
			body = append(body[:8], withAspectRatio(body[8:], c)...)
		case "avc1", "hvc1":
			w, h := c.SampleAspectRatio()
			body = appendUint32s(appendBoxHeader(body, boxHeader+8, "pasp"), uint32(w), uint32(h))
		case "tkhd":
			// The box ends with the width and the height, as 16.16 fixed-point numbers.
			if width := body[len(body)-8:]; binary.BigEndian.Uint32(width) != 0 { // 0 for audio
				binary.BigEndian.PutUint32(width, uint32(c.DisplayWidth())<<16)
			}
		}
		out = append(appendBoxHeader(out, boxHeader+len(body), name), body...)
		boxes = boxes[size:]
	}
	return out
}
