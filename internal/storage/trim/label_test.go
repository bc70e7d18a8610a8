package trim

import (
	"strings"
	"testing"

	"shoal/internal/storage/recording"
)

func TestIsDefaultName(t *testing.T) {
	aac := recording.AACConfig{SampleRate: 44100, Channels: 1}
	part := Part{format: recording.Format{Video: "hvc1", Audio: "mp4a.40.2", AAC: aac}}
	long, emoji := strings.Repeat("a", 120), "😀"
	for _, c := range []struct {
		name, replay string
		want         bool
	}{
		{"Cam (H.265, AAC)", "Cam", true},
		{"Cam (H.265, AAC, 44.1 kHz, mono)", "Cam", true},
		{"Cam (north) (44.1 kHz)", "Cam (north)", true},
		{long[:113] + " (mono)", long, true},
		{strings.Repeat(emoji, 56) + " (mono)", strings.Repeat(emoji, 60), true},
		{"Cam (H.265, AAC) KEEP", "Cam", false},
		{"Cam (H.265, AAC, keep)", "Cam", false},
		{"Cam (keep)", "Cam", false},
		{"Cam (stereo)", "Cam", false},
		{"Cam (mono", "Cam", false},
		{"Cam (mono)", "Camera", false},
		{"Cam", "Cam", false},
	} {
		if got := part.IsDefaultName(c.name, c.replay); got != c.want {
			t.Errorf("%q of %q: got %v, want %v", c.name, c.replay, got, c.want)
		}
	}
}
