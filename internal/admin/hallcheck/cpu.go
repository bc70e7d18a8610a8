package hallcheck

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/internal/live/capacity"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/proc"
	"shoal/internal/sys/retry"
	"shoal/internal/sys/sandbox"
)

// Cost is the CPU that serving one stream takes, in cores.
type Cost struct{ Stream, Viewer float64 }

// Capacity is the CPU that a node has for serving a stream of ReferenceBitRate, and what that takes.
type Capacity struct {
	Cores float64 // left by other programs and by transcoding
	Cost  Cost
}

// viewers returns the audience at which the node uses the given share of its cores.
func (c Capacity) viewers(share float64) float64 {
	return max(0, share*c.Cores-c.Cost.Stream) / c.Cost.Viewer
}

// CPU measures a node's Capacity.
type CPU struct {
	// MeasureCost serves a stream of ReferenceBitRate to simulated viewers.
	MeasureCost func(context.Context) (Cost, error)
	Sandbox     *sandbox.Sandbox
	Encoders    *ffmpeg.Encoders
	Log         *slog.Logger
}

// Measure returns the cores that remain for serving viewers, and what serving them costs. qualities
// holds the heights of the lower qualities to transcode. It implements Options.MeasureCPU.
func (c CPU) Measure(ctx context.Context, qualities []int64) (Capacity, error) {
	if c.MeasureCost == nil {
		return Capacity{}, errors.ErrUnsupported
	}
	used, err := c.usageWithTranscoding(ctx, qualities)
	if err != nil {
		return Capacity{}, fmt.Errorf("transcode a test pattern: %w", err)
	}
	available := allowedCores(ctx)
	cost, err := c.MeasureCost(ctx)
	if err != nil {
		return Capacity{}, err
	}
	c.Log.Info("measured the CPU for a hall check",
		"cores", available, "transcoding", used.Cores(), "stream", cost.Stream, "viewer", cost.Viewer)
	return Capacity{Cores: available - used.Cores(), Cost: cost}, nil
}

// usageWithTranscoding measures the CPU use of the node's child processes, such as a camera's
// encoder. During the measurement, it runs a transcoder for each lower quality. The real
// transcoders are not running yet, because a stream is not transcoded before it goes live (during
// its rehearsal).
func (c CPU) usageWithTranscoding(ctx context.Context, qualities []int64) (proc.Usage, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var transcoders errgroup.Group
	for _, height := range qualities {
		command := transcodeTestPattern(c.Encoders.Best(ctx), height)
		transcoders.Go(func() error {
			// The transcoder runs until stop is called, so only an earlier error is a failure.
			if err := ffmpeg.Run(ctx, c.Sandbox, command); ctx.Err() == nil {
				return err
			}
			return nil
		})
	}
	_ = retry.Sleep(ctx, time.Second) // for the transcoders to start; the caller checks ctx
	ownBefore := capacity.ProcessCPU()
	sampler := proc.Start(os.Getpid())
	_ = retry.Sleep(ctx, 2*time.Second)
	usage := sampler.Stop()
	// The sample covers this process and its children. Subtract this process's own share.
	usage.CPU = max(0, usage.CPU-(capacity.ProcessCPU()-ownBefore))
	stop()
	return usage, transcoders.Wait()
}

// transcodeTestPattern returns a command that scales a 720p test pattern to the given height and
// encodes it in real time. The cost of drawing the pattern approximates that of decoding a source.
func transcodeTestPattern(encoder ffmpeg.Encoder, height int64) ffmpeg.Command {
	return ffmpeg.Command{
		Args: slices.Concat(
			encoder.Global,
			strings.Fields("-re -f lavfi -i testsrc2=size=1280x720:rate=30"),
			// The height is rounded down to an even number, and -2 selects a matching even width.
			[]string{"-vf", fmt.Sprintf("scale=-2:%d:flags=bilinear,%s", height/2*2, encoder.Filter)},
			encoder.Args(int(ReferenceBitRate*height/720)),
			strings.Fields("-f null -"),
		),
		Limits: sandbox.Limits{Memory: 1 << 30, Time: time.Minute, Devices: encoder.Devices},
		Output: func(r io.Reader) error {
			_, err := io.Copy(io.Discard, r)
			return err
		},
	}
}

// allowedCores keeps all cores busy for two seconds, and returns how many cores' worth of CPU time
// the process got. Other programs or a container may limit that.
func allowedCores(ctx context.Context) float64 {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	sampler := proc.Start(os.Getpid())
	var spinners sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		spinners.Go(func() {
			for ctx.Err() == nil {
				runtime.Gosched()
			}
		})
	}
	spinners.Wait()
	return sampler.Stop().Cores()
}
