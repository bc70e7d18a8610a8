package trim

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// timestampLine matches the description lines that start with a timestamp. The catalog reads these
// lines as chapters, and the watch page turns them into links.
var timestampLine = regexp.MustCompile(`^(?:(\d{1,2}):)?(\d{1,2}):(\d{2})[ \t]+\S`)

// baseDescription is a description as its owner last wrote it. Shifting its chapters, and not the current
// ones, brings back those that a trim or a cut has removed. It is part of a Raft command.
type baseDescription struct {
	Text  string        `json:"text"`
	Start time.Duration `json:"start"` // the time in the recording from which its chapters count
	Limit time.Duration `json:"limit"` // if a timestamp reaches it, they are not chapters
}

// base returns the base of a video's description. The last two arguments are the durations of the trimmed
// video and of the whole recording.
func (t Trim) base(description string, trimmedLength, recordingLength time.Duration) baseDescription {
	// After a cut, the chapters that went to another part lie beyond the recording.
	for _, limit := range []time.Duration{recordingLength, math.MaxInt64} {
		b := baseDescription{Text: t.description, Start: t.descriptionStart, Limit: limit}
		if b.shown(t.Start, trimmedLength) == description {
			return b
		}
	}
	return baseDescription{Text: description, Start: t.Start, Limit: recordingLength} // edited since the last trim
}

// shown returns the description of a video that shows a range of the recording.
func (b baseDescription) shown(start, length time.Duration) string {
	return shiftChapters(b.Text, b.Start-start, length, b.Limit)
}

// parseTimestamp splits a chapter's line into its time and the text after it.
func parseTimestamp(line string) (at time.Duration, rest string, ok bool) {
	m := timestampLine.FindStringSubmatch(line)
	if m == nil {
		return 0, "", false
	}
	// The parts are hours, minutes and seconds.
	for _, part := range m[1:] {
		n, _ := strconv.Atoi(part) // digits, or empty
		at = at*60 + time.Duration(n)*time.Second
	}
	return at, line[strings.IndexAny(line, " \t"):], true
}

// shiftChapters adds offset to the chapter timestamps in a description. It removes chapters that
// then end before 0, or start after the end of the trimmed video. The last two arguments are the
// durations of the trimmed video and of the whole recording.
//
// If any timestamp lies beyond the whole recording, the description is returned unchanged. The
// timestamps are then not chapters but probably times of day, as in a schedule that starts at
// 19:30.
func shiftChapters(description string, offset, trimmedLength, recordingLength time.Duration) string {
	lines := strings.SplitAfter(description, "\n")
	if !hasChapters(lines, recordingLength) {
		return description
	}
	offset = offset.Round(time.Second)
	openingLine := -1 // the line of the chapter that is playing at 0
	for i, line := range lines {
		at, rest, ok := parseTimestamp(line)
		at += offset
		switch {
		case !ok: // not a chapter
		case at >= trimmedLength:
			lines[i] = ""
		case at <= 0:
			// Of the chapters that start at or before 0, only the last one stays, at 0:00.
			if openingLine >= 0 {
				lines[openingLine] = ""
			}
			openingLine = i
			if offset != 0 {
				lines[i] = "0:00" + rest
			}
		case offset != 0:
			lines[i] = formatTimestamp(at) + rest
		}
	}
	return strings.TrimRight(strings.Join(lines, ""), "\r\n")
}

// hasChapters reports whether some lines have timestamps, and all of those lie within the recording.
func hasChapters(lines []string, recordingLength time.Duration) bool {
	found := false
	for _, line := range lines {
		at, _, ok := parseTimestamp(line)
		if !ok {
			continue
		}
		if at >= recordingLength {
			return false
		}
		found = true
	}
	return found
}

// remapChapters converts the times of a description's chapters with the given function, which must
// preserve their order. It removes chapters whose duration becomes zero. Like shiftChapters, it
// changes nothing if any timestamp lies beyond the recording's duration, which is the last
// argument.
func remapChapters(description string, convert func(time.Duration) time.Duration, recordingLength time.Duration) string {
	lines := strings.SplitAfter(description, "\n")
	nextStart := convert(recordingLength).Round(time.Second)
	for i, line := range slices.Backward(lines) {
		at, rest, ok := parseTimestamp(line)
		if !ok {
			continue
		}
		if at >= recordingLength {
			return description
		}
		moved := convert(at).Round(time.Second)
		if moved == nextStart {
			lines[i] = ""
		} else if moved != at {
			lines[i] = formatTimestamp(moved) + rest
		}
		nextStart = moved
	}
	return strings.Join(lines, "")
}

func formatTimestamp(d time.Duration) string {
	s := int(d / time.Second)
	if s >= 3600 {
		return fmt.Sprintf("%d:%02d:%02d", s/3600, s/60%60, s%60)
	}
	return fmt.Sprintf("%d:%02d", s/60, s%60)
}
