package m3u8

import (
	"math"
	"strconv"
	"strings"

	"shoal/internal/live"
	"shoal/internal/media"
)

const (
	tsExtension = ".ts"
	// tsHeaderSize is the size of the program tables that start an MPEG-TS segment, in bytes.
	tsHeaderSize = 2 * 188
)

// UsesTS reports whether classic and replay playlists list media with these codecs as MPEG-TS. They
// do so for MP3 without video, because Chromium's Media Source Extensions reject it in MP4.
func UsesTS(r media.RenditionID, codecs string) bool {
	const mp3 = "mp4a.40.34" // RFC 6381
	return r == media.Main && codecs == mp3
}

// DerivedName is the name of a file in a classic playlist, which is one without low-latency parts.
// The file is either the stored file that Name identifies, or a file that is generated from that
// segment. A filler is a generated segment that keeps players going while the encoder is absent.
//
//	main-7-123.ts      segment 123 as MPEG-TS
//	main-7-123_4.mp4   the fourth filler of the break after segment 123
type DerivedName struct {
	Name
	Filler uint32 // counts from 1; 0 for the segment itself
	TS     bool
}

// ClassicName returns the name under which classic playlists list a segment.
func ClassicName(r media.RenditionID, s live.MergedSegment) DerivedName {
	ts := len(s.Init.Tracks) == 1 && UsesTS(r, s.Init.Tracks[0].Codec.RFC6381())
	return DerivedName{SegmentName(r, s.Epoch, s.First, s.Count), s.Filler, ts}
}

// IsOriginal reports whether d names a stored file rather than a generated file.
func (d DerivedName) IsOriginal() bool { return d.Filler == 0 && !d.TS }

// Append appends the name to dst.
func (d DerivedName) Append(dst []byte) []byte {
	dst = d.Name.Append(dst)
	dst = dst[:len(dst)-len(extension)]
	if d.Filler > 0 {
		dst = strconv.AppendUint(append(dst, '_'), uint64(d.Filler), 10)
	}
	if d.TS {
		return append(dst, tsExtension...)
	}
	return append(dst, extension...)
}

// String returns the file name.
func (d DerivedName) String() string { return string(d.Append(nil)) }

// ParseDerivedName is the inverse of DerivedName.Append, and accepts no other spelling.
func ParseDerivedName(s string) (d DerivedName, ok bool) {
	if d.Name, ok = ParseName(s); ok {
		return d, true
	}
	// Remove the extension, which is ".ts" or ".mp4", and the filler's number. The rest must be the
	// name of a stored segment.
	if s, d.TS = strings.CutSuffix(s, tsExtension); !d.TS {
		if s, ok = strings.CutSuffix(s, extension); !ok {
			return DerivedName{}, false
		}
	}
	// A node ID may contain underscores, so only an underscore after the last dash starts a
	// filler's number.
	if at := strings.LastIndexByte(s, '_'); at > strings.LastIndexByte(s, '-') {
		n, ok := ParseNumber(s[at+1:], math.MaxUint32)
		if !ok || n == 0 {
			return DerivedName{}, false
		}
		s, d.Filler = s[:at], uint32(n)
	}
	if d.Name, ok = ParseName(s + extension); !ok || d.Sort != SegmentFile {
		return DerivedName{}, false
	}
	return d, true
}

// appendTSSegmentTags is appendSegmentTags for an MPEG-TS segment.
func appendTSSegmentTags(dst []byte, name DerivedName, s *media.Segment, afterMP4 bool) []byte {
	if s.Discontinuity {
		dst = append(dst, "#EXT-X-DISCONTINUITY\n"...)
	}
	if afterMP4 {
		dst = appendTSMap(dst, name.Append(nil))
	}
	return appendDate(dst, s.Date)
}

// appendTSMap ends the effect of an earlier EXT-X-MAP before an MPEG-TS segment. The tag cannot be
// cancelled, so the new tag refers to the segment's own program tables.
func appendTSMap(dst, uri []byte) []byte {
	dst = append(append(dst, `#EXT-X-MAP:URI="`...), uri...)
	dst = appendRange(append(dst, `",BYTERANGE="`...), tsHeaderSize, 0)
	return append(dst, "\"\n"...)
}
