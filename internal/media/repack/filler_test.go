package repack

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
)

// The fillers follow a white frame, and must decode to black with the same parameter sets.
func TestFillerIsBlack(t *testing.T) {
	for name, options := range map[string]string{
		"high":              "-s 320x180",
		"baseline":          "-s 320x180 -profile:v baseline",
		"1080p":             "-s 1920x1080",
		"one macroblock":    "-s 16x16",
		"interlaced":        "-s 320x180 -flags +ildct",
		"interlaced, CAVLC": "-s 320x180 -flags +ildct -coder 0",
		"4:2:2, 10 bits":    "-s 320x180 -pix_fmt yuv422p10le",
		"4:4:4":             "-s 320x180 -pix_fmt yuv444p",
		"4:4:4, CAVLC":      "-s 320x180 -pix_fmt yuv444p -coder 0",
	} {
		t.Run(name, func(t *testing.T) {
			file := clips.Encode(t, "-f lavfi -i color=white:r=1:d=1 -c:v libx264 "+options+
				" -video_track_timescale 90000 -movflags empty_moov+default_base_moof+skip_trailer clip.mp4")
			start := bytes.Index(file, []byte("moof")) - 4
			tracks, err := Tracks(file[:start])
			assert.NoError(t, err)
			f, err := NewFiller(tracks, file[start:], time.Second)
			assert.NoError(t, err)
			data, err := f.Segment(1, time.Second)
			assert.NoError(t, err)
			const frameSize = 16 * 16 * 3
			pixels := clips.Convert(t, slices.Concat(file, data),
				"-xerror -err_detect explode+bitstream -i input -fps_mode passthrough -s 16x16 -pix_fmt rgb24 -f rawvideo -")
			if len(pixels) != 11*frameSize {
				t.Fatalf("decoded %d frames, want 11", len(pixels)/frameSize)
			}
			if first, rest := slices.Min(pixels[:frameSize]), slices.Max(pixels[frameSize:]); first < 250 || rest > 2 {
				t.Errorf("the darkest value before the break is %d, and the lightest during it %d", first, rest)
			}
		})
	}
}
