package codec

import (
	"fmt"
	"slices"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h265"

	"shoal/internal/media"
)

// H265Framer converts one stream's access units to NAL units with 4-byte lengths. The zero value
// is ready to use.
type H265Framer struct{ framing }

// Reframe is like H264Framer.Reframe.
func (f *H265Framer) Reframe(data []byte) []byte { return f.reframe(data, isH265NAL) }

// isH265NAL checks forbidden_zero_bit and nuh_temporal_id_plus1.
func isH265NAL(nal []byte) bool { return len(nal) >= 2 && nal[0]&0x80 == 0 && nal[1]&7 != 0 }

// h265Type returns the type of a NAL unit, or the filler data type if the unit is too short to have
// a header.
func h265Type(nal []byte) h265.NALUType {
	if len(nal) < 2 {
		return h265.NALUType_FD_NUT
	}
	return h265.NALUType(nal[0] >> 1 & 63)
}

// h265BaseLayer reports whether nuh_layer_id, which spans the header's two bytes, is 0.
func h265BaseLayer(nal []byte) bool { return nal[0]&1 == 0 && nal[1]>>3 == 0 }

// inH265Sample reports whether a NAL unit belongs in a sample. It excludes parameter sets, which an
// hvc1 sample must not contain, as well as delimiters, end markers and filler data.
func inH265Sample(nal []byte) bool {
	t := h265Type(nal)
	return t < h265.NALUType_VPS_NUT || t > h265.NALUType_FD_NUT
}

// Access parses one frame's NAL units, which have 4-byte lengths. The payload omits the units that
// inH265Sample excludes, and is empty if there is no picture. If the frame carries new parameter
// sets (VPS, SPS or PPS), Next is the updated codec.
//
// A clean random access (CRA) picture is a recovery point, not a keyframe, because the leading
// pictures after it refer to earlier pictures. The error wraps ErrH265Unit or ErrH265Config.
func (c *H265) Access(data []byte) (media.ParsedUnit, error) {
	var (
		access          media.ParsedUnit
		inBand          h265Sets
		size, keptBytes int
		hasPicture      bool
	)
	for nal := range nalUnits(data) {
		t := h265Type(nal)
		// All types below the VPS carry picture data.
		hasPicture = hasPicture || t < h265.NALUType_VPS_NUT
		// The types in this range are the broken link (BLA) and IDR pictures, which need no earlier
		// ones.
		access.Key = access.Key || t >= h265.NALUType_BLA_W_LP && t <= h265.NALUType_IDR_N_LP
		access.Recovery = access.Recovery || t == h265.NALUType_CRA_NUT
		inBand.add(nal)
		size += 4 + len(nal)
		if inH265Sample(nal) {
			keptBytes += 4 + len(nal)
		}
	}
	if size != len(data) {
		return media.ParsedUnit{}, fmt.Errorf("%w: truncated NAL unit", ErrH265Unit)
	}
	if sets, changed := c.mergeSets(inBand); changed {
		next, err := newH265(sets)
		if err != nil {
			return media.ParsedUnit{}, err
		}
		access.Next = next
	}
	switch {
	case !hasPicture:
	case keptBytes == size:
		access.Payload = data
	default:
		access.Payload = make([]byte, 0, keptBytes)
		for nal := range nalUnits(data) {
			if inH265Sample(nal) {
				access.Payload = appendNAL(access.Payload, nal)
			}
		}
	}
	return access, nil
}

// mergeSets applies in-band parameter sets to the active ones. A new VPS or SPS replaces all sets
// of its type. A new PPS replaces only the PPS with the same identifier.
func (c *H265) mergeSets(inBand h265Sets) (sets h265Sets, changed bool) {
	sets = c.sets
	for i, list := range inBand {
		for _, nal := range list {
			if containsSet(sets[i], nal) {
				continue
			}
			changed = true
			if h265Type(nal) != h265.NALUType_PPS_NUT {
				sets[i] = list
				break
			}
			sets[i] = withH265PPS(sets[i], nal)
		}
	}
	return sets, changed
}

// withH265PPS returns a copy of list in which pps replaces the PPS with the same identifier, or is
// appended if there is none.
func withH265PPS(list [][]byte, pps []byte) [][]byte {
	list = slices.Clone(list)
	at := slices.IndexFunc(list, func(p []byte) bool { return h265PPSID(p) == h265PPSID(pps) })
	if at < 0 {
		return append(list, pps)
	}
	list[at] = pps
	return list
}

func h265PPSID(pps []byte) uint32 {
	r := rbspReader{data: pps[2:]}
	id, _ := r.ue()
	return id
}
