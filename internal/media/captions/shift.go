package captions

import (
	"bytes"
	"strings"
	"time"
)

// Shift adds an offset to the cue times of a file produced by Convert. It drops cues that fall
// entirely before 0 or after the end time, and shortens cues that cross either limit. An end of 0
// means no limit.
func Shift(vtt []byte, offset, end time.Duration) []byte {
	if end == 0 {
		end = maxTime
	}
	return Remap(vtt, func(t time.Duration) time.Duration { return min(max(t+offset, 0), end) })
}

// Remap applies f to every cue time of a file produced by Convert. The function must be
// non-decreasing. Remap drops the cues whose duration becomes zero.
func Remap(vtt []byte, f func(time.Duration) time.Duration) []byte {
	out := bytes.NewBufferString("WEBVTT\n")
	for block := range strings.SplitSeq(string(vtt), "\n\n") {
		header, text, _ := strings.Cut(strings.Trim(block, "\n"), "\n")
		c := parseTiming(header)
		if c == nil || f(c.start) >= f(c.end) {
			continue
		}
		fields := append([]string{formatTimestamp(f(c.start)), "-->", formatTimestamp(f(c.end))}, c.settings...)
		out.WriteString("\n" + strings.Join(fields, " ") + "\n" + text + "\n")
	}
	return out.Bytes()
}
