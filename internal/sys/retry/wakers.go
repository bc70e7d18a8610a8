package retry

import (
	"context"
	"sync"
)

// Wake sends to a channel without blocking. The channel must have a buffer, so that a receiver that
// is not waiting yet finds the value later.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Wakers is a set of channels to wake. The zero value is empty, and it is safe for concurrent use.
type Wakers struct{ channels sync.Map }

// Add adds a channel until ctx ends.
func (w *Wakers) Add(ctx context.Context, c chan<- struct{}) {
	w.channels.Store(c, nil)
	context.AfterFunc(ctx, func() { w.channels.Delete(c) })
}

// Wake calls Wake for each channel.
func (w *Wakers) Wake() {
	for c := range w.channels.Range {
		Wake(c.(chan<- struct{}))
	}
}
