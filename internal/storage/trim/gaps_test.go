package trim

import (
	"slices"
	"testing"
	"time"

	"shoal/internal/media/captions"
	"shoal/internal/storage/recording"
)

func TestGaps(t *testing.T) {
	const m = time.Minute
	var whole, kept []recording.CutPoint
	for i, format := range "baabab" { // 10 minutes each
		p := recording.Position{Number: uint64(i)}
		whole = append(whole, recording.CutPoint{Position: p, Time: time.Duration(i) * 10 * m})
		if format == 'a' {
			kept = append(kept, recording.CutPoint{Position: p, Time: time.Duration(len(kept)) * 10 * m})
		}
	}
	gaps := findGaps(whole, kept, 60*m, 30*m)
	if want := (Gaps{{0, 10 * m}, {30 * m, 10 * m}, {50 * m, 10 * m}}); !slices.Equal(gaps, want) {
		t.Fatalf("got gaps %v, want %v", gaps, want)
	}
	for at := time.Duration(0); at <= 30*m; at += 5 * m {
		if got := gaps.ToReplayTime(gaps.ToRecordingTime(at)); got != at {
			t.Errorf("a caption uploaded for %v is served at %v", at, got)
		}
	}
	for text, want := range map[string]string{
		"0:00 Check\n5:00 Doors\n15:00 Choir\n45:00 Organ\n55:00 Chairs\nThanks": "0:00 Doors\n5:00 Choir\n25:00 Organ\nThanks",
		"19:30:00 Doors\n20:00 Choir":                                            "19:30:00 Doors\n20:00 Choir",
	} {
		if got := remapChapters(text, gaps.ToReplayTime, 60*m); got != want {
			t.Errorf("chapters %q became %q, want %q", text, got, want)
		}
	}
	vtt := "WEBVTT\n\n00:05:00.000 --> 00:05:02.000\nGone\n\n00:45:00.000 --> 00:45:02.000\nOrgan\n"
	if got, want := string(captions.Remap([]byte(vtt), gaps.ToReplayTime)), "WEBVTT\n\n00:25:00.000 --> 00:25:02.000\nOrgan\n"; got != want {
		t.Errorf("got captions %q, want %q", got, want)
	}
}
