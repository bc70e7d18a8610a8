// Package retry paces loops that retry or poll. Every wait ends with its context.
package retry

import (
	"context"
	"iter"
	"time"
)

// Sleep waits until d has passed or ctx has ended, and returns ctx.Err().
func Sleep(ctx context.Context, d time.Duration) error {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// Every runs a loop once per interval until ctx ends, starting after one interval. Like a
// time.Ticker, it skips the turns that a slow iteration misses.
func Every(ctx context.Context, interval time.Duration) iter.Seq[struct{}] {
	return ticks(ctx, interval, false)
}

// Poll is like Every, but starts at once, even if ctx has ended.
func Poll(ctx context.Context, interval time.Duration) iter.Seq[struct{}] {
	return ticks(ctx, interval, true)
}

func ticks(ctx context.Context, interval time.Duration, atOnce bool) iter.Seq[struct{}] {
	return func(yield func(struct{}) bool) {
		ticker := time.NewTicker(interval)
		defer ticker.Stop()
		for more := !atOnce || yield(struct{}{}); more; more = ctx.Err() == nil && yield(struct{}{}) {
			select {
			case <-ticker.C:
			case <-ctx.Done():
			}
		}
	}
}

// Backoff is a delay that doubles from Min up to Max. It is not safe for concurrent use.
type Backoff struct {
	Min, Max time.Duration

	last time.Duration
}

// Next returns the delay before the next attempt.
func (b *Backoff) Next() time.Duration {
	b.last = min(max(2*b.last, b.Min), b.Max)
	return b.last
}

// Wait sleeps for the next delay.
func (b *Backoff) Wait(ctx context.Context) error { return Sleep(ctx, b.Next()) }

// Reset starts again from Min.
func (b *Backoff) Reset() { b.last = 0 }
