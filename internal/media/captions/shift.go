package captions

import (
	"bytes"
	"slices"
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

// LiveHeader starts a file that was made from live captions.
const LiveHeader = "WEBVTT\n\nNOTE live captions"

// DropLiveAcross removes the cues of live captions that span any of the cuts. Such a cue may hold
// words from both sides, including the side that is being cut away, and the owner has never reviewed
// it. Other files are returned unchanged.
func DropLiveAcross(vtt []byte, cuts ...time.Duration) []byte {
	if !bytes.HasPrefix(vtt, []byte(LiveHeader)) {
		return vtt
	}
	kept := slices.DeleteFunc(strings.SplitAfter(string(vtt), "\n\n"), func(block string) bool {
		header, _, _ := strings.Cut(block, "\n")
		c := parseTiming(header)
		return c != nil && slices.ContainsFunc(cuts, func(cut time.Duration) bool {
			// Cue times are whole milliseconds, so compare the start at that precision. A cue that
			// starts in the same millisecond as the cut does not span it.
			return c.start < cut.Truncate(time.Millisecond) && cut < c.end
		})
	})
	return []byte(strings.Join(kept, ""))
}
