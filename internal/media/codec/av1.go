package codec

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/av1"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"shoal/internal/media"
)

const (
	av1CHeaderSize = 4
	// maxSequenceHeader is several times the largest header that the syntax allows.
	maxSequenceHeader = 2 << 10
)

// AV1 errors. They are wrapped with the cause.
var (
	ErrAV1Config = errors.New("invalid AV1 configuration")
	ErrAV1Unit   = errors.New("corrupt AV1 temporal unit")
)

// AV1 describes an AV1 stream by its sequence header. It is immutable.
type AV1 struct {
	header []byte // payload of the sequence header OBU
	info   av1.SequenceHeader
	config []byte
	entry  codecs.AV1
}

var _ media.Codec = (*AV1)(nil)

// NewAV1 returns the codec for a sequence header OBU, with or without a size field, or for a
// temporal unit that contains one. The error wraps ErrAV1Config.
func NewAV1(obus []byte) (*AV1, error) {
	for len(obus) > 0 {
		o, rest, err := cutOBU(obus)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrAV1Config, err)
		}
		if o.kind() == obuSequenceHeader {
			return newAV1(o.payload)
		}
		obus = rest
	}
	return nil, fmt.Errorf("%w: missing sequence header", ErrAV1Config)
}

// ParseAV1 reads an AV1CodecConfigurationRecord (AV1 ISOBMFF binding, section 2.3). Only its
// sequence header is used. The error wraps ErrAV1Config.
func ParseAV1(av1C []byte) (*AV1, error) {
	// The first byte, 0x81, is a marker bit followed by version 1.
	if len(av1C) < av1CHeaderSize || av1C[0] != 0x81 {
		return nil, fmt.Errorf("%w: not an av1C record", ErrAV1Config)
	}
	return NewAV1(av1C[av1CHeaderSize:])
}

// newAV1 returns the codec for the payload of a sequence header OBU. An OBU (open bitstream unit)
// is AV1's basic packet. Its type is stored in its first byte, shifted left by three bits.
func newAV1(header []byte) (*AV1, error) {
	if len(header) > maxSequenceHeader {
		return nil, fmt.Errorf("%w: sequence header too large (%d bytes)", ErrAV1Config, len(header))
	}
	c := &AV1{header: bytes.Clone(header)}
	// mediacommon's parser rejects some optional timing fields, so it gets an OBU without them.
	c.entry.SequenceHeader = append([]byte{obuSequenceHeader << 3}, withoutAV1Timing(header)...)
	if err := c.info.Unmarshal(c.entry.SequenceHeader); err != nil {
		return nil, fmt.Errorf("%w: parse sequence header: %w", ErrAV1Config, err)
	}
	if c.info.SeqProfile > 2 || c.Width() > maxSide || c.Height() > maxSide {
		return nil, fmt.Errorf("%w: profile %d at %dx%d", ErrAV1Config, c.info.SeqProfile, c.Width(), c.Height())
	}
	// Build the av1C record: four bytes of profile, level and flags, followed by the sequence
	// header.
	color, flags := &c.info.ColorConfig, byte(0)
	flagBits := []bool{c.info.SeqTier[0], color.HighBitDepth, color.TwelveBit, color.MonoChrome, color.SubsamplingX, color.SubsamplingY}
	for _, set := range flagBits {
		flags <<= 1
		if set {
			flags |= 1
		}
	}
	c.config = []byte{0x81, c.info.SeqProfile<<5 | c.info.SeqLevelIdx[0], flags<<2 | byte(color.ChromaSamplePosition), 0}
	c.config = obu{header: []byte{obuSequenceHeader << 3}, payload: header}.appendTo(c.config)
	return c, nil
}

// Kind returns media.Video.
func (c *AV1) Kind() media.Kind { return media.Video }

// Name returns "AV1".
func (c *AV1) Name() string { return "AV1" }

// RFC6381 returns a string such as "av01.0.04M.08" (AV1 ISOBMFF binding, section 5).
func (c *AV1) RFC6381() string {
	_, depth := c.PixelFormat()
	// The top bit of the av1C record's third byte is the tier: M for main, H for high.
	return fmt.Sprintf("av01.%d.%02d%c.%02d", c.info.SeqProfile, c.info.SeqLevelIdx[0], "MH"[c.config[2]>>7], depth)
}

// Config returns the av1C record, with the sequence header.
func (c *AV1) Config() []byte { return c.config }

// SampleEntry returns a simplified sequence header that mediacommon can parse. Decoders need the
// original sequence header, which Config returns.
func (c *AV1) SampleEntry() codecs.Codec { return &c.entry }

// FrameTicks returns 0. Few encoders declare a frame rate in the sequence header.
func (c *AV1) FrameTicks(uint32) int64 { return 0 }

// Silence returns nil.
func (c *AV1) Silence() []byte { return nil }

// Width returns the largest frame width in pixels.
func (c *AV1) Width() int { return c.info.Width() }

// Height returns the largest frame height in pixels.
func (c *AV1) Height() int { return c.info.Height() }

// DisplayWidth returns Width: AV1 has square pixels.
func (c *AV1) DisplayWidth() int { return c.Width() }

// PixelFormat returns the chroma subsampling, such as "4:2:0", and the bits per sample.
func (c *AV1) PixelFormat() (chroma string, depth int) {
	// format is an index into chromaNames: 0 for 4:0:0, 1 for 4:2:0, 2 for 4:2:2 and 3 for 4:4:4.
	color, format := &c.info.ColorConfig, 3
	switch {
	case color.MonoChrome:
		format = 0
	case color.SubsamplingY:
		format = 1
	case color.SubsamplingX:
		format = 2
	}
	return chromaNames[format], color.BitDepth
}
