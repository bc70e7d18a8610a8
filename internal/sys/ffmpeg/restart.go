package ffmpeg

import (
	"context"
	"io"
	"math"
	"time"

	"shoal/internal/sys/retry"
	"shoal/internal/sys/sandbox"
)

const (
	// restartInterval is the minimum time between two starts.
	restartInterval = time.Second
	// maxSilentRuns is how many processes in a row may exit without output. After that many, the
	// input is assumed to be at fault and ffmpeg is not restarted.
	maxSilentRuns = 3
)

// Restarter restarts ffmpeg for a live conversion, so that the conversion survives if ffmpeg
// crashes or is killed. The zero value is ready to use. It is not safe for concurrent use.
type Restarter struct {
	startedAt  time.Time
	err        error // the error of the last process
	silentRuns int
}

// Run is like the function Run, but first waits until restartInterval has passed since the previous
// start.
func (r *Restarter) Run(ctx context.Context, box *sandbox.Sandbox, c Command) error {
	if isRestart := !r.startedAt.IsZero(); isRestart {
		box.Logger().Warn("ffmpeg exited during a live conversion; restarting it", "error", r.err)
		if retry.Sleep(ctx, restartInterval-time.Since(r.startedAt)) != nil {
			return context.Cause(ctx)
		}
	}
	r.startedAt = time.Now()
	// Count this run as silent, and reset the count if it produces any output. The LimitedReader
	// serves only as a byte counter: its N falls with each byte read.
	r.silentRuns++
	read := c.Output
	c.Output = func(output io.Reader) error {
		counted := &io.LimitedReader{R: output, N: math.MaxInt64}
		err := read(counted)
		if counted.N < math.MaxInt64 {
			r.silentRuns = 0
		}
		return err
	}
	r.err = Run(ctx, box, c)
	return r.err
}

// ShouldRestart reports whether to call Run again after it has returned unexpectedly.
func (r *Restarter) ShouldRestart(ctx context.Context) bool {
	return ctx.Err() == nil && r.silentRuns < maxSilentRuns
}
