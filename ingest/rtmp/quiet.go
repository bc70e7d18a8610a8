package rtmp

import (
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

const (
	logBurst = 20 // lines that strangers may cause at once
	logEvery = time.Second
)

// quiet logs what strangers cause, but no more than a line per second in the long run: a port scan must not fill a card.
// What is left out is counted in the next line; the metrics count all.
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
