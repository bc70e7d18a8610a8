package rtp

import (
	"bytes"
	"errors"
	"slices"

	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/bluenviron/gortsplib/v4/pkg/format/rtpav1"
	"github.com/bluenviron/gortsplib/v4/pkg/format/rtph264"
	"github.com/bluenviron/gortsplib/v4/pkg/format/rtph265"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/av1"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h265"
	"github.com/pion/rtp"

	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// recoveryPoint is the SEI payload type that replaces keyframes in open GOPs and intra refresh.
const recoveryPoint = 6

// parameterSets holds the latest parameter set of each type. The order of sets is SPS, PPS for
// H.264, and VPS, SPS, PPS for H.265. AV1 has only the sequence header.
type parameterSets struct {
	sets    [][]byte
	changed bool
}

func (p *parameterSets) set(i int, unit []byte) {
	if !bytes.Equal(p.sets[i], unit) {
		p.sets[i], p.changed = unit, true
	}
}

// takeChanged reports whether the sets are complete and have changed since the last call.
func (p *parameterSets) takeChanged() bool {
	ok := p.changed && !slices.ContainsFunc(p.sets, func(s []byte) bool { return len(s) == 0 })
	p.changed = false
	return ok
}

// ignoreIncomplete clears the error if it only means that the library needs more packets.
func ignoreIncomplete[T any](result T, err, errNeedMore error) (T, error) {
	if errors.Is(err, errNeedMore) {
		err = nil
	}
	return result, err
}

// splitUnits splits NAL units at start codes. Some recorders fragment a piece of an Annex B stream
// as if it were one unit.
func splitUnits(units [][]byte) [][]byte {
	startCode := []byte{0, 0, 1}
	if !slices.ContainsFunc(units, func(u []byte) bool { return bytes.Contains(u, startCode) }) {
		return units
	}
	var split [][]byte
	for _, u := range units {
		for piece := range bytes.SplitSeq(u, startCode) {
			split = append(split, bytes.TrimRight(piece, "\x00"))
		}
	}
	return split
}

// h264Syntax implements videoSyntax for H.264 (RFC 6184).
type h264Syntax struct {
	parameterSets
	decoder *rtph264.Decoder
}

func newH264(f *format.H264) (videoSyntax, error) {
	d, err := f.CreateDecoder()
	return &h264Syntax{parameterSets{sets: [][]byte{f.SPS, f.PPS}, changed: true}, d}, err
}

func (s *h264Syntax) decode(p *rtp.Packet) ([][]byte, error) {
	units, err := s.decoder.Decode(p)
	return ignoreIncomplete(splitUnits(units), err, rtph264.ErrMorePacketsNeeded)
}

func (s *h264Syntax) inspect(u []byte) (isPicture, key bool) {
	t := h264.NALUType(u[0] & 0x1f)
	switch t {
	case h264.NALUTypeSPS:
		s.set(0, u)
	case h264.NALUTypePPS:
		s.set(1, u)
	case h264.NALUTypeSEI:
		return false, len(u) > 1 && u[1] == recoveryPoint
	}
	return t >= h264.NALUTypeNonIDR && t <= h264.NALUTypeIDR, t == h264.NALUTypeIDR
}

// isContinuationSlice reports whether first_mb_in_slice is not 0. A 0 is coded as a single 1 bit,
// right after the header byte.
func (s *h264Syntax) isContinuationSlice(u []byte) bool { return len(u) > 1 && u[1] < 0x80 }

func (s *h264Syntax) parameters() (media.Codec, int, error) {
	if !s.takeChanged() {
		return nil, 0, nil
	}
	c, err := codec.H264FromParameterSets([][]byte{s.sets[0]}, [][]byte{s.sets[1]})
	var sps h264.SPS
	if sps.Unmarshal(s.sets[0]) != nil || sps.VUI == nil || sps.VUI.BitstreamRestriction == nil {
		return c, 0, err
	}
	return c, int(min(sps.VUI.BitstreamRestriction.MaxNumReorderFrames, maxReorderDepth)), err
}

func (s *h264Syntax) marshal(units [][]byte) ([]byte, error) { return joinWithLengths(units), nil }

// h265Syntax implements videoSyntax for H.265 (RFC 7798).
type h265Syntax struct {
	parameterSets
	decoder *rtph265.Decoder
}

func newH265(f *format.H265) (videoSyntax, error) {
	d, err := f.CreateDecoder()
	return &h265Syntax{parameterSets{sets: [][]byte{f.VPS, f.SPS, f.PPS}, changed: true}, d}, err
}

func (s *h265Syntax) decode(p *rtp.Packet) ([][]byte, error) {
	// RFC 7798 forbids a fragment that is both first and last, but cameras send them. Turn such a
	// fragment into a plain NAL unit, whose type comes from the fragment header in b[2].
	const firstAndLast = 0xc0 // the top two bits of the fragment header
	if b := p.Payload; len(b) > 3 && h265.NALUType(b[0]>>1) == h265.NALUType_FragmentationUnit && b[2] >= firstAndLast {
		unitType, layerIDTopBit := b[2]&0x3f, b[0]&1
		p.Payload = append([]byte{unitType<<1 | layerIDTopBit, b[1]}, b[3:]...)
	}
	units, err := s.decoder.Decode(p)
	return ignoreIncomplete(splitUnits(units), err, rtph265.ErrMorePacketsNeeded)
}

func (s *h265Syntax) inspect(u []byte) (isPicture, key bool) {
	t := h265.NALUType(u[0] >> 1 & 0x3f)
	switch t {
	case h265.NALUType_VPS_NUT, h265.NALUType_SPS_NUT, h265.NALUType_PPS_NUT:
		s.set(int(t-h265.NALUType_VPS_NUT), u)
	case h265.NALUType_PREFIX_SEI_NUT:
		return false, len(u) > 2 && u[2] == recoveryPoint
	}
	// The types below VPS are picture data, and those from BLA to CRA are random access points.
	return t < h265.NALUType_VPS_NUT, t >= h265.NALUType_BLA_W_LP && t <= h265.NALUType_CRA_NUT
}

// isContinuationSlice reports whether first_slice_segment_in_pic_flag is 0.
func (s *h265Syntax) isContinuationSlice(u []byte) bool { return len(u) > 2 && u[2] < 0x80 }

func (s *h265Syntax) parameters() (media.Codec, int, error) {
	if !s.takeChanged() {
		return nil, 0, nil
	}
	c, err := codec.NewH265(s.sets[0], s.sets[1], s.sets[2])
	var sps h265.SPS
	if sps.Unmarshal(s.sets[1]) != nil || len(sps.MaxNumReorderPics) == 0 {
		return c, 0, err
	}
	return c, int(min(slices.Max(sps.MaxNumReorderPics), maxReorderDepth)), err
}

func (s *h265Syntax) marshal(units [][]byte) ([]byte, error) { return joinWithLengths(units), nil }

// av1Syntax implements videoSyntax for AV1.
type av1Syntax struct {
	parameterSets
	decoder *rtpav1.Decoder
}

func newAV1(f *format.AV1) (videoSyntax, error) {
	d, err := f.CreateDecoder()
	return &av1Syntax{parameterSets{sets: make([][]byte, 1)}, d}, err
}

func (s *av1Syntax) decode(p *rtp.Packet) ([][]byte, error) {
	units, err := s.decoder.Decode(p)
	return ignoreIncomplete(units, err, rtpav1.ErrMorePacketsNeeded)
}

func (s *av1Syntax) inspect(u []byte) (isPicture, key bool) {
	// A sequence header precedes each keyframe, so it marks one. Every other unit counts as picture
	// data.
	key = av1.OBUType(u[0]>>3&0xf) == av1.OBUTypeSequenceHeader
	if key {
		s.set(0, u)
	}
	return !key, key
}

func (s *av1Syntax) isContinuationSlice([]byte) bool { return false }

func (s *av1Syntax) parameters() (media.Codec, int, error) {
	if !s.takeChanged() {
		return nil, 0, nil
	}
	header, err := s.marshal(s.sets)
	if err != nil {
		return nil, 0, err
	}
	c, err := codec.NewAV1(header)
	return c, 0, err
}

// marshal adds the size fields that RTP leaves out.
func (s *av1Syntax) marshal(units [][]byte) ([]byte, error) { return av1.Bitstream(units).Marshal() }
