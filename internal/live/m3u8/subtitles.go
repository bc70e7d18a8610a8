package m3u8

import (
	"fmt"
	"time"
)

// Subtitles is a WebVTT rendition. Its fields must not contain quotes or line breaks.
type Subtitles struct {
	Language string // BCP 47
	Name     string
	URI      string // of the media playlist
}

// append appends the rendition's tag. It sets AUTOSELECT=NO, because web players add the same text
// as a track of their own, and a device that also selected this rendition would show it twice.
func (s Subtitles) append(dst []byte) []byte {
	const format = mediaTag + `TYPE=SUBTITLES,GROUP-ID="subtitles",NAME="%s",LANGUAGE="%s",DEFAULT=NO,AUTOSELECT=NO,URI="%s"` + "\n"
	return fmt.Appendf(dst, format, s.Name, s.Language, s.URI)
}

// Period is the part of a recording between two discontinuities.
type Period struct {
	Start, End time.Duration // from the start of the playlist
	Timestamp  time.Duration // the media's decode time at Start
	Date       time.Time
}

// Periods splits files where AppendVOD lists a discontinuity.
func Periods(files []File) (all []Period) {
	var elapsed time.Duration
	for i := range files {
		for j, s := range files[i].Segments {
			if len(all) == 0 || files[i].breaksBefore(j) {
				all = append(all, Period{Start: elapsed, Timestamp: s.Timestamp, Date: s.Date})
			}
			elapsed += s.Duration
			all[len(all)-1].End = elapsed
		}
	}
	return all
}

// AppendSubtitles appends the media playlist of a recording's subtitles. It has one segment for each
// period, because all renditions need the same discontinuities, while subtitles of the type VOD may
// have their own target duration (the draft, section 6.2.4).
func AppendSubtitles(dst []byte, periods []Period, uri func(Period) string) []byte {
	longest := time.Second
	for _, p := range periods {
		longest = max(longest, p.End-p.Start)
	}
	const version = 6 // EXT-X-VERSION
	dst = appendHead(dst, version, longest)
	// Both sequence numbers start at 0, and no discontinuity precedes the first segment.
	dst = appendSequenceTags(dst, 0, 0, false)
	dst = append(dst, "#EXT-X-PLAYLIST-TYPE:VOD\n"...)
	for i, p := range periods {
		if i > 0 {
			dst = append(dst, "#EXT-X-DISCONTINUITY\n"...)
		}
		dst = appendDate(dst, p.Date)
		dst = appendExtinf(dst, p.End-p.Start)
		dst = append(dst, uri(p)+"\n"...)
	}
	return append(dst, "#EXT-X-ENDLIST\n"...)
}
