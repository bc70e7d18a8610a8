package m3u8

import (
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// Past is a live playlist without parts: the classic playlist, or the longer one for rewinding.
type Past struct {
	Rendition media.RenditionID
	// Segments are numbered consecutively. At least one is needed.
	Segments []live.MergedSegment
	Ended    bool // adds EXT-X-ENDLIST
}

// AppendPast appends a media playlist without parts.
func AppendPast(dst []byte, p *Past) []byte {
	// EXT-X-MAP needs version 6 and EXT-X-GAP version 8 (Apple, "About the EXT-X-VERSION tag").
	// Players reject versions that they do not know, so declare the lowest possible (the draft,
	// section 6.2.1).
	version, target := 6, live.TargetDuration
	for _, s := range p.Segments {
		if isGap(s.Segment) {
			version = 8
		}
		if target = max(target, s.Target); s.Count > 1 {
			target = max(target, s.Duration.Round(time.Second))
		}
	}
	first := &p.Segments[0]
	dst = appendHead(dst, version, target)
	dst = appendNumbers(dst, first.Sequence, first.DiscontinuitySequence, first.Discontinuity)
	var init *media.Init
	for _, s := range p.Segments {
		dst = appendOpening(dst, p.Rendition, s.Segment, init, s.InitEpoch, s.InitIndex)
		init = s.Init
		dst = appendExtinf(dst, s.Duration)
		dst = SegmentName(p.Rendition, s.Epoch, s.First, s.Count).Append(dst)
		dst = append(dst, '\n')
	}
	if p.Ended {
		dst = append(dst, "#EXT-X-ENDLIST\n"...)
	}
	return dst
}
