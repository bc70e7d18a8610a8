package assert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// Without a fixed interval, the pause between two checks grows from minPause to maxPause.
const (
	minPause = 20 * time.Millisecond
	maxPause = 250 * time.Millisecond
)

// A Poller waits for conditions, also on the clock of testing/synctest. A package's tests usually
// share one:
//
//	var eventually = assert.Poller{Timeout: time.Minute}
type Poller struct {
	Timeout time.Duration
	// Interval is the pause between two checks. If it is zero, the pause grows from 20 ms to 250 ms.
	Interval time.Duration
}

// True waits until condition returns true, and ends the test after the timeout.
func (p Poller) True(tb TB, what string, condition func() bool) {
	tb.Helper()
	if !p.Wait(condition) {
		tb.Fatal(fmt.Sprintf("timed out after %v: %s", p.Timeout, what))
	}
}

// NoError waits until check returns nil, and ends the test with its last error after the timeout.
func (p Poller) NoError(tb TB, what string, check func() error) {
	tb.Helper()
	var err error
	succeeds := func() bool {
		err = check()
		return err == nil
	}
	if !p.Wait(succeeds) {
		tb.Fatal(fmt.Sprintf("timed out after %v: %s: %v", p.Timeout, what, err))
	}
}

// Wait reports whether condition returns true before the timeout.
func (p Poller) Wait(condition func() bool) bool {
	// The test's own context has already ended in a cleanup function.
	ctx, cancel := context.WithTimeout(context.Background(), p.Timeout)
	defer cancel()
	if poll(ctx, p.Interval, condition) {
		return true
	}
	return condition() // a busy machine may have stalled the test since the last check
}

// Await waits until check returns nil or ctx ends. Its error includes the last one from check.
// Use it if several waits share a deadline, or outside the test's goroutine.
func Await(ctx context.Context, what string, check func() error) error {
	var err error
	succeeds := func() bool {
		err = check()
		return err == nil
	}
	if poll(ctx, 0, succeeds) {
		return nil
	}
	return errors.Join(fmt.Errorf("wait until %s: %w", what, ctx.Err()), err)
}

// poll reports whether condition returns true before ctx ends.
func poll(ctx context.Context, interval time.Duration, condition func() bool) bool {
	pause := cmp.Or(interval, minPause)
	for !condition() {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(pause):
		}
		if interval == 0 {
			pause = min(pause*3/2, maxPause)
		}
	}
	return true
}
