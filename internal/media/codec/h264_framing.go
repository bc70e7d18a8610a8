package codec

import (
	"bytes"
	"encoding/binary"
	"iter"
)

// H.264 has two ways to delimit the NAL units (packets) of a frame. "Annex B" puts the start code
// 00 00 01 before each unit, whereas MP4 and FLV put the unit's length before it. Some encoders
// send the wrong form or mix both, so this file converts everything to 4-byte lengths.

var startCode = []byte{0, 0, 1}

// HasStartCode reports whether data begins like an H.264 byte stream (ITU-T H.264, Annex B).
func HasStartCode(data []byte) bool {
	rest := bytes.TrimLeft(data, "\x00")
	return len(data)-len(rest) >= 2 && len(rest) > 1 && rest[0] == 1
}

// H264Framer converts one stream's access units to NAL units with 4-byte lengths, and collects
// in-band parameter sets. The zero value is ready to use.
type H264Framer struct {
	framing
	sps, pps [][]byte
}

// framing remembers how a stream delimits its NAL units. A 4-byte length prefix of 256 to 511 looks
// like an Annex B start code, so an ambiguous access unit is assumed to have the same framing as
// earlier access units.
type framing struct{ sawAnnexB, sawLengths bool }

// isH264NAL reports whether nal starts with a plausible header: its forbidden top bit is clear, and
// its type is not 0 (unspecified).
func isH264NAL(nal []byte) bool { return nal[0]&0x80 == 0 && nalType(nal) != 0 }

// Reframe accepts Annex B, length-prefixed NAL units, and Annex B inside a length-prefixed unit. It
// returns the input unchanged if it is already well-formed or cannot be repaired.
func (f *H264Framer) Reframe(data []byte) []byte { return f.reframe(data, isH264NAL) }

// reframe implements Reframe for both H.264 and H.265. The function argument reports whether a byte
// slice starts with a valid NAL unit header.
func (f *framing) reframe(data []byte, isNAL func([]byte) bool) []byte {
	hasValidLengths, hasNestedStartCode := checkLengths(data)
	switch {
	case !HasStartCode(data): // data is not Annex B
		f.sawLengths = f.sawLengths || hasValidLengths
	case f.sawLengths && (hasValidLengths || bytes.HasPrefix(data, startCode)):
		// The stream has used length prefixes before, so the apparent start code is taken as a
		// length. That holds if the lengths add up, or if data starts with 00 00 01, as a length of
		// 256 to 511 does.
	case f.sawAnnexB || !hasValidLengths:
		// Read data as Annex B, because earlier units were, or because it has no valid lengths. The
		// 16 spare bytes allow for lengths being longer than start codes.
		if out, ok := appendAnnexB(make([]byte, 0, len(data)+16), data, isNAL); ok {
			f.sawAnnexB = true
			return out
		}
	}
	// The only case left to repair is Annex B data inside a length-prefixed unit.
	if !hasValidLengths || !hasNestedStartCode {
		return data
	}
	out := make([]byte, 0, len(data)+16)
	for nal := range nalUnits(data) {
		if split, ok := appendAnnexB(out, nal, isNAL); ok {
			out = split
		} else {
			out = appendNAL(out, nal)
		}
	}
	return out
}

// Parameters collects the parameter sets of a reframed access unit, for a stream that has no
// sequence header. It returns nil until it has seen a usable SPS and PPS, which may arrive in
// different access units.
func (f *H264Framer) Parameters(data []byte) *H264 {
	// The sets of a kind in this access unit replace those that f holds from earlier ones.
	var found h264Sets
	for nal := range nalUnits(data) {
		switch t := nalType(nal); {
		case t == nalSPS && len(found.sps) < maxSPS && !containsSet(found.sps, nal):
			found.sps = append(found.sps, nal)
			f.sps = found.sps
		case t == nalPPS && len(found.pps) < maxPPS && !containsSet(found.pps, nal):
			found.pps = append(found.pps, nal)
			f.pps = found.pps
		}
	}
	if found.sps == nil && found.pps == nil {
		return nil
	}
	c, err := H264FromParameterSets(f.sps, f.pps)
	if err != nil {
		return nil
	}
	f.sps, f.pps = nil, nil
	return c
}

// checkLengths reports whether data consists of length-prefixed units, and whether any of them
// contains a start code.
func checkLengths(data []byte) (valid, nested bool) {
	size := 0
	for nal := range nalUnits(data) {
		size += 4 + len(nal)
		nested = nested || bytes.Contains(nal, startCode)
	}
	return size == len(data), nested
}

// nalUnits iterates over length-prefixed NAL units and stops at a truncated one.
func nalUnits(data []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for pos := 0; pos < len(data); {
			nal, end, err := nalAt(data, pos)
			if err != nil {
				return
			}
			if !yield(nal) {
				return
			}
			pos = end
		}
	}
}

// appendAnnexB splits data at its start codes and appends each piece to dst with a length prefix.
// The first start code is optional. It reports false if a piece is not a NAL unit.
func appendAnnexB(dst, data []byte, isNAL func([]byte) bool) ([]byte, bool) {
	if bytes.HasSuffix(data, startCode) {
		return nil, false
	}
	for nal := range bytes.SplitSeq(data, startCode) {
		if nal = bytes.TrimRight(nal, "\x00"); len(nal) == 0 {
			continue
		}
		if !isNAL(nal) {
			return nil, false
		}
		dst = appendNAL(dst, nal)
	}
	return dst, true
}

func appendNAL(dst, nal []byte) []byte {
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(nal))), nal...)
}
