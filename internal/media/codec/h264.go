package codec

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"shoal/internal/media"
)

const (
	// maxParameterSetBytes limits the total bytes of parameter sets, which are kept per stream
	// and written to every init segment. Real parameter sets have tens of bytes, and the syntax
	// allows about 2 KB each.
	maxParameterSetBytes = 64 << 10
	// maxSPS and maxPPS are the counts that an avcC record can hold.
	maxSPS, maxPPS = 31, 255
	// maxMacroblocks bounds the width and the height of a picture, in macroblocks of 16 pixels: no
	// level of the standard allows a side of more than 16,880 pixels, and an MP4 sample entry holds
	// 16 bits.
	maxMacroblocks = 1024
	// A frame rate outside this range is really a time base, such as 1000 for a variable rate.
	minFrameRate, maxFrameRate = 1, 240
)

// H.264 errors, which are wrapped with details.
var (
	// ErrH264Config reports an unusable avcC record or parameter set.
	ErrH264Config = errors.New("invalid H.264 configuration")
	// ErrH264Unit reports a corrupt access unit.
	ErrH264Unit = errors.New("corrupt H.264 access unit")
)

// H264 is a set of H.264 parameters (ITU-T H.264, ISO/IEC 14496-15). It is immutable.
type H264 struct {
	sps, pps  [][]byte
	info      h264.SPS // parsed form of sps[0]
	width     int
	height    int
	frameRate float64
	config    []byte
	entry     codecs.H264
	extraSets []byte // parameter sets that do not fit in entry, with 4-byte length prefixes
}

var _ media.Codec = (*H264)(nil)

// ParseH264 parses an AVCDecoderConfigurationRecord (ISO/IEC 14496-15, section 5.3.3.1), the
// payload of an FLV AVC sequence header. It copies the parameter sets and ignores anything after
// them. The record may declare NAL length prefixes of 1, 2 or 4 bytes, but Access requires 4, so
// the demuxer must convert shorter prefixes. Errors wrap ErrH264Config.
func ParseH264(avcC []byte) (*H264, error) {
	if len(avcC) < 6 {
		return nil, fmt.Errorf("%w: avcC record too short (%d bytes)", ErrH264Config, len(avcC))
	}
	if avcC[0] != 1 {
		return nil, fmt.Errorf("%w: unknown avcC version %d", ErrH264Config, avcC[0])
	}
	if avcC[4]&3 == 2 { // lengthSizeMinusOne
		return nil, fmt.Errorf("%w: NAL unit lengths of 3 bytes are not allowed", ErrH264Config)
	}
	// The low five bits of byte 5 count the SPSs. The byte after the SPSs counts the PPSs.
	sps, rest, ok := readSets(avcC[6:], int(avcC[5]&31))
	if !ok || len(rest) == 0 {
		return nil, fmt.Errorf("%w: truncated SPS", ErrH264Config)
	}
	pps, _, ok := readSets(rest[1:], int(rest[0]))
	if !ok {
		return nil, fmt.Errorf("%w: truncated PPS", ErrH264Config)
	}
	return H264FromParameterSets(sps, pps)
}

// H264FromParameterSets builds an H264 from copies of SPS and PPS NAL units without length prefixes
// or start codes. The init segment uses the first SPS and the first PPS. Errors wrap ErrH264Config.
func H264FromParameterSets(sps, pps [][]byte) (*H264, error) {
	if err := checkH264Sets(sps, pps); err != nil {
		return nil, err
	}
	c := &H264{sps: cloneAll(sps), pps: cloneAll(pps)}
	if err := c.readVideoFormat(); err != nil {
		return nil, err
	}
	c.config = c.encodeAVCC()
	c.entry = codecs.H264{SPS: c.sps[0], PPS: c.pps[0]}
	for _, s := range slices.Concat(c.sps[1:], c.pps[1:]) {
		c.extraSets = append(binary.BigEndian.AppendUint32(c.extraSets, uint32(len(s))), s...)
	}
	return c, nil
}

// checkH264Sets checks the number, types, IDs and total size of parameter sets.
func checkH264Sets(sps, pps [][]byte) error {
	if len(sps) == 0 || len(pps) == 0 {
		return fmt.Errorf("%w: missing SPS or PPS", ErrH264Config)
	}
	if len(sps) > maxSPS || len(pps) > maxPPS {
		return fmt.Errorf("%w: too many parameter sets (%d SPS, %d PPS)", ErrH264Config, len(sps), len(pps))
	}
	total := 0
	for _, s := range sps {
		total += len(s)
		if _, ok := spsID(s); nalType(s) != nalSPS || !ok {
			return fmt.Errorf("%w: invalid SPS (NAL unit type %d)", ErrH264Config, nalType(s))
		}
	}
	for _, p := range pps {
		total += len(p)
		if _, _, ok := ppsIDs(p); nalType(p) != nalPPS || !ok {
			return fmt.Errorf("%w: invalid PPS (NAL unit type %d)", ErrH264Config, nalType(p))
		}
	}
	if total > maxParameterSetBytes {
		return fmt.Errorf("%w: parameter sets too large (%d bytes)", ErrH264Config, total)
	}
	return nil
}

