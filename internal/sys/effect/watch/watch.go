// Package watch lets an HTTP handler's caller find out whether a request may have withdrawn
// something, that is, taken content or access away (see package effect).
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

// Note sets the flag that Withdrawals has put in ctx, if the command can be a withdrawal. A
// state.Proposer calls it for each command.
func Note(ctx context.Context, c state.Command) {
	proposed, ok := ctx.Value(key{}).(*atomic.Bool)
	if ok && effect.Of(c).Withdraws.Possible() {
		proposed.Store(true)
	}
}
