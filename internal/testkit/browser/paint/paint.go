// Package paint measures the latency of video frames up to the moment when a page displays them. It
// generates clips in which each frame shows its number as black and white blocks. A script reads
// the number back from the playing video element, using requestVideoFrameCallback. The result
// depends only on what is on screen, not on the stream's timestamps.
package paint

import (
	"bytes"
	"fmt"
	"io"
	"iter"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

// Frame layout in pixels. The frame number is a row of square blocks along the top edge.
const (
	width, height = 640, 360
	bits          = 16
	block         = width / bits
)

// MaxFrames is the number of distinct frame numbers.
const MaxFrames = 1 << (bits - checkBits)

const checkBits = 4

// withChecksum appends a checksum to a frame number, so that misread frames can be discarded. The
// checksum is the XOR of the number's three groups of four bits.
func withChecksum(n int) int { return n<<checkBits | (n^n>>4^n>>8)&(1<<checkBits-1) }

// Clip uses ffmpeg to create a clip with H.264 video, without B-frames, and AAC audio. The rate
// is in frames per second, and keyframeDistance in frames. Any further arguments are passed
// to ffmpeg as output options.
func Clip(tb testing.TB, length time.Duration, rate, keyframeDistance int, options ...string) *encoder.Clip {
	tb.Helper()
	frames := int(length.Seconds() * float64(rate))
	if frames >= MaxFrames {
		tb.Fatalf("a clip has at most %d frames, not %d", MaxFrames-1, frames)
	}
	cmd := exec.CommandContext(tb.Context(), testenv.Program(tb, "ffmpeg"), "-v", "error",
		"-f", "rawvideo", "-pix_fmt", "gray", "-s", fmt.Sprintf("%dx%d", width, height), "-r", strconv.Itoa(rate), "-i", "-",
		"-f", "lavfi", "-i", "sine=frequency=330:sample_rate=48000", "-shortest",
		"-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-pix_fmt", "yuv420p", "-b:v", "1200k",
		"-g", strconv.Itoa(keyframeDistance), "-c:a", "aac", "-b:a", "96k")
	cmd.Args = slices.Concat(cmd.Args, options, []string{"-f", "flv", "-"})
	cmd.Stdin = &frameSource{frames: frames}
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, tb.Output()
	if err := cmd.Run(); err != nil {
		tb.Fatalf("make a clip (ffmpeg is needed): %v", err)
	}
	clip, err := encoder.LoadFLV(&out)
	assert.NoError(tb, err)
	return clip
}

// frameSource generates the raw frames that ffmpeg reads.
type frameSource struct {
	frames, next int
	rest         []byte
	buf          [width * height]byte
}

func (p *frameSource) Read(b []byte) (int, error) {
	if len(p.rest) == 0 {
		if p.next == p.frames {
			return 0, io.EOF
		}
		p.draw(p.next)
		p.next++
		p.rest = p.buf[:]
	}
	n := copy(b, p.rest)
	p.rest = p.rest[n:]
	return n, nil
}

// draw paints the number, and a bar that moves so that frames are not all alike.
func (p *frameSource) draw(n int) {
	// The background is a horizontal gradient. 16 and 235 are black and white in video.
	for i := range p.buf {
		p.buf[i] = byte(60 + (i%width)/8)
	}
	for bit := range bits {
		shade := byte(16)
		if withChecksum(n)>>(bits-1-bit)&1 == 1 {
			shade = 235
		}
		for y := range block {
			row := p.buf[y*width+bit*block:]
			for x := range block {
				row[x] = shade
			}
		}
	}
	// The bar is light gray and 20 pixels wide, and moves 4 pixels per frame.
	barX := n * 4 % (width - 20)
	for y := 2 * block; y < height; y++ {
		for x := range 20 {
			p.buf[y*width+barX+x] = 200
		}
	}
}

// readerScript reads the numbers off the page's video element. It draws each frame, scaled down to
// one pixel per block.
var readerScript = fmt.Sprintf(`(() => {
	const video = document.querySelector('video');
	const canvas = new OffscreenCanvas(%[1]d, 1);
	const pen = canvas.getContext('2d', { willReadFrequently: true });
	const seen = window.paintSeen = { frames: [], stalls: 0 };
	let last = -1;
	const read = (_, frame) => {
		video.requestVideoFrameCallback(read);
		const side = video.videoWidth / %[1]d;
		pen.drawImage(video, 0, side / 4, video.videoWidth, side / 2, 0, 0, %[1]d, 1);
		const pixels = pen.getImageData(0, 0, %[1]d, 1).data;
		let code = 0;
		for (let i = 0; i < %[1]d; i++) code = code * 2 + (pixels[4 * i] > 125 ? 1 : 0);
		if (code !== last) seen.frames.push([code, performance.timeOrigin + frame.expectedDisplayTime]);
		last = code;
	};
	video.requestVideoFrameCallback(read);
	video.addEventListener('waiting', () => { if (!video.seeking && !video.paused) seen.stalls++; });
})()`, bits)

// Frame is a frame that the page displayed.
type Frame struct {
	Number int
	At     time.Time // when it was expected on the screen
}

// Playback holds the frames that a page has displayed since Watch was called.
type Playback struct {
	Frames     []Frame
	Unreadable int // frames whose number was unreadable
	Stalls     int // times that the element waited for data
}

// Watch starts reading frame numbers from the page's first video element.
func Watch(p *browser.Page) { p.Do(readerScript) }

// WatchFromStart is like Watch for the pages that a tab loads from now on, from their first frame.
func WatchFromStart(p *browser.Page) {
	p.AddInitScript(`addEventListener('loadstart', () => ` + readerScript + `, { capture: true, once: true })`)
}

// Read returns the frames displayed so far.
func Read(p *browser.Page) Playback {
	raw := browser.Eval[struct {
		Frames [][2]float64 `json:"frames"`
		Stalls int          `json:"stalls"`
	}](p, "window.paintSeen")
	s := Playback{Stalls: raw.Stalls}
	for _, f := range raw.Frames {
		code, shownAtMillis := int(f[0]), f[1]
		n := code >> checkBits
		if withChecksum(n) != code {
			s.Unreadable++
			continue
		}
		s.Frames = append(s.Frames, Frame{n, time.UnixMicro(int64(shownAtMillis * 1000))})
	}
	return s
}

// Latencies returns the sorted latencies of the frames, given their send times by number.
func (s Playback) Latencies(sent map[int]time.Time) []time.Duration {
	var delays []time.Duration
	for _, f := range s.Frames {
		if at, ok := sent[f.Number]; ok {
			delays = append(delays, f.At.Sub(at))
		}
	}
	slices.Sort(delays)
	return delays
}

// LatencyOverTime yields the offset and median latency of each interval since the first frame.
func (s Playback) LatencyOverTime(sent map[int]time.Time, interval time.Duration) iter.Seq2[time.Duration, time.Duration] {
	return func(yield func(time.Duration, time.Duration) bool) {
		for i := 0; i < len(s.Frames); {
			from := s.Frames[i].At
			part := Playback{}
			for ; i < len(s.Frames) && s.Frames[i].At.Sub(from) < interval; i++ {
				part.Frames = append(part.Frames, s.Frames[i])
			}
			if !yield(from.Sub(s.Frames[0].At).Round(interval/10), Percentile(part.Latencies(sent), 50)) {
				return
			}
		}
	}
}

// Percentile returns the pth percentile of a sorted slice, or 0 if it is empty.
func Percentile(sorted []time.Duration, p float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[min(len(sorted)-1, int(p/100*float64(len(sorted))))]
}
