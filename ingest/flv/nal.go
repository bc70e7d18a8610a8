package flv

import "encoding/binary"

// maxUnits limits the NAL units in an access unit whose length prefixes are rewritten. Without it,
// a message of empty units with 1-byte prefixes would grow to four times its size.
const maxUnits = 4096

// widenNALLengths converts an access unit's NAL length prefixes from the given size to 4 bytes. It
// returns b itself if the prefixes already have 4 bytes.
func widenNALLengths(b []byte, prefixBytes int) ([]byte, error) {
	if prefixBytes == 4 {
		return b, nil
	}
	units := 0
	for rest := b; len(rest) > 0; units++ {
		n, ok := unitLength(rest, prefixBytes)
		if !ok || units == maxUnits {
			return nil, malformed("invalid NAL unit length or too many NAL units")
		}
		rest = rest[prefixBytes+n:]
	}
	out := make([]byte, 0, len(b)+units*(4-prefixBytes))
	for len(b) > 0 {
		n, _ := unitLength(b, prefixBytes)
		out = binary.BigEndian.AppendUint32(out, uint32(n))
		out = append(out, b[prefixBytes:prefixBytes+n]...)
		b = b[prefixBytes+n:]
	}
	return out, nil
}

// unitLength returns the length of the first NAL unit in b, or false if the unit is truncated.
func unitLength(b []byte, prefixBytes int) (int, bool) {
	if len(b) < prefixBytes {
		return 0, false
	}
	n := 0
	for _, c := range b[:prefixBytes] {
		n = n<<8 | int(c)
	}
	return n, n <= len(b)-prefixBytes
}
