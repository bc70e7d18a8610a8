package clips

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// pulse is an ffmpeg expression that is 1 for a fifth of each second. It starts on a video frame.
const pulse = "'between(mod(t,1),0.519,0.719)'"

// flvHeaderSize includes the size field that precedes the first tag.
const flvHeaderSize = 13

// Pulses describes a clip of black video and silence, with a flash and a beep at the same moment in
// every second. mediacheck.DecodePulses finds them again.
type Pulses struct {
	Seconds   int
	AudioOnly bool
	// Encode holds ffmpeg's output options, and Name the file name, which selects the container.
	// The defaults are H.264 and AAC at 48 kHz in clip.flv.
	Encode, Name string

	// Dropout is how much audio is missing between two beeps in every fourth second, as from a busy
	// encoder. It is at most 400 ms.
	Dropout time.Duration
	// SlowPPM is how much slower the sound card runs than the timestamps, in parts per million. It
	// is negative for a fast sound card.
	SlowPPM int
	// SecondRate is the sample rate of the second half in Hz, if it changes. It requires AAC in FLV.
	SecondRate int
}

// File returns the path of a temporary file with the clip.
func (p Pulses) File(tb testing.TB) string {
	tb.Helper()
	path := filepath.Join(tb.TempDir(), p.fileName())
	assert.NoError(tb, os.WriteFile(path, p.Bytes(tb), 0o644))
	return path
}

// Bytes returns the clip.
func (p Pulses) Bytes(tb testing.TB) []byte {
	tb.Helper()
	if p.SecondRate == 0 {
		return Encode(tb, p.args(p.Seconds, ""))
	}
	half := p.Seconds / 2
	first := Encode(tb, p.args(half, ""))
	// The AAC encoder adds a frame before each half, and rounds its end up to a whole frame. A frame
	// has 1024 samples. The second half must start after that padding.
	start := float64(half)*p.stretch() + 2*1024/48000.0 + 1024/float64(p.SecondRate)
	second := Encode(tb, p.args(p.Seconds-half, fmt.Sprintf("-ar %d -output_ts_offset %f", p.SecondRate, start)))
	return append(first, second[flvHeaderSize:]...)
}

func (p Pulses) fileName() string { return cmp.Or(p.Name, "clip.flv") }

// stretch is the factor by which the timestamps exceed the audio's duration.
func (p Pulses) stretch() float64 { return 1 + float64(p.SlowPPM)/1e6 }

// args returns ffmpeg's arguments for a clip of the given length, with further output options.
func (p Pulses) args(seconds int, options string) string {
	args := "-f lavfi -i sine=1000:r=48000:samples_per_frame=240,volume=4*" + pulse + ":eval=frame"
	if p.Dropout > 0 {
		args += fmt.Sprintf(",aselect='not(between(mod(t,4),0.999,%f))'", 0.999+p.Dropout.Seconds())
	}
	if !p.AudioOnly {
		args += " -f lavfi -i color=black:160x90:r=25,negate=enable=" + pulse + " -g 25 -pix_fmt yuv420p"
	}
	args += " " + cmp.Or(p.Encode, "-c:v libx264 -preset ultrafast -c:a aac -aac_coder fast -b:a 48k")
	if p.SlowPPM != 0 {
		args += fmt.Sprintf(" -bsf setts=pts=PTS*%f:dts=DTS*%[1]f", p.stretch())
	}
	return fmt.Sprintf("%s %s -t %d %s", args, options, seconds, p.fileName())
}
