// Package watch polls a query of the replicated state for changes.
package watch

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/retry"
)

const interval = 250 * time.Millisecond

// Run calls changed with the result of read, at first and whenever the result differs from the last
// one, until ctx ends. It reads only after the state has changed, and retries failed reads.
func Run[T any](ctx context.Context, r state.Reader, read func() (T, error), equal func(a, b T) bool, changed func(T)) {
	var last T
	var seen uint64
	first := true
	for range retry.Poll(ctx, interval) {
		if index := r.Index(); first || index != seen {
			if value, err := read(); err == nil {
				if first || !equal(value, last) {
					changed(value)
				}
				first, seen, last = false, index, value
			}
		}
	}
}
