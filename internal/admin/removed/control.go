package removed

import (
	"context"

	"shoal/cluster/admin"
	"shoal/internal/network/control"
)

// Control serves the command line. The node can only return to its own cluster, so it never
// discards its data.
type Control struct{ Service *admin.Service }

// Status implements control.Joiner.
func (c Control) Status(ctx context.Context, withHash bool) (control.Status, error) {
	return c.Service.Agent.Status(ctx, withHash)
}

// Join implements control.Joiner.
func (c Control) Join(ctx context.Context, req control.JoinRequest) error {
	req.Discard = false
	return c.Service.Join(ctx, req)
}

// Pair implements control.Joiner.
func (c Control) Pair(ctx context.Context, _ bool) (control.Pairing, error) {
	const discard = false
	return c.Service.Pair(ctx, discard)
}
