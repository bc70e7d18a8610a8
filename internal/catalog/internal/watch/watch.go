// Package watch repeats a query when the replicated state changes.
package watch

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/retry"
)

// interval is the minimum time between reads.
const interval = 250 * time.Millisecond

// Run calls the read function until ctx ends. It calls onChange with the first result, and then
// with each result that differs from the previous result. It reads only after the replicated state
// has changed, and retries failed reads.
func Run[T any](ctx context.Context, r state.Reader, read func() (T, error), equal func(a, b T) bool, onChange func(T)) {
	var last T
	var lastIndex uint64
	first := true
	isBehind := func() bool { return first || r.Index() != lastIndex }
	update := func() {
		index := r.Index()
		value, err := read()
		if err != nil {
			return
		}
		if first || !equal(value, last) {
			onChange(value)
		}
		first, lastIndex, last = false, index, value
	}
	changes := state.Changes(ctx, r)
	update()
	// The loop runs once per interval while isBehind is true, and otherwise sleeps until a change.
	for range retry.WhileBusy(ctx, interval, isBehind, changes) {
		if isBehind() {
			update()
		}
	}
}
