package cmaf

import (
	"encoding/binary"
	"slices"
)

// visualEntrySize is the length of a VisualSampleEntry's fields (ISO/IEC 14496-12, section 12.1.3).
const visualEntrySize = 78

// withConfig replaces the codec configuration record (hvcC or av1C) in a sequence of MP4 boxes. The
// records that the fmp4 package writes are inexact. It leaves out the H.265 tier and any additional
// parameter sets, copies emulation prevention bytes into the constraint flags, and accepts only a
// simplified AV1 sequence header. The input comes from the fmp4 package and is trusted, so box
// sizes are not checked.
func withConfig(boxes, record []byte) (out []byte) {
	for len(boxes) > 0 {
		size, name := binary.BigEndian.Uint32(boxes), string(boxes[4:boxHeader])
		body := boxes[boxHeader:size]
		switch name {
		case "moov", "trak", "mdia", "minf", "stbl":
			body = withConfig(body, record)
		case "stsd":
			// The entries follow 8 bytes of version, flags and count.
			body = slices.Concat(body[:8], withConfig(body[8:], record))
		case "hvc1", "av01":
			body = slices.Concat(body[:visualEntrySize], withConfig(body[visualEntrySize:], record))
		case "hvcC", "av1C":
			body = record
		}
		out = append(appendBoxHeader(out, boxHeader+len(body), name), body...)
		boxes = boxes[size:]
	}
	return out
}
