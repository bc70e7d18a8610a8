package m3u8

import (
	"strings"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// RewindQuery is a query parameter that extends the classic playlists and the list of segment
// hashes over the rewind (DVR) window. It also makes them list filler segments while the encoder is
// absent. Unlike a new file name, a query also works on nodes that run older releases and on
// mirrors, because both ignore it.
const RewindQuery = "rewind=1"

// MaxRewind limits the window that RewindQuery covers, because every player that uses it loads the
// whole playlist every two seconds.
const MaxRewind = 2 * time.Hour

// HasRewindQuery reports whether a raw query contains RewindQuery.
func HasRewindQuery(query string) bool { return hasPair(query, RewindQuery) }

func hasPair(query, want string) bool {
	for pair := range strings.SplitSeq(query, "&") {
		if pair == want {
			return true
		}
	}
	return false
}

// PartlessPlaylist describes a live media playlist without low-latency parts: the classic playlist,
// or the longer one for rewind (DVR).
type PartlessPlaylist struct {
	Rendition media.RenditionID
	// Segments are numbered consecutively. At least one is needed.
	Segments []live.MergedSegment
	Ended    bool // adds EXT-X-ENDLIST
	MP4Only  bool // lists MP3 as it is stored, instead of as MPEG-TS
}

// AppendPartless appends a media playlist without parts.
func AppendPartless(dst []byte, p *PartlessPlaylist) []byte {
	dst = p.appendHeader(dst)
	var init *media.Init // of the previous segment; nil at the start and after MPEG-TS
	for _, s := range p.Segments {
		name := ClassicName(p.Rendition, s)
		name.TS = name.TS && !p.MP4Only
		if name.TS {
			afterMP4 := init != nil
			dst = appendTSSegmentTags(dst, name, s.Segment, afterMP4)
			init = nil
		} else {
			dst = appendSegmentTags(dst, p.Rendition, s.Segment, init, s.InitEpoch, s.InitIndex)
			init = s.Init
		}
		dst = appendDropped(dst, s.Segment)
		dst = appendExtinf(dst, s.Duration)
		dst = append(name.Append(dst), '\n')
	}
	if p.Ended {
		dst = append(dst, "#EXT-X-ENDLIST\n"...)
	}
	return dst
}

// appendHeader appends the tags that describe the whole playlist.
func (p *PartlessPlaylist) appendHeader(dst []byte) []byte {
	// EXT-X-MAP needs version 6 and EXT-X-GAP version 8 (Apple, "About the EXT-X-VERSION tag").
	// Players reject versions that they do not know, so declare the lowest possible (HLS 2nd
	// edition draft, section 6.2.1).
	version, target := 6, live.TargetDuration
	allIndependent := true
	for _, s := range p.Segments {
		if isGap(s.Segment) || s.Dropped() { // listed with EXT-X-GAP
			version = 8
		} else if !s.Independent {
			allIndependent = false
		}
		target = max(target, s.Target)
		if s.Count > 1 { // merged from several segments, so it may exceed the target
			target = max(target, s.Duration.Round(time.Second))
		}
	}
	first := &p.Segments[0]
	dst = appendHead(dst, version, target)
	dst = appendSequenceTags(dst, first.Sequence, first.DiscontinuitySequence, first.Discontinuity)
	if allIndependent {
		dst = append(dst, "#EXT-X-INDEPENDENT-SEGMENTS\n"...)
	}
	return dst
}
