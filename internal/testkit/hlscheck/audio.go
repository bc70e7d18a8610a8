package hlscheck

import (
	"github.com/Eyevinn/mp4ff/mp4"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
)

// objectTypeAAC is the objectTypeIndication of MPEG-4 audio (ISO/IEC 14496-1, table 5). Shoal uses
// the others only for MP3.
const objectTypeAAC = 0x40

// audioFrameTicks returns a function that gives the number of samples to which a frame decodes, or
// nil for an unknown codec. Browsers play that many, whatever duration the container declares.
func audioFrameTicks(stsd *mp4.StsdBox) func(frame []byte) uint32 {
	switch {
	case len(stsd.Children) > 0 && stsd.Children[0].Type() == "Opus":
		return func(frame []byte) uint32 { return uint32(opus.PacketDuration2(frame)) }
	case stsd.Mp4a == nil || stsd.Mp4a.Esds == nil:
		return nil
	case stsd.Mp4a.Esds.DecConfigDescriptor.ObjectType == objectTypeAAC:
		return func([]byte) uint32 { return 1024 }
	}
	return mp3FrameTicks
}

// mp3FrameTicks reads the version bit: MPEG-2 and 2.5 have frames half as long as MPEG-1.
func mp3FrameTicks(frame []byte) uint32 {
	if len(frame) > 1 && frame[1]&0x08 == 0 {
		return 576
	}
	return 1152
}
