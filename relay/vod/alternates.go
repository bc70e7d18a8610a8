package vod

import (
	"slices"
	"strings"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/relay/hls"
)

// lateStartSegments is how many segments later than the main rendition an alternate's rewind
// playlist may start and still be listed.
const lateStartSegments = 3

// worthListing reports whether a replay should offer a rendition. Gaps in an alternate (a lower
// quality) are filled from the main rendition, so an alternate that covers less than half of the
// replay would mostly play the wrong quality.
func worthListing(recs []*sessionRecording, r media.RenditionID) bool {
	if !recording.IsAlternate(r) {
		return true
	}
	var covered, total time.Duration
	for _, rec := range recs {
		covered += rec.Duration(r)
		total += rec.Duration(media.Main)
	}
	return covered > 0 && covered >= total/2
}

// canSubstitute reports whether a recorded file of the main rendition can fill a gap between the
// files (runs) of another rendition. Both renditions must use the same codec family.
func canSubstitute(runs []recording.Run, main *recording.Run) bool {
	family := func(run *recording.Run) string {
		name, _, _ := strings.Cut(run.Codecs, ".")
		return name
	}
	return len(runs) == 0 || family(&runs[0]) == family(main)
}

// heightOf returns the largest height of a rendition's video, or 0.
func heightOf(recs []*sessionRecording, r media.RenditionID) (height int) {
	for _, rec := range recs {
		for _, run := range rec.Runs(r) {
			height = max(height, run.Height)
		}
	}
	return height
}

// rewindVariants lists the renditions that can be rewound as far as the main rendition. The others
// are omitted, because a player that switched to a shorter playlist would lose its position. w is
// the main rendition's window, which holds its recent segments in memory.
func (s *Server) rewindVariants(stream *live.Stream, w *live.Window, rewind Live) []m3u8.Variant {
	variants := hls.Variants(stream, w, rewindPlaylistFile)
	alternates := stream.Alternates()
	if len(alternates) == 0 {
		return variants
	}
	rec, err := s.open(rewind.Session)
	hasRecording := err == nil // without one, only the segments in memory can be rewound
	// The oldest available segment is in the recording if the recording continues into the window
	// without a gap. Otherwise it is the first segment in memory.
	oldestSegment := func(r media.RenditionID, w *live.Window) uint64 {
		first := w.Retained()[0].Number
		if hasRecording {
			afterLastGap, hasRendition := rec.UnbrokenFrom(r)
			_, _, reachesWindow := rec.Find(r, w.Retained()[0].Init.Epoch, first)
			if hasRendition && reachesWindow {
				return min(first, afterLastGap)
			}
		}
		return first
	}
	last := w.Last().Number
	rewindSegments := uint64(rewind.Back / live.TargetDuration) // how many segments viewers may rewind
	rewindLimit := last - min(last, rewindSegments)             // the earliest of them; min prevents an underflow
	latestStart := max(oldestSegment(media.Main, w), rewindLimit) + lateStartSegments
	for _, r := range alternates {
		if window := stream.Window(r); window != nil && oldestSegment(r, window) > latestStart {
			variants = slices.DeleteFunc(variants, func(v m3u8.Variant) bool { return v.URI == rewindPlaylistFile(r) })
		}
	}
	return variants
}
