package rtp

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/bluenviron/gortsplib/v4/pkg/format/rtpfragmented"
	"github.com/bluenviron/gortsplib/v4/pkg/format/rtpmpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/pion/rtp"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// audioSyntax depacketizes one audio codec. It returns the frames that a packet completes, if any,
// and their codec. Errors other than a *ParametersError affect only that packet.
type audioSyntax func(*rtp.Packet) ([][]byte, media.Codec, error)

// audioDepacketizer extracts compressed audio frames from RTP packets, and sends each frame as one
// ingest packet.
type audioDepacketizer struct {
	track  *Track
	decode audioSyntax
	codec  media.Codec // last declared to the sink

	// mayFragment is set for AAC, where a packet without the marker bit is a fragment. Some cameras
	// never set the bit, so such a packet is held in the unmarked field until the next packet
	// arrives. That packet's timestamp shows whether the frame continues.
	mayFragment bool
	unmarked    receivedPacket
	unmarkedPTS int64 // timestamp of the held packet
}

func (a *audioDepacketizer) write(p *rtp.Packet, pts int64, lost bool, at time.Time) error {
	// A new timestamp shows that the held packet ended its frame, unless a packet between them was
	// lost.
	heldEndsFrame := pts != a.unmarkedPTS && !lost
	if err := a.flush(heldEndsFrame); err != nil {
		return err
	}
	if a.mayFragment && !p.Marker {
		a.unmarked, a.unmarkedPTS = receivedPacket{p, at}, pts
		return nil
	}
	return a.writeFrames(p, pts, at)
}

// flush depacketizes the held packet without a marker bit, if there is one. It sets the bit if that
// packet ends a frame.
func (a *audioDepacketizer) flush(endsFrame bool) error {
	held := a.unmarked
	a.unmarked.packet = nil
	if held.packet == nil {
		return nil
	}
	held.packet.Marker = endsFrame
	return a.writeFrames(held.packet, a.unmarkedPTS, held.at)
}

func (a *audioDepacketizer) writeFrames(p *rtp.Packet, pts int64, at time.Time) error {
	frames, c, err := a.decode(p)
	if _, fatal := errors.AsType[*ParametersError](err); fatal {
		return err
	} else if err != nil {
		a.track.countMalformed()
		return nil
	}
	rate := a.track.clock.rate
	if len(frames) > 0 && (a.codec == nil || !bytes.Equal(a.codec.Config(), c.Config())) {
		a.codec = c
		if err := a.track.send(ingest.Packet{Codec: c, Timescale: rate, DTS: pts, PTS: pts, Arrival: at}); err != nil {
			return err
		}
	}
	for _, frame := range frames {
		a.track.observe(pts, at)
		if err := a.track.send(ingest.Packet{Timescale: rate, DTS: pts, PTS: pts, Data: frame, Arrival: at}); err != nil {
			return err
		}
		pts += c.FrameTicks(rate)
	}
	return nil
}

func (a *audioDepacketizer) reordered() bool { return false }

// close drops any held packet, because it may be a fragment.
func (a *audioDepacketizer) close() {}

func aacCodec(config *mpeg4audio.AudioSpecificConfig) (media.Codec, error) {
	asc, err := config.Marshal()
	if err != nil {
		return nil, &ParametersError{media.Audio, err}
	}
	c, err := codec.ParseAAC(asc)
	if err != nil {
		return nil, &ParametersError{media.Audio, err}
	}
	return c, nil
}

// newAAC returns a depacketizer for AAC (RFC 3640).
func newAAC(f *format.MPEG4Audio) (audioSyntax, error) {
	c, err := aacCodec(f.Config)
	if err != nil {
		return nil, err
	}
	d, err := f.CreateDecoder()
	return func(p *rtp.Packet) ([][]byte, media.Codec, error) {
		frames, err := d.Decode(p)
		frames, err = ignoreIncomplete(frames, err, rtpmpeg4audio.ErrMorePacketsNeeded)
		return frames, c, err
	}, err
}

