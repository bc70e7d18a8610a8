package m3u8

import (
	"strings"
	"testing"

	"shoal/internal/live"
	"shoal/internal/media"
)

func TestIndependentSegments(t *testing.T) {
	p := PartlessPlaylist{Rendition: media.Main}
	for _, tt := range []struct{ keyframe, want bool }{{true, true}, {false, false}, {true, false}} {
		segment := &media.Segment{Init: &media.Init{}, Size: 1, Complete: true, Independent: tt.keyframe}
		p.Segments = append(p.Segments, live.MergedSegment{Segment: segment})
		if got := strings.Contains(string(AppendPartless(nil, &p)), "#EXT-X-INDEPENDENT-SEGMENTS\n"); got != tt.want {
			t.Errorf("%d segments: declared independent = %v", len(p.Segments), got)
		}
	}
}
