package state

import "context"

// Notifier is a Reader that reports changes, so that its users need not poll Index. A type that
// embeds a Notifier and overrides Index must override NotifyChanges too.
type Notifier interface {
	// NotifyChanges sends to c, without blocking, after each change of Index until ctx ends. It
	// returns false if it cannot, because it wraps a Reader that is not a Notifier.
	NotifyChanges(ctx context.Context, c chan<- struct{}) bool
}

// NotifyChanges calls r's NotifyChanges, or returns false if r is not a Notifier.
func NotifyChanges(ctx context.Context, r Reader, c chan<- struct{}) bool {
	n, ok := r.(Notifier)
	return ok && n.NotifyChanges(ctx, c)
}

// Changes returns a channel that receives a value after r's Index has changed, until ctx ends.
// Several changes may share one value. It returns nil if r cannot report changes.
func Changes(ctx context.Context, r Reader) <-chan struct{} {
	c := make(chan struct{}, 1)
	if !NotifyChanges(ctx, r, c) {
		return nil
	}
	return c
}
