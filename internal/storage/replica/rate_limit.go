package replica

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"shoal/internal/sys/retry"
)

// maxBurstDuration is how far a transfer may get ahead of its rate. A smaller value would only add
// wake-ups.
const maxBurstDuration = 200 * time.Millisecond

// rateLimiter limits the combined rate of several transfers. It is safe for concurrent use.
type rateLimiter struct{ limiter *rate.Limiter }

func newRateLimiter(bytesPerSecond int64) *rateLimiter {
	limit := float64(bytesPerSecond)
	return &rateLimiter{rate.NewLimiter(rate.Limit(limit), max(1, int(limit*maxBurstDuration.Seconds())))}
}

// wait blocks until the rate allows n more bytes, or returns the context's error.
func (l *rateLimiter) wait(ctx context.Context, n int) error {
	// Limiter.WaitN is unsuitable here. It rejects blocks larger than the burst size. It also fails
	// early if the wait would pass the context's deadline, and callers would mistake that error for
	// a failed transfer.
	var delay time.Duration
	for step := l.limiter.Burst(); n > 0; n -= step {
		delay = l.limiter.ReserveN(time.Now(), min(n, step)).Delay()
	}
	if delay <= 0 {
		return ctx.Err()
	}
	return retry.Sleep(ctx, delay)
}
