package whep

import (
	"encoding/binary"
	"slices"

	"shoal/internal/media/codec"
)

// maxPayload keeps a packet with its IPv6, UDP and SRTP overhead within the minimum MTU of 1280.
const maxPayload = 1200

// NAL unit types and fragment flags (RFC 6184, section 5.8).
const (
	nalTypeMask    = 0x1f
	nalFiller      = 12
	nalFUA         = 28
	fuStart, fuEnd = 0x80, 0x40
)

// packetize splits an MP4 sample into RTP payloads, and puts the parameter sets before a keyframe.
// pion's payloader would need a copy in Annex B format, and keeps only one PPS.
func packetize(params *codec.H264, sample []byte, isKeyframe bool) (payloads [][]byte) {
	if isKeyframe {
		for _, nal := range slices.Concat(params.ParameterSets()) {
			payloads = appendNAL(payloads, nal)
		}
	}
	for len(sample) > 4 {
		size := int64(binary.BigEndian.Uint32(sample))
		sample = sample[4:] // each NAL unit follows its 4-byte size
		if size > int64(len(sample)) {
			break
		}
		payloads, sample = appendNAL(payloads, sample[:size]), sample[size:]
	}
	return payloads
}

func appendNAL(payloads [][]byte, nal []byte) [][]byte {
	if len(nal) == 0 || nal[0]&nalTypeMask == nalFiller {
		return payloads
	}
	if len(nal) <= maxPayload {
		return append(payloads, nal)
	}
	// Split a large unit into FU-A fragments. Each starts with two bytes: the unit's own header with
	// its type replaced by FU-A, and then the original type.
	first := len(payloads)
	header := []byte{nal[0]&^nalTypeMask | nalFUA, nal[0] & nalTypeMask}
	for fragment := range slices.Chunk(nal[1:], maxPayload-len(header)) {
		payloads = append(payloads, slices.Concat(header, fragment))
	}
	payloads[first][1] |= fuStart
	payloads[len(payloads)-1][1] |= fuEnd
	return payloads
}
