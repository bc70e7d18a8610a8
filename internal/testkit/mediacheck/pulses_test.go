package mediacheck_test

import (
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/mediacheck"
)

// The faulty clips have correct timestamps, so only decoding back to back reveals them.
func TestPulses(t *testing.T) {
	const (
		seconds = 8
		ms      = time.Millisecond
		x264    = "-c:v libx264 -preset ultrafast "
	)
	for _, tt := range []struct {
		name string
		clip clips.Pulses
		last time.Duration // the offset of the last beep
	}{
		{"steady", clips.Pulses{}, 0},
		{"B-frames and MP3", clips.Pulses{Encode: x264 + "-bf 2 -c:a libmp3lame", Name: "clip.ts"}, 0},
		{"change of sample rate", clips.Pulses{SecondRate: 44100}, 0},
		{"dropouts", clips.Pulses{Dropout: 100 * ms}, -200 * ms},
		{"dropouts in Opus", clips.Pulses{Dropout: 100 * ms, Encode: x264 + "-c:a libopus", Name: "clip.mkv"}, -200 * ms},
		{"slow clock", clips.Pulses{SlowPPM: 20_000}, -150 * ms},
		{"fast clock", clips.Pulses{SlowPPM: -20_000}, 150 * ms},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tt.clip.Seconds = seconds
			p, err := mediacheck.DecodePulses(t.Context(), tt.clip.File(t))
			assert.NoError(t, err)
			if len(p.Flashes) != seconds || len(p.Beeps) != seconds {
				t.Fatalf("flashes at %v and beeps at %v, want %d of each", p.Flashes, p.Beeps, seconds)
			}
			offsets := p.Offsets()
			if offsets[0].Abs() > 15*ms || (offsets[seconds-1]-tt.last).Abs() > 25*ms {
				t.Errorf("offsets are %v, want 0 to %v", offsets, tt.last)
			}
			err = p.CheckSync(50*ms, 1, 0)
			if inSync := tt.last == 0; inSync != (err == nil) {
				t.Errorf("CheckSync returned %v for offsets of %v", err, offsets)
			}
		})
	}
}

func TestPulsesWithoutVideo(t *testing.T) {
	p, err := mediacheck.DecodePulses(t.Context(), clips.Pulses{Seconds: 2, AudioOnly: true}.File(t))
	if err != nil || len(p.Beeps) != 2 {
		t.Fatalf("beeps at %v, error %v; want two", p.Beeps, err)
	}
	if p.CheckSync(time.Second, 1, 0) == nil {
		t.Error("CheckSync accepts a clip without flashes")
	}
}
