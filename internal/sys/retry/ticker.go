package retry

import (
	"context"
	"iter"
	"time"
)

// Grid is the period to which a Ticker aligns its ticks. Loops whose intervals are multiples of Grid
// wake at the same moments. That saves CPU time, because waking an idle process costs more than most
// polls do.
const Grid = 250 * time.Millisecond

// Ticker is like time.Ticker, but if its interval is a multiple of Grid, its ticks fall on
// multiples of Grid on the wall clock. To get there, the first tick is delayed by less than Grid.
// If the interval is a multiple of a second or of half a second, the next ticks each come up to
// Grid early, until they fall on whole or half seconds. More tickers then fire together.
//
// A Ticker needs no stopping. It is not safe for concurrent use.
type Ticker struct {
	interval time.Duration
	timer    *time.Timer
	due      time.Time
	waitedAt time.Time // when Next was last called
}

// NewTicker returns a Ticker with a positive interval.
func NewTicker(interval time.Duration) *Ticker {
	now := time.Now()
	due := now.Add(interval)
	// Delay the first tick to the next multiple of Grid.
	if offset := due.Sub(due.Truncate(Grid)); offset > 0 && interval%Grid == 0 {
		due = due.Add(Grid - offset)
	}
	return &Ticker{interval: interval, timer: time.NewTimer(due.Sub(now)), due: due}
}

// Next returns a channel that receives the next tick. It must be called again for each wait.
func (t *Ticker) Next() <-chan time.Time {
	// Stop returns false only if the caller has received the previous tick. The next tick is then
	// the first further one after the previous call of Next. If the caller has been slow since, that
	// tick is already due and fires at once.
	if wasReceived := !t.timer.Stop(); wasReceived {
		t.advance(t.waitedAt)
	}
	t.waitedAt = time.Now()
	t.timer.Reset(time.Until(t.due))
	return t.timer.C
}

// Skip drops a tick that is already due.
func (t *Ticker) Skip() {
	now := time.Now()
	if !t.due.After(now) {
		t.advance(now)
		t.timer.Reset(time.Until(t.due))
	}
}

// advance moves t.due forward by at least one interval, to the first tick after the given time. It
// then aligns that tick as described for Ticker.
func (t *Ticker) advance(after time.Time) {
	missed := max(after.Sub(t.due), 0) / t.interval
	t.due = t.due.Add((missed + 1) * t.interval)
	if t.interval%Grid != 0 {
		return
	}
	// Express the due time by the current wall clock, which may have been set since the last tick,
	// and round it to the grid.
	now := time.Now()
	aligned := now.Add(t.due.Sub(now)).Round(Grid)
	// Move the tick one Grid earlier if it is not yet on a whole or half second (see alignment).
	// After a few ticks it is.
	if !aligned.Equal(aligned.Truncate(alignment(t.interval))) {
		aligned = aligned.Add(-Grid)
	}
	// Round has stripped the monotonic clock reading. Adding the difference to now restores it.
	t.due = now.Add(aligned.Sub(now))
}

// alignment returns the longest of 1 s, 500 ms and 250 ms that divides interval. The interval must
// be a multiple of Grid.
func alignment(interval time.Duration) time.Duration {
	period := time.Second
	for interval%period != 0 {
		period /= 2
	}
	return period
}

// Every returns an iterator that yields at each tick of a Ticker until ctx ends. If an iteration is
// slow, the missed ticks are skipped.
func Every(ctx context.Context, interval time.Duration) iter.Seq[struct{}] {
	return WhileBusy(ctx, interval, nil, nil)
}

// Poll is like Every, but also yields once immediately, even if ctx has ended.
func Poll(ctx context.Context, interval time.Duration) iter.Seq[struct{}] {
	return func(yield func(struct{}) bool) {
		tick := NewTicker(interval)
		for more := yield(struct{}{}); more; {
			more = tick.wait(ctx) && yield(struct{}{})
		}
	}
}

// WhileBusy is like Every, but if isBusy returns false after an iteration, it skips the ticks until
// wake receives a value. With a nil channel it skips nothing.
func WhileBusy(ctx context.Context, interval time.Duration, isBusy func() bool, wake <-chan struct{}) iter.Seq[struct{}] {
	return func(yield func(struct{}) bool) {
		tick := NewTicker(interval)
		for tick.wait(ctx) && yield(struct{}{}) {
			if wake == nil || isBusy() {
				continue
			}
			select {
			case <-wake:
				tick.Skip()
			case <-ctx.Done():
			}
		}
	}
}

// wait waits for the next tick. It returns false if ctx has ended.
func (t *Ticker) wait(ctx context.Context) bool {
	select {
	case <-t.Next():
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
