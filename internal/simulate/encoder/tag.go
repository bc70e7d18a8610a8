package encoder

import (
	"time"

	"shoal/internal/network/rtmp"
)

// Type is the type of an FLV tag.
type Type = rtmp.Type

// The types of tags, which are also RTMP message types (Adobe Flash Video File Format 10.1,
// section E.4.1).
const (
	Audio  = rtmp.Audio
	Video  = rtmp.Video
	Script = rtmp.Data
)

// Tag is one FLV tag. Its Data is shared and must not be modified.
type Tag struct {
	Type Type
	Time int64 // decode time in milliseconds; on the wire modulo 2^32
	Data []byte
}

// Packet is a tag and its send time.
type Packet struct {
	Tag
	Due time.Duration // relative to the first packet
}

const (
	codecH264 = 7  // low nibble of a video tag's first byte
	codecAAC  = 10 // high nibble of an audio tag's first byte
	exAudio   = 9  // high nibble of an audio tag's first byte; marks Enhanced RTMP
	frameKey  = 1  // high nibble of a video tag's first byte
	exHeader  = 8  // a bit in that nibble; marks Enhanced RTMP, with a FourCC codec
)

// IsHeader reports whether the tag is script data or a sequence header.
func (t Tag) IsHeader() bool {
	switch t.Type {
	case Script:
		return true
	case Video:
		if len(t.Data) > 0 && t.Data[0]>>4&exHeader != 0 {
			// These are the video packet types of Enhanced RTMP v2.
			const sequenceStart, metadata, mpeg2TSSequenceStart, multitrack = 0, 4, 5, 6
			kind := t.enhancedKind(multitrack)
			return kind == sequenceStart || kind == metadata || kind == mpeg2TSSequenceStart
		}
		return t.isH264() && t.Data[1] == 0 // packet type 0 is the sequence header
	case Audio:
		if len(t.Data) > 0 && t.Data[0]>>4 == exAudio {
			const sequenceStart, multichannelConfig, multitrack = 0, 4, 5 // audio packet types
			kind := t.enhancedKind(multitrack)
			return kind == sequenceStart || kind == multichannelConfig
		}
		return t.isAAC() && t.Data[1] == 0 // packet type 0 is the sequence header
	}
	return false
}

// IsFrame reports whether the tag carries a frame.
func (t Tag) IsFrame() bool {
	if t.isH264() {
		return t.Data[1] == 1 // packet type 1 is a frame, 0 the header, and 2 the end of the sequence
	}
	return len(t.Data) > 1 && (t.Type == Video || t.Type == Audio) && !t.IsHeader()
}

// IsKeyframe reports whether the tag carries a video keyframe.
func (t Tag) IsKeyframe() bool {
	// The frame type is the high nibble of the first byte, without the exHeader bit.
	return t.Type == Video && t.IsFrame() && t.Data[0]>>4&^exHeader == frameKey
}

// enhancedKind returns the packet type of an Enhanced RTMP tag, or the inner packet type of a
// multitrack tag.
func (t Tag) enhancedKind(multitrackType byte) byte {
	if t.Data[0]&0x0f == multitrackType && len(t.Data) > 1 {
		return t.Data[1] & 0x0f
	}
	return t.Data[0] & 0x0f
}

func (t Tag) isH264() bool {
	return t.Type == Video && len(t.Data) >= 5 && t.Data[0]>>4 < exHeader && t.Data[0]&0x0f == codecH264
}

func (t Tag) isAAC() bool { return t.Type == Audio && len(t.Data) >= 2 && t.Data[0]>>4 == codecAAC }
