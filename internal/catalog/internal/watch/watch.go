// Package watch polls a query of the replicated state for changes.
package watch

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/retry"
)

const interval = 250 * time.Millisecond

// Run polls the read function until ctx ends. It calls onChange with the first result, and then
// with each result that differs from the previous result. It reads only after the replicated state
// has changed, and retries failed reads.
func Run[T any](ctx context.Context, r state.Reader, read func() (T, error), equal func(a, b T) bool, onChange func(T)) {
	var last T
	var lastIndex uint64
	first := true
	for range retry.Poll(ctx, interval) {
		if index := r.Index(); first || index != lastIndex {
			if value, err := read(); err == nil {
				if first || !equal(value, last) {
					onChange(value)
				}
				first, lastIndex, last = false, index, value
			}
		}
	}
}
