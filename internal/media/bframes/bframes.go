// Package bframes computes the presentation end time of video with B-frames. Such video is
// reordered, so its presentation ends later than its decoding.
package bframes

import (
	"encoding/binary"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"shoal/internal/media"
)

// IsPadded reports whether ingest pads the end of a run in this codec. A run is a stretch of video
// with continuous timestamps. Padding repeats the last frame until the decode time has caught up
// with the presentation time. If the codec is not padded, the next run must start after the last
// presentation time.
func IsPadded(c media.Codec) bool {
	_, ok := c.SampleEntry().(*codecs.H264)
	return ok
}

// CompositionOffset returns how much later a chunk's video frame is presented than decoded, in the
// track's timescale. The chunk must have the layout that segmenter/cmaf writes. The result is 0 if
// the chunk has no offset.
func CompositionOffset(chunk []byte) int64 {
	const (
		boxHeader = 8
		// trunSize is the size of a trun box with one size and one offset, at the end of the moof.
		trunSize = boxHeader + 20
		// hasOffsets is the flag that composition offsets are present (ISO/IEC 14496-12,
		// section 8.8.8).
		hasOffsets = 0x000800
	)
	if len(chunk) < boxHeader {
		return 0
	}
	u32 := binary.BigEndian.Uint32
	// A chunk starts with its moof box, and every box starts with its size and then its name.
	moofSize := int64(u32(chunk))
	if moofSize < trunSize || moofSize > int64(len(chunk)) {
		return 0
	}
	trun := chunk[moofSize-trunSize : moofSize]
	if string(trun[4:8]) != "trun" || u32(trun[8:])&hasOffsets == 0 {
		return 0
	}
	// The offset is the trun's last field, and is signed.
	return int64(int32(u32(trun[trunSize-4:])))
}
