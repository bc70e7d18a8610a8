package rtsp

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/bluenviron/gortsplib/v4/pkg/format/rtpav1"
	"github.com/bluenviron/gortsplib/v4/pkg/format/rtph264"
	"github.com/bluenviron/gortsplib/v4/pkg/format/rtph265"
	"github.com/bluenviron/gortsplib/v4/pkg/format/rtpmpeg1audio"
	"github.com/bluenviron/gortsplib/v4/pkg/format/rtpmpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/av1"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
	"github.com/pion/rtp"

	"shoal/internal/media"
	"shoal/internal/media/codec"
)

const (
	// maxPayload keeps a packet within the minimum IPv6 MTU.
	maxPayload = 1200

	videoPayloadType, audioPayloadType = 96, 97
)

// packetizer splits an MP4 sample into RTP packets. The caller uses only their payloads and marker
// bits.
type packetizer func(sample []byte, key bool) ([]*rtp.Packet, error)

// formatOf returns the RTP format of a codec.
func formatOf(c media.Codec) (format.Format, packetizer, error) {
	switch c := c.(type) {
	case *codec.H264:
		sps, pps := c.ParameterSets()
		e := &rtph264.Encoder{PayloadMaxSize: maxPayload, PacketizationMode: 1}
		f := &format.H264{PayloadTyp: videoPayloadType, PacketizationMode: 1, SPS: sps[0], PPS: pps[0]}
		return f, nalPacketizer(slices.Concat(sps, pps), e.Encode), e.Init()
	case *codec.H265:
		entry := c.SampleEntry().(*codecs.H265)
		e := &rtph265.Encoder{PayloadMaxSize: maxPayload}
		f := &format.H265{PayloadTyp: videoPayloadType, VPS: entry.VPS, SPS: entry.SPS, PPS: entry.PPS}
		return f, nalPacketizer(c.ParameterSets(), e.Encode), e.Init()
	case *codec.AV1:
		e := &rtpav1.Encoder{PayloadMaxSize: maxPayload}
		return &format.AV1{PayloadTyp: videoPayloadType}, func(sample []byte, _ bool) ([]*rtp.Packet, error) {
			var units av1.Bitstream
			if err := units.Unmarshal(sample); err != nil {
				return nil, err
			}
			return e.Encode(units)
		}, e.Init()
	case *codec.AAC:
		config := c.SampleEntry().(*codecs.MPEG4Audio).Config
		// The field lengths, in bits, are those of the mode AAC-hbr (RFC 3640, section 3.3.6).
		e := &rtpmpeg4audio.Encoder{PayloadMaxSize: maxPayload, SizeLength: 13, IndexLength: 3, IndexDeltaLength: 3}
		f := &format.MPEG4Audio{PayloadTyp: audioPayloadType, Config: &config, SizeLength: 13, IndexLength: 3, IndexDeltaLength: 3}
		return f, framePacketizer(e.Encode), e.Init()
	case *codec.MP3:
		e := &rtpmpeg1audio.Encoder{PayloadMaxSize: maxPayload}
		return &format.MPEG1Audio{}, framePacketizer(e.Encode), e.Init()
	case *codec.Opus:
		return &format.Opus{PayloadTyp: audioPayloadType, ChannelCount: c.Channels()}, func(sample []byte, _ bool) ([]*rtp.Packet, error) {
			return []*rtp.Packet{{Payload: sample}}, nil
		}, nil
	}
	return nil, nil, fmt.Errorf("%s cannot be sent over RTSP", c.Name())
}

// nalPacketizer returns the packetizer for H.264 or H.265. It repeats the parameter sets before
// each keyframe, so that they can change during a session.
func nalPacketizer(parameters [][]byte, encode func([][]byte) ([]*rtp.Packet, error)) packetizer {
	return func(sample []byte, isKeyframe bool) ([]*rtp.Packet, error) {
		var units [][]byte
		if isKeyframe {
			units = slices.Clone(parameters)
		}
		// Split the NAL units by hand, because mediacommon's AVCC parser refuses frames with many
		// slices.
		for len(sample) > 4 {
			size := int64(binary.BigEndian.Uint32(sample))
			sample = sample[4:]                        // each unit follows its 4-byte size
			if size < 2 || size > int64(len(sample)) { // too short for a header and content, or truncated
				break
			}
			units, sample = append(units, sample[:size]), sample[size:]
		}
		if len(units) == 0 {
			return nil, nil
		}
		return encode(units)
	}
}

func framePacketizer(encode func([][]byte) ([]*rtp.Packet, error)) packetizer {
	return func(sample []byte, _ bool) ([]*rtp.Packet, error) { return encode([][]byte{sample}) }
}
