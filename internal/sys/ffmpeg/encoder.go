package ffmpeg

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"

	"shoal/internal/sys/sandbox"
)

// Encoder is an H.264 encoder, set up for low latency.
type Encoder struct {
	Name    string   // ffmpeg's name for the encoder
	Devices []string // device files that the sandbox must allow
	Global  []string // options that precede the inputs
	Filter  string   // the last filter before the encoder
	options []string
}

// Hardware reports whether the encoder uses a hardware device.
func (e Encoder) Hardware() bool { return len(e.Devices) > 0 }

// Args returns the output options for a bit rate in bit/s. Timestamps pass through in milliseconds.
// The caller chooses the keyframes with -force_key_frames.
func (e Encoder) Args(bitRate int) []string {
	rate := strconv.Itoa(bitRate)
	// -bf 0 turns off B-frames, which add latency. The keyframe interval (-g) is so long that the
	// encoder practically never adds keyframes of its own.
	return slices.Concat([]string{
		"-c:v", e.Name, "-b:v", rate, "-maxrate", rate, "-bufsize", rate, "-bf", "0", "-g", "30000",
		"-fps_mode", "vfr", "-enc_time_base:v", "1:1000",
	}, e.options)
}

// Software returns x264, with a preset that suits the processor.
func Software() Encoder {
	preset := "ultrafast"
	// x86 processors are assumed to be fast enough for a preset that compresses better.
	if runtime.GOARCH == "amd64" {
		preset = "veryfast"
	}
	// -sc_threshold 0 prevents extra keyframes at scene changes, and -forced-idr makes each
	// requested keyframe an IDR frame, at which a player can start.
	return Encoder{Name: "libx264", Filter: "format=yuv420p", options: []string{
		"-preset", preset, "-tune", "zerolatency", "-sc_threshold", "0", "-forced-idr", "1",
		"-threads", strconv.Itoa(Threads()),
	}}
}

// BitRate returns a bit rate in bit/s for live video with the given height in pixels and frame
// rate. It is 2.5 Mbit/s for 720p30.
func BitRate(height, frameRate int) int {
	// The rate, in kbit/s, grows more slowly than the number of pixels and frames, with a minimum
	// of 50.
	rate := 2500 * math.Pow(float64(height)/720, 1.7) * math.Sqrt(float64(frameRate)/30)
	return max(int(rate), 50) * 1000
}

// Threads returns how many threads a decoder or encoder should use.
func Threads() int { return min(runtime.GOMAXPROCS(0), 4) }

// hardwareEncoders returns the encoders whose devices exist, whether or not they work.
func hardwareEncoders() (all []Encoder) {
	names, _ := filepath.Glob("/sys/class/video4linux/*/name")
	for _, file := range names {
		// Drivers call them "bcm2835-codec-encode", "qcom-venus-encoder", "s5p-mfc-enc" and so on.
		name, _ := os.ReadFile(file)
		// A name with "image" belongs to an encoder for still images.
		if bytes.Contains(name, []byte("-enc")) && !bytes.Contains(name, []byte("image")) {
			device := filepath.Join("/dev", filepath.Base(filepath.Dir(file)))
			all = append(all, Encoder{Name: "h264_v4l2m2m", Devices: []string{device}, Filter: "format=yuv420p"})
		}
	}
	gpus, _ := filepath.Glob("/dev/dri/renderD*")
	for _, device := range gpus {
		all = append(all, Encoder{
			Name: "h264_vaapi", Devices: []string{device}, Global: []string{"-vaapi_device", device}, Filter: "format=nv12,hwupload",
		})
	}
	return all
}

// Encoders chooses a machine's H.264 encoder. It is safe for concurrent use.
type Encoders struct {
	sandbox *sandbox.Sandbox
	log     *slog.Logger

	mu   sync.Mutex // held during the probe, whose result every caller needs
	best *Encoder
}

// NewEncoders returns an Encoders that probes the hardware on first use.
func NewEncoders(box *sandbox.Sandbox, log *slog.Logger) *Encoders {
	return &Encoders{sandbox: box, log: log}
}

// Best returns the first hardware encoder that passes a test encode. If there is none, it returns
// Software.
func (e *Encoders) Best(ctx context.Context) Encoder {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.best != nil {
		return *e.best
	}
	best := e.firstWorking(ctx, hardwareEncoders())
	// Cache the choice only if the probes were not interrupted. A cancelled probe would make
	// working hardware look unusable.
	if ctx.Err() == nil {
		e.best = &best
	}
	return best
}

func (e *Encoders) firstWorking(ctx context.Context, candidates []Encoder) Encoder {
	for _, c := range candidates {
		err := probe(ctx, e.sandbox, c)
		if err == nil {
			e.log.Info("using a hardware video encoder", "encoder", c.Name, "devices", c.Devices)
			return c
		}
		e.log.Info("hardware video encoder is not usable", "encoder", c.Name, "devices", c.Devices, "error", err)
	}
	return Software()
}

// probe encodes a few frames and checks that the keyframes are where they were requested. Players
// can switch between renditions only if the keyframes are aligned.
func probe(ctx context.Context, box *sandbox.Sandbox, e Encoder) error {
	const timeout = 30 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	// Encode 12 frames of a test pattern, with a keyframe forced at every seventh.
	return Run(ctx, box, Command{
		Args: slices.Concat(e.Global,
			strings.Fields("-f lavfi -i testsrc2=s=640x360:r=25 -frames:v 12 -force_key_frames expr:eq(mod(n,7),0)"),
			[]string{"-vf", e.Filter}, e.Args(500_000), []string{"-f", "h264", "pipe:1"}),
		Limits: sandbox.Limits{Memory: 1 << 30, Time: timeout, Devices: e.Devices},
		Output: func(r io.Reader) error {
			stream, err := io.ReadAll(io.LimitReader(r, 4<<20))
			if got, want := frameTypes(stream), "IPPPPPPIPPPP"; err == nil && got != want {
				return fmt.Errorf("encoded the frames %q instead of %q", got, want)
			}
			return err
		},
	})
}

// frameTypes returns an I for each IDR frame of an Annex B stream and a P for each other frame.
func frameTypes(stream []byte) string {
	var types []byte
	for nal := range bytes.SplitSeq(stream, []byte{0, 0, 1}) {
		// Skip all but a frame's first slice, whose first_mb_in_slice is 0.
		if len(nal) < 2 || nal[1]&0x80 == 0 {
			continue
		}
		switch h264.NALUType(nal[0] & 31) {
		case h264.NALUTypeIDR:
			types = append(types, 'I')
		case h264.NALUTypeNonIDR:
			types = append(types, 'P')
		}
	}
	return string(types)
}
