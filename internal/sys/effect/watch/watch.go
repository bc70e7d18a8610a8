// Package watch tells the server of a request whether that request may have withdrawn something.
package watch

import (
	"context"
	"sync/atomic"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
)

type key struct{}

// Withdrawals returns a context, and a flag that is set when a possible withdrawal is proposed in it.
func Withdrawals(ctx context.Context) (context.Context, *atomic.Bool) {
	proposed := new(atomic.Bool)
	return context.WithValue(ctx, key{}, proposed), proposed
}

// Note is called by a state.Proposer for each command.
func Note(ctx context.Context, c state.Command) {
	proposed, ok := ctx.Value(key{}).(*atomic.Bool)
	if ok && effect.Of(c).Withdraws.Possible() {
		proposed.Store(true)
	}
}
