package codec

import "fmt"

// H.264 has two kinds of parameter sets. A sequence parameter set (SPS) describes the video as a
// whole, such as its resolution. A picture parameter set (PPS) holds coding options and refers to
// an SPS by ID. An encoder may send new sets "in band", inside a frame's access unit.

// h264Sets holds the new parameter sets found in an access unit.
type h264Sets struct{ sps, pps [][]byte }

// withNewSets returns the updated parameters for an access unit that contains new parameter sets.
//
// A new SPS starts a new coded video sequence. Only the SPSs in this unit are kept, and the first
// of them goes into the init segment. Earlier PPSs are kept if they refer to one of those SPSs. A
// unit with only new PPSs replaces the earlier PPSs that have the same IDs, and adds the rest.
func (c *H264) withNewSets(data []byte, changed h264Sets) (*H264, error) {
	sps := c.sps
	if len(changed.sps) > 0 {
		sps = inBandSPS(data)
	}
	// Keep the order, so that the avcC record is the same again if the encoder returns to its
	// earlier parameters.
	var pps [][]byte
	for _, p := range c.pps {
		id, referencedSPS, _ := ppsIDs(p)
		if replacement := lastPPS(changed.pps, id); replacement != nil {
			pps = append(pps, replacement)
		} else if hasSPS(sps, referencedSPS) {
			pps = append(pps, p)
		}
	}
	// Append the PPSs whose IDs are not in the list yet. If the unit has several with one ID, the
	// last of them wins.
	for _, p := range changed.pps {
		id, _, ok := ppsIDs(p)
		if !ok {
			return nil, fmt.Errorf("%w: truncated PPS identifiers", ErrH264Config)
		}
		if lastPPS(pps, id) == nil {
			pps = append(pps, lastPPS(changed.pps, id))
		}
	}
	return H264FromParameterSets(sps, pps)
}

// inBandSPS returns the distinct SPSs of an access unit, in order. Access must have validated the
// unit.
func inBandSPS(data []byte) (sps [][]byte) {
	for pos := 0; pos < len(data); {
		nal, end, err := nalAt(data, pos)
		if err != nil {
			break
		}
		if nalType(nal) == nalSPS && !containsSet(sps, nal) {
			sps = append(sps, nal)
		}
		pos = end
	}
	return sps
}

// lastPPS returns the last PPS with the given ID, or nil.
func lastPPS(pps [][]byte, id uint32) []byte {
	for i := len(pps) - 1; i >= 0; i-- {
		if n, _, ok := ppsIDs(pps[i]); ok && n == id {
			return pps[i]
		}
	}
	return nil
}

// hasSPS reports whether there is an SPS with the given ID.
func hasSPS(sps [][]byte, id uint32) bool {
	for _, s := range sps {
		if n, ok := spsID(s); ok && n == id {
			return true
		}
	}
	return false
}

// spsID is the identifier of a sequence parameter set (ITU-T H.264, section 7.3.2.1.1).
func spsID(sps []byte) (uint32, bool) {
	if len(sps) < 5 {
		return 0, false
	}
	// The three bytes of profile, constraints and level may be followed by an emulation prevention
	// byte.
	r := rbspReader{data: sps[1:]}
	for range 3 {
		if _, ok := r.next(); !ok {
			return 0, false
		}
	}
	return r.ue()
}

// ppsIDs returns the ID of a picture parameter set and the ID of its sequence parameter set (ITU-T
// H.264, section 7.3.2.2).
func ppsIDs(pps []byte) (id, sps uint32, ok bool) {
	if len(pps) < 2 {
		return 0, 0, false
	}
	r := rbspReader{data: pps[1:]}
	if id, ok = r.ue(); !ok {
		return 0, 0, false
	}
	sps, ok = r.ue()
	return id, sps, ok
}