// readVideoFormat parses and checks the first SPS, and sets the resolution and frame rate from it.
func (c *H264) readVideoFormat() error {
	if err := c.info.Unmarshal(c.sps[0]); err != nil {
		return fmt.Errorf("%w: parse SPS: %w", ErrH264Config, err)
	}
	if c.info.PicWidthInMbsMinus1 >= maxMacroblocks || c.info.PicHeightInMapUnitsMinus1 >= maxMacroblocks {
		return fmt.Errorf("%w: width or height exceeds 16,384 pixels", ErrH264Config)
	}
	if c.info.ChromaFormatIdc > 3 || c.info.BitDepthLumaMinus8 > 6 || c.info.BitDepthChromaMinus8 > 6 {
		return fmt.Errorf("%w: invalid chroma format or bit depth", ErrH264Config)
	}
	c.width, c.height = c.info.Width(), c.info.Height()
	// The height limit is twice the width's, because interlaced video counts its height in pairs of
	// macroblocks.
	if c.width <= 0 || c.height <= 0 || c.width > 16*maxMacroblocks || c.height > 32*maxMacroblocks {
		return fmt.Errorf("%w: invalid cropped resolution %dx%d", ErrH264Config, c.width, c.height)
	}
	if f := c.info.FPS(); f >= minFrameRate && f <= maxFrameRate {
		c.frameRate = f
	}
	return nil
}

// readSets reads n parameter sets with 2-byte length prefixes, skipping empty ones.
func readSets(b []byte, n int) (sets [][]byte, rest []byte, ok bool) {
	for range n {
		if len(b) < 2 {
			return nil, nil, false
		}
		size := int(b[0])<<8 | int(b[1])
		if b = b[2:]; len(b) < size {
			return nil, nil, false
		}
		if size > 0 {
			sets = append(sets, b[:size])
		}
		b = b[size:]
	}
	return sets, b, true
}

// encodeAVCC encodes a canonical avcC record, so that equal parameters have equal records
// regardless of the encoder.
func (c *H264) encodeAVCC() []byte {
	// The header holds version 1, then the profile, constraints and level from the SPS, the NAL
	// length size minus 1, and the number of SPSs. Reserved bits are 1.
	b := []byte{1, c.sps[0][1], c.sps[0][2], c.sps[0][3], 0b11111100 | 3, 0b11100000 | byte(len(c.sps))}
	for _, s := range c.sps {
		b = append(append(b, byte(len(s)>>8), byte(len(s))), s...)
	}
	b = append(b, byte(len(c.pps)))
	for _, p := range c.pps {
		b = append(append(b, byte(len(p)>>8), byte(len(p))), p...)
	}
	switch c.info.ProfileIdc {
	case 66, 77, 88: // Baseline, Main, Extended: the record ends here
	default:
		b = append(b, 0b11111100|byte(c.info.ChromaFormatIdc), 0b11111000|byte(c.info.BitDepthLumaMinus8),
			0b11111000|byte(c.info.BitDepthChromaMinus8), 0)
	}
	return b
}

// Kind is media.Video.
func (c *H264) Kind() media.Kind { return media.Video }

// Name is "H.264".
func (c *H264) Name() string { return "H.264" }

// RFC6381 is "avc1." and profile, constraints and level in hexadecimal (RFC 6381, section 3.3).
func (c *H264) RFC6381() string { return fmt.Sprintf("avc1.%x", c.sps[0][1:4]) }

// Config is the avcC record, with NAL unit lengths of 4 bytes and all parameter sets. Equal
// parameters give equal records.
func (c *H264) Config() []byte { return c.config }

// SampleEntry implements media.Codec. The entry holds only the first SPS and PPS; Access explains
// how further parameter sets reach the decoder.
func (c *H264) SampleEntry() codecs.Codec { return &c.entry }

// FrameTicks returns the frame duration that the sequence parameter set declares (VUI timing). It
// returns 0 if there is no declaration, or if the rate is not within 1 to 240 frames per second.
func (c *H264) FrameTicks(timescale uint32) int64 {
	if c.frameRate == 0 {
		return 0
	}
	return int64(math.Round(float64(timescale) / c.frameRate))
}

// Silence returns nil.
func (c *H264) Silence() []byte { return nil }

// Width is the width of the picture in pixels, cropped: 1 to 16,384.
func (c *H264) Width() int { return c.width }

// Height is the height of the picture in pixels, cropped.
func (c *H264) Height() int { return c.height }

// FrameRate returns the rate declared in the SPS, 1 to 240 fps, or 0 if unknown.
func (c *H264) FrameRate() float64 { return c.frameRate }

// ParameterSets returns the SPS and PPS NAL units without length prefixes. The caller must not
// modify them.
func (c *H264) ParameterSets() (sps, pps [][]byte) { return c.sps, c.pps }

// Warning returns advice for the stream's owner if most browsers cannot play the video, and ""
// otherwise.
func (c *H264) Warning() string {
	const advice = ", which most browsers cannot play. Set the encoder to 8-bit 4:2:0 (pixel format yuv420p or NV12)."
	switch {
	case c.info.ChromaFormatIdc == 0:
		return "The video is monochrome (4:0:0)" + advice
	case c.info.ChromaFormatIdc == 2:
		return "The video uses 4:2:2 chroma" + advice
	case c.info.ChromaFormatIdc == 3:
		return "The video uses 4:4:4 chroma" + advice
	case c.info.BitDepthLumaMinus8 > 0 || c.info.BitDepthChromaMinus8 > 0:
		return fmt.Sprintf("The video has %d bits per sample", 8+max(c.info.BitDepthLumaMinus8, c.info.BitDepthChromaMinus8)) + advice
	}
	return ""
}

func cloneAll(sets [][]byte) [][]byte {
	out := make([][]byte, len(sets))
	for i, s := range sets {
		out[i] = bytes.Clone(s)
	}
	return out
}