// newLATM returns a depacketizer for AAC in LATM (RFC 6416), with the configuration in the SDP or
// in the stream.
func newLATM(f *format.MPEG4AudioLATM) (audioSyntax, error) {
	var c media.Codec
	var current *mpeg4audio.StreamMuxConfig // the configuration from which c was parsed
	d, err := f.CreateDecoder()
	return func(p *rtp.Packet) (frames [][]byte, _ media.Codec, _ error) {
		data, err := d.Decode(p)
		if data, err = ignoreIncomplete(data, err, rtpfragmented.ErrMorePacketsNeeded); data == nil {
			return nil, nil, err
		}
		config := f.StreamMuxConfig
		if f.CPresent { // the configuration is in the stream
			e := mpeg4audio.AudioMuxElement{MuxConfigPresent: true, StreamMuxConfig: current}
			if err := e.Unmarshal(data); err != nil {
				return nil, nil, err
			}
			for _, programs := range e.Payloads {
				frames = append(frames, programs[0][0]) // the first program's first layer
			}
			config = e.StreamMuxConfig
		} else if frames, err = splitLATM(data); err != nil {
			return nil, nil, err
		}
		// Parse the codec parameters at the first frame, and whenever the stream has sent new ones.
		if config != current {
			current = config
			c, err = aacCodec(config.Programs[0].Layers[0].AudioSpecificConfig)
		}
		return frames, c, err
	}, err
}

// splitLATM splits data into length-prefixed frames (ISO/IEC 14496-3, PayloadLengthInfo). It does
// not consult the SDP's framing fields, because GStreamer fills them with stray bits.
func splitLATM(data []byte) (frames [][]byte, err error) {
	for len(data) > 0 {
		// The length is the sum of n bytes of 255 and one smaller byte.
		n := slices.IndexFunc(data, func(b byte) bool { return b != 255 })
		if n < 0 {
			return nil, ErrMalformed
		}
		rest := data[n:]
		frameSize := 255*n + int(rest[0])
		end := 1 + frameSize
		if frameSize == 0 || end > len(rest) {
			return nil, ErrMalformed
		}
		frames, data = append(frames, rest[1:end]), rest[end:]
	}
	return frames, nil
}

// newOpus returns a depacketizer for Opus (RFC 7587). The SDP cannot be trusted to say whether it
// is mono, and a stereo decoder plays both mono and stereo.
func newOpus() (audioSyntax, error) {
	c, err := codec.NewOpus(2)
	return func(p *rtp.Packet) ([][]byte, media.Codec, error) { return [][]byte{p.Payload}, c, nil }, err
}

// newMP3 returns a depacketizer for MP3 (RFC 2250, section 3.5). The library's decoder
// miscalculates frame sizes below 32 kHz.
func newMP3() audioSyntax {
	var partial []byte
	return func(p *rtp.Packet) (frames [][]byte, _ media.Codec, _ error) {
		earlier := partial
		partial = nil // an error drops the partial frame
		data, err := joinMP3Fragment(earlier, p.Payload)
		if err != nil {
			return nil, nil, err
		}
		frames, partial, err = splitMP3(data)
		if err != nil {
			return nil, nil, err
		}
		if len(frames) == 0 {
			return nil, nil, nil
		}
		c, err := codec.NewMP3(frames[0])
		return frames, c, err
	}
}

// joinMP3Fragment returns a payload's MP3 data, after the partial frame that it continues, if any.
func joinMP3Fragment(partial, payload []byte) ([]byte, error) {
	if len(payload) < 4 {
		return nil, ErrMalformed
	}
	// The 4-byte header ends with the offset of this fragment within its frame. It must be 0, or
	// continue the partial frame.
	switch offset := int(binary.BigEndian.Uint16(payload[2:])); offset {
	case 0:
		return payload[4:], nil
	case len(partial):
		return slices.Concat(partial, payload[4:]), nil
	}
	return nil, ErrMalformed
}

// splitMP3 returns the whole frames in data, and the start of a frame that follows them, if any.
func splitMP3(data []byte) (frames [][]byte, partial []byte, err error) {
	for len(data) > 0 {
		size, err := codec.MP3FrameSize(data)
		if err != nil {
			return nil, nil, err
		}
		if size > len(data) {
			return frames, data, nil
		}
		frames = append(frames, data[:size])
		data = data[size:]
	}
	return frames, nil, nil
}
