package cutter

import "time"

// maxTarget is the upper limit for raising a part target. PART-TARGET may not exceed
// EXT-X-TARGETDURATION (draft-pantos-hls-rfc8216bis, section 4.4.3.7).
const maxTarget = targetDuration

// isLongEnough reports whether a part is long enough to close. A part must last at least 85% of the
// part target, unless it is independent or ends its segment (draft-pantos-hls-rfc8216bis, section
// 4.4.4.9).
func isLongEnough[T int64 | time.Duration](length, target T) bool { return length*100 >= target*85 }

// adjustTarget adapts a part target to the stream's initial frame duration. If the target is
// shorter than a frame, it is raised to one frame. If no whole number of frames fills 85 % of the
// target (at 6, 8 or 14 fps), the target grows to fit one more frame. adjustTarget must not be
// called once the target has been published.
func adjustTarget(target, frame time.Duration) time.Duration {
	if frame <= 0 {
		return target
	}
	switch n := target / frame; {
	case n == 0:
		target = frame
	case !isLongEnough(n*frame, target):
		target = (n + 1) * frame
	}
	whole := (target + time.Millisecond - 1).Truncate(time.Millisecond) // rounded up
	return min(whole, maxTarget)
}

// audioFramesPerChunk returns the number of audio frames per chunk. It picks the longest chunk of
// 60 to 100 ms for which whole chunks fill 95 % of the part target. If no chunk length does that,
// it picks the length that fills the target best.
func audioFramesPerChunk(frame, target time.Duration) int {
	const minimum, limit = 60 * time.Millisecond, 100 * time.Millisecond
	if frame <= 0 {
		return 1
	}
	// filled is how much of the target the best length so far fills. It starts negative, so that
	// the first length is tried even if it is below the minimum.
	best, filled := 1, time.Duration(-1)
	for n := max(1, limit/frame); n >= 1 && (filled < 0 || n*frame >= minimum); n-- {
		chunk := n * frame
		total := target / chunk * chunk
		if total > filled {
			best, filled = int(n), total
		}
		if total*100 >= target*95 {
			break
		}
	}
	return best
}

// ticks converts a duration to ticks of a timescale, rounding down. It does not overflow for any
// duration at video timescales.
func ticks(d time.Duration, timescale uint32) int64 {
	ts := int64(timescale)
	return int64(d/time.Second)*ts + int64(d%time.Second)*ts/int64(time.Second)
}
