package hls

import (
	"math"
	"strings"

	"shoal/internal/live/m3u8"
)

// Results of parseRange.
const (
	rangeNone    = iota // no range to apply: send the whole file
	rangeValid          // a satisfiable range
	rangeInvalid        // an unsatisfiable or malformed range
)

// parseRange parses a Range header for a file of the given size (RFC 9110, section 14.2). The end
// offset is exclusive. A request for several ranges gets the whole file. The RFC allows that, and
// no player sends such requests.
func parseRange(s string, size int64) (from, to int64, result int) {
	s, ok := strings.CutPrefix(s, "bytes=")
	if !ok || strings.IndexByte(s, ',') >= 0 {
		return 0, 0, rangeNone
	}
	first, last, ok := strings.Cut(s, "-")
	if !ok {
		return 0, 0, rangeInvalid
	}
	switch {
	case first == "": // the last n bytes
		n, ok := parseOffset(last)
		if !ok || n == 0 || size == 0 {
			return 0, 0, rangeInvalid
		}
		return size - min(n, size), size, rangeValid
	case last == "":
		to = size
	default:
		n, ok := parseOffset(last)
		if !ok {
			return 0, 0, rangeInvalid
		}
		to = min(n, size-1) + 1
	}
	from, ok = parseOffset(first)
	if !ok || from >= to {
		return 0, 0, rangeInvalid
	}
	return from, to, rangeValid
}

func parseOffset(s string) (int64, bool) {
	n, ok := m3u8.ParseNumber(s, math.MaxInt64)
	return int64(n), ok
}
