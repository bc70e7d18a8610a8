package codec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h265"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"shoal/internal/media"
)

const (
	hvcCHeaderSize = 23
	// maxH265Sets limits the parameter sets of each type. It is the number of possible PPS
	// identifiers. The VPS and the SPS have fewer identifiers.
	maxH265Sets = 64
	// maxSide bounds the width and height of H.265 and AV1 video, in pixels.
	maxSide = 16 * maxMacroblocks
)

// H.265 errors. They are wrapped with the cause.
var (
	ErrH265Config = errors.New("invalid H.265 configuration")
	ErrH265Unit   = errors.New("corrupt H.265 access unit")
)

// h265Sets holds the VPS, SPS and PPS NAL units, in that order.
// These are the video, sequence and picture parameter sets, which a decoder needs before any frame.
type h265Sets [3][][]byte

// add records nal if it is a new parameter set of the base layer. It keeps one set more than
// maxH265Sets allows, so that newH265 can reject the excess.
func (s *h265Sets) add(nal []byte) {
	if t := h265Type(nal); t >= h265.NALUType_VPS_NUT && t <= h265.NALUType_PPS_NUT && h265BaseLayer(nal) {
		if list := &s[t-h265.NALUType_VPS_NUT]; len(*list) <= maxH265Sets && !containsSet(*list, nal) {
			*list = append(*list, nal)
		}
	}
}

// H265 is a set of H.265 parameters (ITU-T H.265, ISO/IEC 14496-15). It is immutable.
type H265 struct {
	sets   h265Sets
	info   h265.SPS // parsed form of the first SPS
	config []byte
	entry  codecs.H265
}

var _ media.Codec = (*H265)(nil)

// NewH265 returns the codec for three parameter sets, each a NAL unit without length or start
// code. They are copied. The error wraps ErrH265Config.
func NewH265(vps, sps, pps []byte) (*H265, error) {
	var sets h265Sets
	for _, nal := range [][]byte{vps, sps, pps} {
		sets.add(nal)
	}
	return newH265(sets)
}

// H265FromAccessUnit returns the codec for the parameter sets in an access unit, which may be Annex
// B or length-prefixed. The error wraps ErrH265Config.
func H265FromAccessUnit(data []byte) (*H265, error) {
	var sets h265Sets
	for nal := range nalUnits(new(H265Framer).Reframe(data)) {
		sets.add(nal)
	}
	return newH265(sets)
}

// ParseH265 reads an HEVCDecoderConfigurationRecord (ISO/IEC 14496-15, section 8.3.3.1). Only its
// parameter sets are used. The error wraps ErrH265Config.
func ParseH265(hvcC []byte) (*H265, error) {
	if len(hvcC) < hvcCHeaderSize {
		return nil, fmt.Errorf("%w: hvcC record too short (%d bytes)", ErrH265Config, len(hvcC))
	}
	var sets h265Sets
	rest := hvcC[hvcCHeaderSize:]
	// The header's last byte is the number of arrays. Each array has a type byte, a two-byte count
	// and that many NAL units.
	for range hvcC[hvcCHeaderSize-1] {
		var nals [][]byte
		ok := len(rest) >= 3
		if ok {
			nals, rest, ok = readSets(rest[3:], int(binary.BigEndian.Uint16(rest[1:])))
		}
		if !ok {
			return nil, fmt.Errorf("%w: truncated hvcC record", ErrH265Config)
		}
		for _, nal := range nals {
			sets.add(nal)
		}
	}
	return newH265(sets)
}

func newH265(sets h265Sets) (*H265, error) {
	c, total := &H265{}, hvcCHeaderSize
	for i, list := range sets {
		if len(list) == 0 {
			return nil, fmt.Errorf("%w: missing VPS, SPS or PPS", ErrH265Config)
		}
		for _, nal := range list {
			total += 5 + len(nal) // at most 5 bytes of array header and length in the hvcC record
		}
		if len(list) > maxH265Sets || total > maxParameterSetBytes {
			return nil, fmt.Errorf("%w: parameter sets too many or too large", ErrH265Config)
		}
		c.sets[i] = cloneAll(list)
	}
	c.entry = codecs.H265{VPS: c.sets[0][0], SPS: c.sets[1][0], PPS: c.sets[2][0]}
	if err := c.info.Unmarshal(c.entry.SPS); err != nil {
		return nil, fmt.Errorf("%w: parse SPS: %w", ErrH265Config, err)
	}
	if c.info.ChromaFormatIdc > 3 || c.info.BitDepthLumaMinus8 > 7 || c.info.BitDepthChromaMinus8 > 7 {
		return nil, fmt.Errorf("%w: invalid chroma format or bit depth", ErrH265Config)
	}
	if w, h := c.Width(), c.Height(); w <= 0 || h <= 0 || w > maxSide || h > maxSide {
		return nil, fmt.Errorf("%w: invalid resolution %dx%d", ErrH265Config, w, h)
	}
	c.config = c.encodeHVCC()
	return c, nil
}

