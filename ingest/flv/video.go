package flv

import (
	"cmp"

	"shoal/internal/media"
)

// Legacy video codecs (FLV, E.4.3.1, CodecID). 12 to 14 are unofficial extensions that some
// encoders and servers use.
const codecAVC, codecHEVC = 7, 12

var legacyVideoNames = map[byte]string{
	1: "JPEG", 2: "Sorenson H.263", 3: "Screen Video", 4: "VP6", 5: "VP6 with alpha", 6: "Screen Video 2",
	8: "H.263", 9: "MPEG-4 Part 2", 13: "legacy FLV AV1", 14: "H.266",
}

// Enhanced video codecs (E-RTMP, VideoFourCc).
var (
	fourCCAVC          = fourCC{'a', 'v', 'c', '1'}
	fourCCHEVC         = fourCC{'h', 'v', 'c', '1'}
	fourCCAV1          = fourCC{'a', 'v', '0', '1'}
	enhancedVideoNames = map[fourCC]string{{'v', 'v', 'c', '1'}: "H.266", {'v', 'p', '0', '8'}: "VP8", {'v', 'p', '0', '9'}: "VP9"}
)

const (
	frameCommand      = 5 // frame type "video info/command frame" (FLV, E.4.3.1)
	exFramesX         = 3 // coded frames without a composition time (E-RTMP, VideoPacketType)
	exMetadata        = 4
	exMPEG2TS         = 5
	exVideoMultitrack = 6
)

// readVideo reads the header of a video tag and appends a tag for each track in it.
func readVideo(tags []tag, b []byte) ([]tag, error) {
	if len(b) < 1 {
		return nil, malformed("empty video tag")
	}
	if b[0]&0x80 != 0 { // E-RTMP, IsExVideoHeader
		return readEnhancedVideo(tags, b)
	}
	return readLegacyVideo(tags, b)
}

// readEnhancedVideo is readVideo for an enhanced tag. Its first byte has the frame type in the three
// bits below the top one, and the packet type in the low four.
func readEnhancedVideo(tags []tag, b []byte) ([]tag, error) {
	kind, rest, err := skipModEx(b[0]&0x0f, b[1:])
	if err != nil {
		return tags, err
	}
	if b[0]>>4&7 == frameCommand { // a command or metadata
		return tags, nil
	}
	return appendEnhanced(tags, kind, kind == exVideoMultitrack, rest)
}

// readLegacyVideo is readVideo for a legacy tag. Its first byte has the frame type in the high four
// bits, and the codec ID in the low four.
func readLegacyVideo(tags []tag, b []byte) ([]tag, error) {
	if b[0]>>4 == frameCommand {
		return tags, nil
	}
	t := tag{codec: fourCCAVC}
	switch id := b[0] & 0x0f; id {
	case codecAVC:
	case codecHEVC:
		t.codec = fourCCHEVC
	default:
		return nil, &UnsupportedError{media.Video, cmp.Or(legacyVideoNames[id], "an unknown codec")}
	}
	if len(b) < 5 {
		return nil, malformed("truncated AVC tag header")
	}
	// AVCPacketType has the values of the first three enhanced packet types.
	t.packetType, t.offset, t.data = b[1], int24(b[2:]), b[5:]
	if t.packetType > exSequenceEnd {
		return nil, malformed("unknown AVC packet type")
	}
	switch t.packetType {
	case exCodedFrames:
		t.packetType = exFramesX // the composition time is already in t.offset, not in t.data
	case exSequenceEnd:
		return tags, nil
	}
	return append(tags, t), nil
}
