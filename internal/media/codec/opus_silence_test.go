package codec

import (
	"bytes"
	"os/exec"
	"testing"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func TestShortOpusSilenceDecodes(t *testing.T) {
	ffmpeg := testenv.Program(t, "ffmpeg")
	c, err := NewOpus(2)
	assert.NoError(t, err)
	for limit, want := range map[int64]int64{120: 120, 360: 240, 480: 480, 2880: 960} {
		frame, samples := c.SilenceWithin(limit)
		if samples != want {
			t.Errorf("SilenceWithin(%d) has %d samples, want %d", limit, samples, want)
		}
		const frames, preSkip, sampleBytes = 50, 312, 4
		cmd := exec.CommandContext(t.Context(), ffmpeg, "-nostdin", "-v", "error", "-xerror", "-f", "mp4", "-i", "-", "-f", "s16le", "-")
		cmd.Stdin = bytes.NewReader(fragment(t, c, opusRate, &fmp4.Sample{Duration: uint32(samples), Payload: frame}, frames))
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("ffmpeg: %v", err)
		}
		if got := int64(len(out) / sampleBytes); got < frames*want-preSkip || got > frames*want {
			t.Errorf("SilenceWithin(%d): decoded %d samples from %d frames", limit, got, frames)
		}
		if len(bytes.Trim(out, "\x00")) > 0 {
			t.Errorf("SilenceWithin(%d) is not silent", limit)
		}
	}
}
