package codec

import (
	"errors"
	"fmt"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"shoal/internal/media"
)

const (
	opusRate = 48000
	// A frame lasts at least 2.5 ms.
	minOpusSamples = opusRate / 400
	// A packet holds at most 120 ms (RFC 6716, section 3.2.5), in 48 frames of 1,275 bytes.
	maxOpusSamples = 120 * opusRate / 1000
	maxOpusPacket  = 64 << 10
)

// Opus errors. They are wrapped with the cause.
var (
	ErrOpusConfig = errors.New("invalid Opus configuration")
	ErrOpusUnit   = errors.New("corrupt Opus packet")
)

// Opus describes a mono or stereo Opus stream (RFC 6716). It is immutable.
type Opus struct {
	entry   codecs.Opus
	config  []byte
	silence []byte
}

var _ media.Codec = (*Opus)(nil)

// NewOpus returns the codec for 1 or 2 channels. The error wraps ErrOpusConfig.
func NewOpus(channels int) (*Opus, error) {
	if channels != 1 && channels != 2 {
		return nil, fmt.Errorf("%w: %d channels are not supported; set the encoder to mono or stereo", ErrOpusConfig, channels)
	}
	return &Opus{
		entry: codecs.Opus{ChannelCount: channels},
		// Version, channels, pre-skip 312, 48 kHz, no gain, mapping family 0.
		config: []byte{0, byte(channels), 0x01, 0x38, 0, 0, 0xbb, 0x80, 0, 0, 0},
		// One 20 ms fullband CELT frame with its silence flag set.
		silence: []byte{0xf8 | byte(channels-1)<<2, 0xff, 0xfe},
	}, nil
}

// ParseOpus reads an identification header (RFC 7845, section 5.1) or the content of a dOps box.
// The error wraps ErrOpusConfig.
func ParseOpus(config []byte) (*Opus, error) {
	if len(config) >= 8 && string(config[:8]) == "OpusHead" {
		config = config[8:]
	}
	if len(config) < 11 {
		return nil, fmt.Errorf("%w: header too short", ErrOpusConfig)
	}
	channels, family := int(config[1]), config[10]
	// A mapping family other than 0 is accepted only if its stream count, in byte 11, is 1. More
	// than two channels are left for NewOpus to reject.
	hasOneStream := len(config) >= 12 && config[11] == 1
	if family != 0 && channels <= 2 && !hasOneStream {
		return nil, fmt.Errorf("%w: multistream packets are not supported; use channel mapping family 0", ErrOpusConfig)
	}
	return NewOpus(channels)
}

// Kind returns media.Audio.
func (c *Opus) Kind() media.Kind { return media.Audio }

// Name returns "Opus".
func (c *Opus) Name() string { return "Opus" }

// RFC6381 returns "opus".
func (c *Opus) RFC6381() string { return "opus" }

// Config returns the content of the dOps box.
func (c *Opus) Config() []byte { return c.config }

// SampleEntry returns the codec's description for an init segment.
func (c *Opus) SampleEntry() codecs.Codec { return &c.entry }

// FrameTicks returns 20 ms, the duration of Silence. Access returns the duration of a real packet.
func (c *Opus) FrameTicks(timescale uint32) int64 { return int64(timescale) / 50 }

// Access reads one packet. The error wraps ErrOpusUnit.
func (c *Opus) Access(data []byte) (media.ParsedUnit, error) {
	samples := opus.PacketDuration2(data)
	if samples <= 0 || samples > maxOpusSamples || len(data) > maxOpusPacket {
		return media.ParsedUnit{}, fmt.Errorf("%w: %d samples in %d bytes", ErrOpusUnit, samples, len(data))
	}
	return media.ParsedUnit{Payload: data, Key: true, Samples: samples}, nil
}

// Silence returns 20 ms of silence. The caller must not modify it.
func (c *Opus) Silence() []byte { return c.silence }

// SilenceWithin returns the longest silent frame of at most the given number of samples, and its
// number of samples. Frames last 2.5, 5, 10 or 20 ms. The caller must not modify the frame.
// If the limit is below 2.5 ms, the result is still a frame of 2.5 ms.
func (c *Opus) SilenceWithin(limit int64) (frame []byte, samples int64) {
	frame, samples = c.silence, c.FrameTicks(opusRate)
	for samples > max(limit, minOpusSamples) {
		// The next lower configuration has half the duration (RFC 6716, section 3.1).
		// The configuration number is in the top five bits of the first byte.
		frame = []byte{frame[0] - 1<<3, frame[1], frame[2]}
		samples /= 2
	}
	return frame, samples
}

// SampleRate returns 48,000, the clock rate of every Opus stream.
func (c *Opus) SampleRate() int { return opusRate }

// Channels returns 1 or 2.
func (c *Opus) Channels() int { return c.entry.ChannelCount }