// encodeHVCC writes the hvcC record, so that equal parameters have equal records.
func (c *H265) encodeHVCC() []byte {
	// The record starts with version 1, and the 12 bytes of general profile, tier and level in the SPS.
	b, sps := []byte{1}, rbspReader{data: c.entry.SPS[2:]} // without the 2-byte NAL header
	sps.next()                                             // skip the byte with the VPS ID and the number of sub-layers
	for range 12 {
		v, _ := sps.next()
		b = append(b, v)
	}
	// This byte holds numTemporalLayers in bits 3 to 5 and temporalIdNested in bit 2. The value 3
	// in its lowest two bits declares NAL unit lengths of 4 bytes.
	layers := (c.info.MaxSubLayersMinus1+1)&7<<3 | 3
	if c.info.TemporalIDNestingFlag {
		layers |= 4
	}
	// The fields are spatial segmentation and parallelism (both 0), the chroma format, the two bit
	// depths, the frame rate (0, unspecified), layers and the number of arrays. Reserved bits are
	// 1.
	b = append(b, 0xf0, 0, 0xfc, 0xfc|byte(c.info.ChromaFormatIdc), 0xf8|byte(c.info.BitDepthLumaMinus8),
		0xf8|byte(c.info.BitDepthChromaMinus8), 0, 0, layers, byte(len(c.sets)))
	for i, list := range c.sets {
		// Each array starts with its NAL unit type and a two-byte count. The top bit,
		// array_completeness, says that the array has all sets of that type.
		b = append(b, 0x80|byte(h265.NALUType_VPS_NUT)+byte(i), 0, byte(len(list)))
		for _, nal := range list {
			b = append(binary.BigEndian.AppendUint16(b, uint16(len(nal))), nal...)
		}
	}
	return b
}

// Kind returns media.Video.
func (c *H265) Kind() media.Kind { return media.Video }

// Name returns "H.265".
func (c *H265) Name() string { return "H.265" }

// RFC6381 returns a string such as "hvc1.1.6.L93.B0" (ISO/IEC 14496-15, annex E.3).
func (c *H265) RFC6381() string {
	// In the hvcC record, byte 1 holds the profile space, tier and profile, bytes 2 to 5 the
	// compatibility flags, bytes 6 to 11 the constraint flags, and byte 12 the level.
	b := c.config
	var s strings.Builder
	profileSpace := [...]string{"", "A", "B", "C"}[b[1]>>6]
	tier := "LH"[b[1]>>5&1]
	profile := b[1] & 31
	compatibility := bits.Reverse32(binary.BigEndian.Uint32(b[2:]))
	level := b[12]
	fmt.Fprintf(&s, "hvc1.%s%d.%X.%c%d", profileSpace, profile, compatibility, tier, level)
	// The string omits trailing constraint bytes that are zero, but keeps at least one byte.
	constraints := b[6:12]
	for len(constraints) > 1 && constraints[len(constraints)-1] == 0 {
		constraints = constraints[:len(constraints)-1]
	}
	for _, v := range constraints {
		fmt.Fprintf(&s, ".%02X", v)
	}
	return s.String()
}

// Config returns the hvcC record, with all parameter sets.
func (c *H265) Config() []byte { return c.config }

// SampleEntry returns the first parameter set of each type.
func (c *H265) SampleEntry() codecs.Codec { return &c.entry }

// FrameTicks returns the frame duration that the SPS declares, or 0.
func (c *H265) FrameTicks(timescale uint32) int64 { return frameTicks(c.FrameRate(), timescale) }

// Silence returns nil.
func (c *H265) Silence() []byte { return nil }

// Width returns the cropped width in pixels.
func (c *H265) Width() int { return c.info.Width() }

// Height returns the cropped height in pixels.
func (c *H265) Height() int { return c.info.Height() }

// FrameRate returns the frames per second that the SPS declares, or 0.
func (c *H265) FrameRate() float64 { return plausibleRate(c.info.FPS()) }

// ParameterSets returns all VPS, SPS and PPS NAL units. The caller must not modify them.
func (c *H265) ParameterSets() [][]byte { return slices.Concat(c.sets[:]...) }

// SampleAspectRatio returns the shape of a pixel, which is 1:1 unless the SPS declares a valid
// ratio.
func (c *H265) SampleAspectRatio() (width, height int) {
	vui := c.info.VUI
	if vui == nil || !vui.AspectRatioInfoPresentFlag {
		return 1, 1
	}
	return aspectRatio(vui.AspectRatioIdc, vui.SarWidth, vui.SarHeight, c.Width())
}

// DisplayWidth returns the displayed width in square pixels. The displayed height equals Height.
func (c *H265) DisplayWidth() int {
	w, h := c.SampleAspectRatio()
	return (c.Width()*w + h/2) / h
}

// PixelFormat returns the chroma subsampling, such as "4:2:0", and the bits per sample.
func (c *H265) PixelFormat() (chroma string, depth int) {
	return chromaNames[c.info.ChromaFormatIdc], 8 + int(max(c.info.BitDepthLumaMinus8, c.info.BitDepthChromaMinus8))
}

func plausibleRate(fps float64) float64 {
	if fps >= minFrameRate && fps <= maxFrameRate {
		return fps
	}
	return 0
}

func frameTicks(fps float64, timescale uint32) int64 {
	if fps == 0 {
		return 0
	}
	return int64(math.Round(float64(timescale) / fps))
}
