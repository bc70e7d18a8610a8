package captions

import (
	"fmt"
	"strings"
	"time"
)

// Segment is the part of a video's captions that an HLS playlist lists as one file.
type Segment struct {
	Start, End time.Duration // in the video
	Timestamp  time.Duration // the media's own time at Start
}

const segmentFormat = "%d-%d-%d"

// String returns the three times in milliseconds, for use in a URL.
func (s Segment) String() string {
	return fmt.Sprintf(segmentFormat, s.Start.Milliseconds(), s.End.Milliseconds(), max(s.Timestamp.Milliseconds(), 0))
}

// ParseSegment is the inverse of Segment.String, and accepts no other spelling.
func ParseSegment(text string) (s Segment, ok bool) {
	_, err := fmt.Sscanf(text, segmentFormat, &s.Start, &s.End, &s.Timestamp)
	s.Start *= time.Millisecond
	s.End *= time.Millisecond
	s.Timestamp *= time.Millisecond
	return s, err == nil && 0 <= s.Start && s.Start <= s.End && s.String() == text
}

// Cut returns the segment's cues from a file produced by Convert, under a header that relates their
// times to the media's (RFC 8216, section 3.5). A cue that crosses an end is shortened, because
// players would show its two copies together.
func (s Segment) Cut(vtt []byte) []byte {
	const ticksPerMillisecond, wrap = 90, 1 << 33 // MPEG-2 timestamps
	ticks := s.Timestamp.Milliseconds() * ticksPerMillisecond % wrap
	// Clamp all times to the segment. Cues outside it then have no duration, and Remap drops them.
	kept := Remap(vtt, func(t time.Duration) time.Duration { return min(max(t, s.Start), s.End) })
	cues := strings.TrimLeft(string(kept[len("WEBVTT"):]), "\n")
	return fmt.Appendf(nil, "WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:%d,LOCAL:%s\n\n%s", ticks, formatTimestamp(s.Start), cues)
}
