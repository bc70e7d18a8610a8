package watch

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/retry"
)

// countingReader is a state that counts how often its index is polled.
type countingReader struct {
	state.Reader
	index, polls atomic.Uint64
	wakers       retry.Wakers
}

func (r *countingReader) Index() uint64 {
	r.polls.Add(1)
	return r.index.Load()
}

func (r *countingReader) NotifyChanges(ctx context.Context, c chan<- struct{}) bool {
	r.wakers.Add(ctx, c)
	return true
}

func TestRunSleepsUntilChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r countingReader
		var reported atomic.Uint64
		var failNext atomic.Bool
		read := func() (uint64, error) {
			if failNext.Swap(false) {
				return 0, errors.New("disk error")
			}
			return r.index.Load(), nil
		}
		go Run(t.Context(), &r, read, func(a, b uint64) bool { return a == b }, reported.Store)
		for attempts := 1; attempts <= 2; attempts++ {
			time.Sleep(time.Second)
			polls := r.polls.Load()
			time.Sleep(time.Hour)
			if n := r.polls.Load() - polls; n > 0 {
				t.Errorf("%d polls without a change", n)
			}
			failNext.Store(attempts > 1)
			want := r.index.Add(1)
			r.wakers.Wake()
			time.Sleep(time.Duration(attempts) * interval)
			synctest.Wait()
			if got := reported.Load(); got != want {
				t.Errorf("got %d after %d attempts, want %d", got, attempts, want)
			}
		}
	})
}
