package broadcast

import (
	"context"
	"sync"
	"time"

	"shoal/internal/sys/retry"
)

// To connect, an encoder must take actor.transition, the lock that is held while a broadcast is
// started or ended. The lock's holder may be waiting for a hanging disk or for quorum. This file has
// the means to limit that wait, so that the encoder is not locked out.

const (
	// yieldDelay is how long an encoder waits for a.transition before it interrupts the holder.
	yieldDelay = time.Second
	// busyThreshold is how long a recorder's write must have run to suggest a slow or hanging disk.
	busyThreshold = 250 * time.Millisecond
	// hangThreshold is how long a write must have run before diskResponds stops waiting for it.
	hangThreshold = 8 * time.Second
)

// interrupter lets a waiting encoder interrupt work that holds a.transition and may be waiting for a
// disk or for quorum. It is safe for concurrent use.
type interrupter struct {
	mu     sync.Mutex
	cancel context.CancelFunc // of the latest work, or nil
}

// allow makes the caller's work interruptible: the returned context also ends when interrupt is
// called. The caller must hold a.transition, and must call stop before it releases the lock.
func (i *interrupter) allow(ctx context.Context) (_ context.Context, stop context.CancelFunc) {
	ctx, stop = context.WithCancel(ctx)
	i.mu.Lock()
	defer i.mu.Unlock()
	i.cancel = stop
	return ctx, stop
}

func (i *interrupter) interrupt() {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.cancel != nil {
		i.cancel()
	}
}

// lockTransitionForEncoder is like lockTransition, but interrupts a holder that has called allow.
func (a *actor) lockTransitionForEncoder(ctx context.Context) error {
	for {
		select {
		case a.transition <- struct{}{}:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(yieldDelay):
			a.interrupter.interrupt()
		}
	}
}

// diskResponds waits for a recorder's slow write, and reports whether it has returned in time. Work that
// cannot be interrupted calls it first, so that it does not hold a.transition until the disk returns.
func diskResponds(ctx context.Context, r Recording) bool {
	for writing := r.Progress().Writing; writing > busyThreshold; writing = r.Progress().Writing {
		if writing > hangThreshold {
			return false
		}
		if retry.Sleep(ctx, busyThreshold) != nil {
			return false
		}
	}
	return true
}

// untilDone returns the result of f, or the error of ctx if f overruns its deadline by more than grace.
// A write to a hanging disk ignores its context. f then continues in the background.
func untilDone[T any](ctx context.Context, grace time.Duration, f func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		value, err := f()
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
	}
	select {
	case r := <-done:
		return r.value, r.err
	case <-time.After(grace):
		var zero T
		return zero, ctx.Err()
	}
}
