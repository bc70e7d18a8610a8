package app

import (
	"context"

	"shoal/cluster/state"
)

// State returns the committed state.
func (n *Node) State() state.Reader { return n.cluster }

// EnforceLimits deletes the replays that the next periodic check would.
func (n *Node) EnforceLimits(ctx context.Context) error { return n.newRetention().EnforceLimits(ctx) }
