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

// lateStartSegments is how many of the oldest segments an alternate's rewind playlist may lack.
const lateStartSegments = 3

// worthListing reports whether a replay offers a rendition. Gaps in an alternate (a lower quality)
// are filled from the main rendition, so an alternate that covers less than half of the replay
// would mostly play the wrong quality.
func worthListing(recs []*sessionRecording, r media.RenditionID) bool {
	if !recording.IsAlternate(r) {
		return true
	}
	var own, main time.Duration
	for _, rec := range recs {
		own, main = own+rec.Duration(r), main+rec.Duration(media.Main)
	}
	return own > 0 && own >= main/2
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

// rewindVariants lists the renditions that reach back as far as the main rendition. w is the main
// rendition's window. A player that switched to a shorter playlist would lose its position.
func (s *Server) rewindVariants(stream *live.Stream, w *live.Window, l Live) []m3u8.Variant {
	all := hls.Variants(stream, w, rewindPlaylistFile)
	alternates := stream.Alternates()
	if len(alternates) == 0 {
		return all
	}
	rec, err := s.open(l.Session)
	oldest := func(r media.RenditionID, w *live.Window) uint64 {
		first := w.Retained()[0].Number
		if err == nil {
			from, ok := rec.UnbrokenFrom(r)
			if _, _, joins := rec.Find(r, w.Retained()[0].Init.Epoch, first); ok && joins {
				return min(first, from)
			}
		}
		return first
	}
	last := w.Last().Number
	needed := max(oldest(media.Main, w), last-min(last, uint64(l.Back/live.TargetDuration))) + lateStartSegments
	for _, r := range alternates {
		if own := stream.Window(r); own != nil && oldest(r, own) > needed {
			all = slices.DeleteFunc(all, func(v m3u8.Variant) bool { return v.URI == rewindPlaylistFile(r) })
		}
	}
	return all
}
