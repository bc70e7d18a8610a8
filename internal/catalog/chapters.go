package catalog

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Chapter is a section of a video, as listed in its description.
type Chapter struct {
	Start, End time.Duration
	Title      string
}

// chapterLine matches a timestamp ("2:03", "1:02:03") followed by a title.
var chapterLine = regexp.MustCompile(`^(?:(\d{1,2}):)?(\d{1,2}):(\d{2})\s+(\S.{0,99})`)

// Chapters parses a recorded video's chapters from the first run of description lines that start
// with a timestamp, as PeerTube does (packages/core-utils, parseChapters). It returns nil unless
// there are at least two chapters, and their timestamps are ascending and within the video's
// duration.
func (v *Video) Chapters() []Chapter {
	if v.IsLive {
		return nil
	}
	var chapters []Chapter
	for line := range strings.Lines(v.Description) {
		m := chapterLine.FindStringSubmatch(line)
		if m == nil {
			if len(chapters) > 0 {
				break
			}
			continue
		}
		var start time.Duration
		// The groups are hours, minutes and seconds, so each step multiplies by 60.
		for _, part := range m[1:4] {
			n, _ := strconv.Atoi(part) // digits, or empty for 0
			start = start*60 + time.Duration(n)*time.Second
		}
		if start >= v.Duration {
			return nil
		}
		if len(chapters) > 0 {
			previous := &chapters[len(chapters)-1]
			if start <= previous.Start {
				return nil
			}
			previous.End = start
		}
		chapters = append(chapters, Chapter{start, v.Duration, strings.TrimSpace(m[4])})
	}
	if len(chapters) < 2 {
		return nil
	}
	return chapters
}
