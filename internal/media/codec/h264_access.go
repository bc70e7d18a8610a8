package codec

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"shoal/internal/media"
)

// NAL unit types (ITU-T H.264, table 7-1).
const (
	nalSlice       = 1
	nalIDR         = 5
	nalSEI         = 6
	nalSPS         = 7
	nalPPS         = 8
	nalAUD         = 9
	nalEndSequence = 10
	nalEndStream   = 11
	nalFiller      = 12
	nalSPSExt      = 13
)

// seiRecoveryPoint is the payload type of a recovery point (ITU-T H.264, section D.1.8).
const seiRecoveryPoint = 6

// nalType is the type of a NAL unit, 0 ("unspecified") for an empty one.
func nalType(nal []byte) byte {
	if len(nal) == 0 {
		return 0
	}
	return nal[0] & 31
}

// Access parses an access unit of NAL units with 4-byte length prefixes.
//
// It removes parameter sets, which an "avc1" sample must not contain (ISO/IEC 14496-15, section
// 5.4.2), and the delimiter, filler, end-of-sequence and end-of-stream units, which players do not
// need. The payload aliases data if the remaining units are contiguous, and is a copy otherwise. A
// unit without a picture has an empty payload, but may still set Next.
//
// An init segment holds one SPS and one PPS (see SampleEntry). Any others are prepended to each
// random access point. That violates the standard, but decoders accept it and could not decode the
// video otherwise.
//
// Errors wrap ErrH264Unit, or ErrH264Config for unusable parameter sets.
func (c *H264) Access(data []byte) (media.ParsedUnit, error) {
	var (
		access     media.ParsedUnit
		newSets    h264Sets // parameter sets that c does not have yet
		kept       keptUnits
		hasPicture bool
	)
	for pos := 0; pos < len(data); {
		nal, end, err := nalAt(data, pos)
		if err != nil {
			return media.ParsedUnit{}, err
		}
		t := nalType(nal)
		switch {
		case t >= nalSlice && t <= nalIDR:
			hasPicture = true
			access.Key = access.Key || t == nalIDR
		case t == nalSEI:
			access.Recovery = access.Recovery || hasRecoveryPoint(nal)
		case t == nalSPS && !containsSet(c.sps, nal):
			newSets.sps = append(newSets.sps, nal)
		case t == nalPPS && !containsSet(c.pps, nal):
			newSets.pps = append(newSets.pps, nal)
		}
		if len(newSets.sps) > maxSPS || len(newSets.pps) > maxPPS {
			return media.ParsedUnit{}, fmt.Errorf("%w: too many parameter sets", ErrH264Unit)
		}
		if belongsInSample(nal) {
			kept.add(pos, end)
		}
		pos = end
	}
	active := c // the parameters that apply to this unit
	if len(newSets.sps)+len(newSets.pps) > 0 {
		next, err := c.withNewSets(data, newSets)
		if err != nil {
			return media.ParsedUnit{}, err
		}
		active, access.Next = next, next
	}
	switch {
	case !hasPicture:
		access.Key, access.Recovery = false, false
	case len(active.extraSets) > 0 && (access.Key || access.Recovery): // prepend the sets that the init segment lacks
		payload := slices.Grow(slices.Clone(active.extraSets), kept.size)
		access.Payload = append(payload, copyKept(data, kept.size)...)
	case kept.needsCopy:
		access.Payload = copyKept(data, kept.size)
	default:
		access.Payload = data[kept.from:kept.to:kept.to]
	}
	return access, nil
}

// keptUnits tracks where the NAL units that belong in a sample lie in their access unit.
type keptUnits struct {
	from, to  int  // range of the kept units, while contiguous
	needsCopy bool // the kept units are not contiguous
	size      int  // bytes kept, including length prefixes
}

// add keeps the unit that lies between two offsets, including its length prefix.
func (k *keptUnits) add(start, end int) {
	if k.size == 0 {
		k.from = start
	} else if start != k.to { // a removed unit lies in between
		k.needsCopy = true
	}
	k.to = end
	k.size += end - start
}

// belongsInSample reports whether a NAL unit belongs in a sample.
func belongsInSample(nal []byte) bool {
	switch nalType(nal) {
	case nalSPS, nalPPS, nalAUD, nalEndSequence, nalEndStream, nalFiller, nalSPSExt:
		return false
	}
	return len(nal) > 0
}

// nalAt returns the NAL unit whose length prefix is at pos, and the offset after it.
func nalAt(data []byte, pos int) (nal []byte, end int, err error) {
	rest := data[pos:]
	if len(rest) < 4 {
		return nil, 0, fmt.Errorf("%w: truncated NAL unit length", ErrH264Unit)
	}
	n := uint64(binary.BigEndian.Uint32(rest))
	if rest = rest[4:]; n > uint64(len(rest)) {
		return nil, 0, fmt.Errorf("%w: NAL unit has %d bytes but declares %d", ErrH264Unit, len(rest), n)
	}
	return rest[:n:n], pos + 4 + int(n), nil
}

// copyKept copies the kept NAL units of data, which Access has validated, to a new slice.
func copyKept(data []byte, size int) []byte {
	out := make([]byte, 0, size)
	for pos := 0; pos < len(data); {
		nal, end, err := nalAt(data, pos)
		if err != nil {
			break
		}
		if belongsInSample(nal) {
			out = append(binary.BigEndian.AppendUint32(out, uint32(len(nal))), nal...)
		}
		pos = end
	}
	return out
}

// hasRecoveryPoint reports whether an SEI NAL unit contains a recovery point.
func hasRecoveryPoint(nal []byte) bool {
	r := rbspReader{data: nal[1:]}
	for {
		kind, ok := seiNumber(&r)
		if !ok {
			return false
		}
		size, ok := seiNumber(&r)
		if !ok {
			return false
		}
		// A real recovery point has at least one byte of payload (recovery_frame_cnt and three
		// flags), so ignore an empty one, and check that the first byte is present.
		if kind == seiRecoveryPoint && size > 0 {
			_, ok = r.next()
			return ok
		}
		for range size {
			if _, ok := r.next(); !ok {
				return false
			}
		}
	}
}

// seiNumber reads a payload type or size: the sum of any leading 0xff bytes and one final byte
// (ITU-T H.264, section 7.3.2.3.1).
func seiNumber(r *rbspReader) (int, bool) {
	n := 0
	for {
		b, ok := r.next()
		if !ok {
			return 0, false
		}
		if n += int(b); b != 255 {
			return n, true
		}
	}
}

// containsSet reports whether nal is one of the parameter sets.
func containsSet(sets [][]byte, nal []byte) bool {
	for _, s := range sets {
		if bytes.Equal(s, nal) {
			return true
		}
	}
	return false
}
