package rtmp

import (
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

const (
	logBurst = 20 // lines
	logEvery = time.Second
)

// quiet is a rate-limited logger for events that unauthenticated clients cause, so that a port scan
// cannot fill the disk. Each line reports how many were suppressed before it. Metrics count all
// events.
type quiet struct {
	log     *slog.Logger
	limiter *rate.Limiter
	skipped atomic.Int64
}

func newQuiet(log *slog.Logger) *quiet {
	return &quiet{log: log, limiter: rate.NewLimiter(rate.Every(logEvery), logBurst)}
}

func (q *quiet) warn(message string, args ...any) {
	if !q.limiter.Allow() {
		q.skipped.Add(1)
		return
	}
	if skipped := q.skipped.Swap(0); skipped > 0 {
		args = append(args, "not_logged", skipped)
	}
	q.log.Warn(message, args...)
}
