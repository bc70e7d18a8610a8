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

// Grid is the period to which Tick aligns timers. Loops whose intervals are multiples of Grid wake
// at the same moments. That saves CPU time, because waking an idle process costs more than most
// polls do.
const Grid = 250 * time.Millisecond

// Tick is like time.Tick, but if interval is a multiple of Grid, it delays the ticks by less than
// Grid so that they fall on multiples of Grid on the wall clock.
func Tick(interval time.Duration) <-chan time.Time {
	ticker, now := time.NewTicker(interval), time.Now()
	if sinceGridPoint := now.Sub(now.Truncate(Grid)); sinceGridPoint > 0 && interval%Grid == 0 {
		time.AfterFunc(Grid-sinceGridPoint, func() { ticker.Reset(interval) })
	}
	return ticker.C
}

// Every returns an iterator that yields at each Tick until ctx ends. If an iteration is slow, the
// missed ticks are skipped.
func Every(ctx context.Context, interval time.Duration) iter.Seq[struct{}] {
	return ticks(ctx, interval, false)
}

// Poll is like Every, but also yields once immediately, even if ctx has ended.
func Poll(ctx context.Context, interval time.Duration) iter.Seq[struct{}] {
	return ticks(ctx, interval, true)
}

func ticks(ctx context.Context, interval time.Duration, immediately bool) iter.Seq[struct{}] {
	return func(yield func(struct{}) bool) {
		tick := Tick(interval)
		for more := !immediately || yield(struct{}{}); more; more = ctx.Err() == nil && yield(struct{}{}) {
			select {
			case <-tick:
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
