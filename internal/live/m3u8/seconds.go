package m3u8

import (
	"strconv"
	"time"
)

// appendSeconds appends a duration in seconds, truncated to microseconds. Truncation preserves
// order, so a part never appears longer than PART-TARGET. The dozen or so parts of a segment add up
// to its EXTINF with an error of at most one microsecond per part.
func appendSeconds(dst []byte, d time.Duration) []byte {
	micros := int64(max(d, 0) / time.Microsecond)
	dst = strconv.AppendInt(dst, micros/1e6, 10)
	dst = append(dst, '.')
	rest := micros % 1e6
	// Append the decimals, at least one, and stop as soon as only zeros remain.
	for unit := int64(1e5); ; unit /= 10 {
		dst = append(dst, byte('0'+rest/unit))
		if rest %= unit; rest == 0 {
			return dst
		}
	}
}

// appendPartHoldBack appends d as the value of PART-HOLD-BACK, rounded up to milliseconds. The
// value must be at least three times the part target (HLS 2nd edition draft, section 4.4.3.8).
func appendPartHoldBack(dst []byte, d, target time.Duration) []byte {
	d = max(d, 3*target)
	millis := int64((d + time.Millisecond - 1) / time.Millisecond)
	// Repeat the comparison in a player's floating-point arithmetic, where 3.15 is less than 3 *
	// 1.05.
	if float64(millis)/1e3 < 3*(float64(target/time.Microsecond)/1e6) {
		millis++
	}
	return appendSeconds(dst, time.Duration(millis)*time.Millisecond)
}
