package m3u8

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"shoal/internal/media"
)

// "The draft" is the HLS specification, draft-pantos-hls-rfc8216bis.

// File is a recorded file: an init segment followed by segments, which are listed as byte ranges.
type File struct {
	URI      string
	InitSize int64 // size of the init segment at the start of the file
	Segments []FileSegment
	// InitURI, if set, is the URI of another file that holds the init segment. This file then has
	// no init segment of its own.
	InitURI string
	// SameInit reports that the init segment equals that of the previous file.
	SameInit bool
	// Continues reports that the media continues from the previous file without a break.
	Continues bool
	// TS reports that each segment is a separate MPEG-TS file. A segment's name then consists of
	// URI, the segment's number, ".ts" and Suffix.
	TS     bool
	Suffix string
}

// PeerTube's mirroring copies only the URIs that end in ".m3u8" or ".mp4", so MPEG-TS segments need
// an extra ".mp4" suffix to be mirrored. PeerTube's players accept that, because they probe a
// segment's content. ffmpeg refuses MPEG-TS with that extension, so the suffix is added only on
// request.
const (
	// MirrorQuery makes a replay's playlists and hash list add MirrorSuffix to the names of MPEG-TS
	// segments. The parameter's value is chosen so that a playlist's URI still ends in ".m3u8".
	MirrorQuery  = "mirror=.m3u8"
	MirrorSuffix = extension
)

// HasMirrorQuery reports whether a raw query contains MirrorQuery.
func HasMirrorQuery(query string) bool { return hasPair(query, MirrorQuery) }

// TrimMirrorSuffix returns a file name or path without the suffix that MirrorQuery adds.
func TrimMirrorSuffix(name string) string {
	if strings.HasSuffix(name, tsExtension+MirrorSuffix) {
		return name[:len(name)-len(MirrorSuffix)]
	}
	return name
}

// FileSegment describes one segment of a File: its byte range and its timing.
type FileSegment struct {
	Number       uint64
	Offset, Size int64 // a Size of 0 is a gap
	Duration     time.Duration
	Date         time.Time // wall-clock time of the segment's start
	// Discontinuity is set if the segment does not continue the previous one.
	Discontinuity bool
	Independent   bool          // starts with a keyframe
	Timestamp     time.Duration // decode time of its start, as players receive it
}

// AppendVOD appends the media playlist of a finished recording, with its files in order. It skips
// files without segments. If no segment has media, it appends nothing and returns false. The target
// duration is at least minTarget, so that all renditions can have the same target duration.
func AppendVOD(dst []byte, files []File, minTarget time.Duration) ([]byte, bool) {
	summary := summarizeFiles(files, minTarget)
	if !summary.hasMedia {
		return dst, false
	}
	// EXT-X-MAP needs version 6 and EXT-X-GAP version 8 (Apple, "About the EXT-X-VERSION tag").
	// Players reject versions that they do not know, so declare the lowest possible (the draft,
	// section 6.2.1).
	version := 6
	if summary.hasGap {
		version = 8
	}
	// Durations are truncated to microseconds in the playlist too.
	dst = appendHead(dst, version, max(summary.longest.Truncate(time.Microsecond), time.Second))
	// Both sequence numbers start at 0, and no discontinuity precedes the first segment.
	dst = append(appendSequenceTags(dst, 0, 0, false), "#EXT-X-PLAYLIST-TYPE:VOD\n"...)
	if summary.allIndependent {
		dst = append(dst, "#EXT-X-INDEPENDENT-SEGMENTS\n"...)
	}
	dst = appendFiles(dst, files)
	return append(dst, "#EXT-X-ENDLIST\n"...), true
}

// filesSummary is what the head of a playlist must know about all of its segments.
type filesSummary struct {
	longest        time.Duration
	hasMedia       bool
	hasGap         bool
	allIndependent bool // every segment with media starts with a keyframe
}

// summarizeFiles examines all segments. The longest duration in the result is no less than atLeast.
func summarizeFiles(files []File, atLeast time.Duration) filesSummary {
	summary := filesSummary{longest: atLeast, allIndependent: true}
	for i := range files {
		for j := range files[i].Segments {
			s := &files[i].Segments[j]
			summary.longest = max(summary.longest, s.Duration)
			if s.Size == 0 {
				summary.hasGap = true
				continue
			}
			summary.hasMedia = true
			summary.allIndependent = summary.allIndependent && s.Independent
		}
	}
	return summary
}

// appendFiles appends the segments, with the discontinuities and init segments between them.
func appendFiles(dst []byte, files []File) []byte {
	first, hasMap := true, false
	for i := range files {
		f := &files[i]
		for j := range f.Segments {
			s := &f.Segments[j]
			if !first && f.breaksBefore(j) {
				dst = append(dst, "#EXT-X-DISCONTINUITY\n"...)
			}
			// hasMap is true while an EXT-X-MAP for MP4 is in effect. MPEG-TS must override it, and
			// MP4 needs a new one if there is none or the init segment changes.
			changesInit := j == 0 && !f.SameInit
			if f.TS {
				if j == 0 && hasMap {
					dst = appendTSMap(dst, f.appendTSName(nil, s))
				}
				hasMap = false
			} else if !hasMap || changesInit {
				hasMap = true
				dst = f.appendMap(dst)
			}
			first = false
			dst = f.appendSegment(dst, s)
		}
	}
	return dst
}

// appendMap appends the EXT-X-MAP tag for the file's MP4 init segment.
func (f *File) appendMap(dst []byte) []byte {
	dst = append(dst, `#EXT-X-MAP:URI="`...)
	dst = append(dst, cmp.Or(f.InitURI, f.URI)...)
	dst = append(dst, `",BYTERANGE="`...)
	dst = appendRange(dst, f.InitSize, 0)
	return append(dst, "\"\n"...)
}

// breaksBefore reports whether the file's ith segment does not continue the media before it.
func (f *File) breaksBefore(i int) bool { return i == 0 && !f.Continues || f.Segments[i].Discontinuity }

func (f *File) appendSegment(dst []byte, s *FileSegment) []byte {
	size, offset := s.Size, s.Offset
	dst = appendDate(dst, s.Date)
	if size == 0 {
		dst = append(dst, "#EXT-X-GAP\n"...)
		// A gap still needs a URI. A player that ignores the tag then reloads the init segment,
		// which is harmless. Without a range it would load the whole file.
		size, offset = f.InitSize, 0
	}
	dst = appendExtinf(dst, s.Duration)
	if f.TS {
		return append(f.appendTSName(dst, s), '\n')
	}
	dst = append(dst, "#EXT-X-BYTERANGE:"...)
	dst = appendRange(dst, size, offset)
	dst = append(dst, '\n')
	dst = append(dst, f.URI...)
	return append(dst, '\n')
}

func (f *File) appendTSName(dst []byte, s *FileSegment) []byte {
	dst = strconv.AppendUint(append(dst, f.URI...), s.Number, 10)
	return append(append(dst, tsExtension...), f.Suffix...)
}

// TSPrefix returns the File.URI for a rendition's MPEG-TS segments in an epoch.
func TSPrefix(r media.RenditionID, e media.Epoch) string {
	return string(appendEpoch([]byte(r+"-"), e)) + "-"
}

func appendRange(dst []byte, size, offset int64) []byte {
	dst = strconv.AppendInt(dst, size, 10)
	dst = append(dst, '@')
	return strconv.AppendInt(dst, offset, 10)
}
