package fallback

import (
	"slices"
	"testing"
	"time"

	"shoal/ingest/internal/rotation"
	"shoal/internal/catalog/tracks"
)

func TestSpans(t *testing.T) {
	const duration = 100
	silence := tracks.Silence{Pauses: []tracks.Pause{{Start: 10, Stop: 30}, {Start: 50, Stop: 80}}}
	for name, tt := range map[string]struct {
		start, stop, played time.Duration
		want                []span
		length              time.Duration
	}{
		"whole":                 {want: []span{{0, 10}, {30, 50}, {80, 0}}, length: 50},
		"resumed":               {played: 15, want: []span{{35, 50}, {80, 0}}, length: 50},
		"resumed at a pause":    {played: 30, want: []span{{80, 0}}, length: 50},
		"from pause to pause":   {start: 20, stop: 60, want: []span{{30, 50}}, length: 20},
		"between the pauses":    {start: 35, stop: 45, want: []span{{35, 45}}, length: 10},
		"within a pause":        {start: 55, stop: 70, want: []span{{55, 70}}, length: 15},
		"stop beyond the video": {start: 40, stop: 200, want: []span{{40, 50}, {80, 200}}, length: 30},
	} {
		track := withoutSilence(rotation.Track{Start: tt.start, Stop: tt.stop}, duration, silence)
		if got := spansOf(track, silence.Pauses, tt.played); !slices.Equal(got, tt.want) || track.Length != tt.length {
			t.Errorf("%s: got %v and length %v, want %v and %v", name, got, track.Length, tt.want, tt.length)
		}
	}
}

func TestShowKeepsItsPauses(t *testing.T) {
	const minute = time.Minute
	silence := tracks.Silence{Pauses: []tracks.Pause{{Start: minute, Stop: 2 * minute}, {Start: 3 * minute, Stop: 8 * minute}}}
	for name, tt := range map[string]struct {
		duration, length time.Duration
		isInShow         bool
	}{
		"music":              {duration: 10 * minute, length: 4 * minute},
		"in a show":          {duration: 10 * minute, length: 5 * minute, isInShow: true},
		"long, in any place": {duration: 60 * minute, length: 55 * minute},
	} {
		track := withoutSilence(rotation.Track{}, tt.duration, skippable(silence, tt.duration, tt.isInShow))
		if track.Length != tt.length {
			t.Errorf("%s: plays for %v, want %v", name, track.Length, tt.length)
		}
	}
}
