package m3u8

import (
	"bytes"
	"cmp"
	"strconv"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// "The draft" and the section numbers refer to the HLS specification, draft-pantos-hls-rfc8216bis.

// Values that are the same in all live playlists.
const (
	// HoldBack is three target durations, the minimum allowed (the draft, section 4.4.3.8).
	HoldBack = 3 * live.TargetDuration
	// SkipUntil is six target durations, the minimum allowed (the draft, section 4.4.3.8).
	SkipUntil = 6 * live.TargetDuration
	// PartListingSpan is the distance from the playlist's end within which parts are listed (the
	// draft, section 6.2.2).
	PartListingSpan = 3 * live.TargetDuration
)

// MediaPlaylist describes a low-latency media playlist.
type MediaPlaylist struct {
	// Window holds the rendition's segments, which must have consecutive numbers.
	Window *live.Window
	// PartHoldBack is how far from the end players should stay. It is raised to at least three part
	// targets.
	PartHoldBack time.Duration
	// Reports describe the stream's other renditions.
	Reports []RenditionReport
	// SharedPartTarget, if not zero, replaces the window's part target in PART-HOLD-BACK. All
	// variants of a multivariant playlist must have the same EXT-X-SERVER-CONTROL (section 6.2.4).
	SharedPartTarget time.Duration
	// NoParts omits the parts and the open segment. The window must have a complete segment.
	NoParts bool
}

// RenditionReport gives the end of another rendition's playlist (EXT-X-RENDITION-REPORT).
type RenditionReport struct {
	URI     string
	Segment uint64 // the last listed segment, complete or not
	Part    int    // its last part; negative if it has none
}

// AppendMedia appends a low-latency media playlist.
func AppendMedia(dst []byte, m *MediaPlaylist) []byte {
	const skipNone = 0
	return m.append(dst, skipNone)
}

// AppendDelta appends a playlist delta update (the draft, section 6.2.5.1). It appends nothing and
// returns false if no segment is old enough to skip or the stream has ended. The whole playlist
// must then be sent.
//
// EXT-X-MAP and EXT-X-DISCONTINUITY tags of skipped segments are not repeated, because EXT-X-SKIP
// replaces them (section 4.4.5.2) and the client has them in its previous playlist (section 6.3.7).
// EXT-X-MEDIA-SEQUENCE and EXT-X-DISCONTINUITY-SEQUENCE refer to the first skipped segment.
func AppendDelta(dst []byte, m *MediaPlaylist) ([]byte, bool) {
	n := skippable(m.Window)
	if n == 0 {
		return dst, false
	}
	return m.append(dst, n), true
}

// CanSkip reports whether a window's playlist has a delta update.
func CanSkip(w *live.Window) bool { return skippable(w) > 0 }

// skippable counts the segments that end before the skip boundary, which is measured from the end
// of the last complete segment (the draft, section 6.2.5.1).
func skippable(w *live.Window) int {
	if w.Ended {
		return 0 // _HLS_skip must be ignored (section 6.2.5.1)
	}
	n := len(w.Segments)
	if !w.Last().Complete {
		n--
	}
	var durationAfter time.Duration
	for n > 0 && durationAfter <= SkipUntil {
		n--
		durationAfter += w.Segments[n].Duration
	}
	if durationAfter <= SkipUntil {
		return 0
	}
	return n
}

// append appends the playlist, omitting the given number of segments at the start.
func (m *MediaPlaylist) append(dst []byte, skipCount int) []byte {
	w := m.Window
	// EXT-X-SKIP needs version 9 (the draft, section 8), and a playlist must declare the same
	// version as its delta updates.
	dst = appendHead(dst, 9, live.TargetDuration)
	dst = m.appendServerControl(dst)
	dst = appendSequences(dst, w.First())
	var init *media.Init // of the latest segment that was skipped or appended
	if skipCount > 0 {
		dst = append(dst, "#EXT-X-SKIP:SKIPPED-SEGMENTS="...)
		dst = strconv.AppendInt(dst, int64(skipCount), 10)
		dst = append(dst, '\n')
		init = w.Segments[skipCount-1].Init
	}
	partsFrom := firstWithParts(w)
	for i, s := range w.Segments[skipCount:] {
		if m.NoParts && !s.Complete {
			break
		}
		epoch, index := w.InitName(s)
		dst = appendSegmentTags(dst, w.Rendition, s, init, epoch, index)
		init = s.Init
		if i+skipCount >= partsFrom && !m.NoParts {
			dst = appendParts(dst, w.Rendition, s)
		}
		if s.Complete {
			dst = appendSegment(dst, w.Rendition, s)
		}
	}
	if w.Ended {
		return append(dst, "#EXT-X-ENDLIST\n"...)
	}
	if !m.NoParts {
		dst = append(dst, `#EXT-X-PRELOAD-HINT:TYPE=PART,URI="`...)
		dst = Name{PartFile, w.Rendition, init.Epoch, w.HintSegment, w.HintPart}.Append(dst)
		dst = append(dst, "\"\n"...)
	}
	for _, r := range m.Reports {
		dst = appendReport(dst, r)
	}
	return dst
}

// appendServerControl appends EXT-X-SERVER-CONTROL and, if parts are listed, EXT-X-PART-INF.
func (m *MediaPlaylist) appendServerControl(dst []byte) []byte {
	partTarget := m.Window.PartTarget
	dst = append(dst, "#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES,PART-HOLD-BACK="...)
	dst = appendPartHoldBack(dst, m.PartHoldBack, cmp.Or(m.SharedPartTarget, partTarget))
	dst = append(dst, ",HOLD-BACK="...)
	dst = appendSeconds(dst, HoldBack)
	dst = append(dst, ",CAN-SKIP-UNTIL="...)
	dst = appendSeconds(dst, SkipUntil)
	if !m.NoParts {
		dst = append(dst, "\n#EXT-X-PART-INF:PART-TARGET="...)
		dst = appendSeconds(dst, partTarget)
	}
	return append(dst, '\n')
}

// AppendClassic appends a media playlist for players that do not support parts, with segments
// merged from keyframe to keyframe. It appends nothing and returns false if there is no segment to
// list yet.
//
// A segment is listed only once the next segment has a part. PeerTube's players may look up the
// segment's hash on another node, and the delay ensures that the other node has the segment.
//
// The playlist has no fillers, because they end in a discontinuity, at which VLC 3 stops.
func AppendClassic(dst []byte, w *live.Window) ([]byte, bool) {
	segments := w.Classic()
	if len(segments) == 0 {
		return dst, false
	}
	return AppendPartless(dst, &PartlessPlaylist{Rendition: w.Rendition, Segments: segments, Ended: w.Ended}), true
}

// appendHead starts a playlist. The target duration is rounded up to whole seconds.
func appendHead(dst []byte, version int, target time.Duration) []byte {
	dst = append(dst, "#EXTM3U\n#EXT-X-VERSION:"...)
	dst = strconv.AppendInt(dst, int64(version), 10)
	dst = append(dst, "\n#EXT-X-TARGETDURATION:"...)
	dst = strconv.AppendInt(dst, int64((target+time.Second-1)/time.Second), 10)
	return append(dst, '\n')
}

func appendSequences(dst []byte, first *media.Segment) []byte {
	return appendSequenceTags(dst, first.Number, first.DiscontinuitySequence, first.Discontinuity)
}

// appendSequenceTags appends the first segment's media and discontinuity sequence numbers. A
// playlist that drops segments needs both even when they are 0 (the draft, section 6.2.2).
func appendSequenceTags(dst []byte, number, discontinuityCount uint64, firstIsDiscontinuous bool) []byte {
	dst = append(dst, "#EXT-X-MEDIA-SEQUENCE:"...)
	dst = strconv.AppendUint(dst, number, 10)
	// The tag counts only discontinuities that are no longer listed. A discontinuity directly
	// before the first segment is still listed.
	removed := discontinuityCount
	if firstIsDiscontinuous && removed > 0 {
		removed--
	}
	dst = append(dst, "\n#EXT-X-DISCONTINUITY-SEQUENCE:"...)
	dst = strconv.AppendUint(dst, removed, 10)
	return append(dst, '\n')
}

// firstWithParts returns the index of the first segment that ends within PartListingSpan of the
// playlist's end. A segment's parts are either all listed or all omitted, because players number
// them by counting.
func firstWithParts(w *live.Window) int {
	i := len(w.Segments)
	for durationAfter := time.Duration(0); i > 0 && durationAfter < PartListingSpan; i-- {
		durationAfter += w.Segments[i-1].Duration
	}
	return i
}

// appendSegmentTags appends the tags that precede a segment and its parts. epoch and index name its
// init segment.
func appendSegmentTags(
	dst []byte,
	r media.RenditionID,
	s *media.Segment,
	previousInit *media.Init,
	epoch media.Epoch,
	index uint32,
) []byte {
	if s.Discontinuity {
		dst = append(dst, "#EXT-X-DISCONTINUITY\n"...)
	}
	if previousInit == nil || !sameInit(r, previousInit, s.Init) {
		dst = appendMap(dst, r, epoch, index)
	}
	dst = appendDate(dst, s.Date)
	if isGap(s) {
		dst = append(dst, "#EXT-X-GAP\n"...)
	}
	return dst
}

// sameInit reports whether two init segments are known to be equal. yt-dlp and VLC 3 stop at a
// second EXT-X-MAP, so a reconnect must not add that tag needlessly.
func sameInit(r media.RenditionID, a, b *media.Init) bool {
	if a.Epoch == b.Epoch && a.Index == b.Index {
		return true
	}
	// A change in any rendition renames the init segments of all renditions (see live.Group).
	for id, data := range a.Data {
		if other, ok := b.Data[id]; ok && !bytes.Equal(data, other) {
			return false
		}
	}
	// No rendition differs. That proves equality only if both inits have data for this rendition.
	return len(a.Data[r]) > 0 && len(b.Data[r]) > 0
}

func appendMap(dst []byte, r media.RenditionID, e media.Epoch, index uint32) []byte {
	dst = append(dst, `#EXT-X-MAP:URI="`...)
	dst = Name{Sort: InitFile, Rendition: r, Epoch: e, Number: uint64(index)}.Append(dst)
	return append(dst, "\"\n"...)
}

func appendDate(dst []byte, t time.Time) []byte {
	dst = append(dst, "#EXT-X-PROGRAM-DATE-TIME:"...)
	return t.UTC().AppendFormat(dst, "2006-01-02T15:04:05.000Z\n")
}

func appendParts(dst []byte, r media.RenditionID, s *media.Segment) []byte {
	for _, p := range s.Parts {
		dst = append(dst, "#EXT-X-PART:DURATION="...)
		dst = appendSeconds(dst, p.Duration)
		dst = append(dst, `,URI="`...)
		dst = Name{PartFile, r, s.Init.Epoch, p.Segment, p.Number}.Append(dst)
		dst = append(dst, '"')
		if p.Independent {
			dst = append(dst, ",INDEPENDENT=YES"...)
		}
		if p.Dropped {
			dst = append(dst, ",GAP=YES"...)
		}
		dst = append(dst, '\n')
	}
	return dst
}

func appendSegment(dst []byte, r media.RenditionID, s *media.Segment) []byte {
	dst = appendExtinf(appendDropped(dst, s), s.Duration)
	dst = Name{Sort: SegmentFile, Rendition: r, Epoch: s.Init.Epoch, Number: s.Number}.Append(dst)
	return append(dst, '\n')
}

// appendDropped marks a segment as a gap if media was dropped from it. The tag follows the parts,
// because the first ones may have been listed before that happened.
func appendDropped(dst []byte, s *media.Segment) []byte {
	if s.Dropped() {
		return append(dst, "#EXT-X-GAP\n"...)
	}
	return dst
}

func appendExtinf(dst []byte, d time.Duration) []byte {
	dst = append(dst, "#EXTINF:"...)
	dst = appendSeconds(dst, d)
	return append(dst, ",\n"...)
}

func appendReport(dst []byte, r RenditionReport) []byte {
	dst = append(dst, `#EXT-X-RENDITION-REPORT:URI="`...)
	dst = append(dst, r.URI...)
	dst = append(dst, `",LAST-MSN=`...)
	dst = strconv.AppendUint(dst, r.Segment, 10)
	if r.Part >= 0 {
		dst = append(dst, ",LAST-PART="...)
		dst = strconv.AppendInt(dst, int64(r.Part), 10)
	}
	return append(dst, '\n')
}

// isGap reports whether s has no media and is listed with EXT-X-GAP.
func isGap(s *media.Segment) bool { return s.Complete && len(s.Parts) == 0 && s.Size == 0 }
