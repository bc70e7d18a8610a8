package peer

import (
	"context"
	"fmt"
)

// Barrier keeps a node from having media that is newer than its replicated state. The node could
// otherwise serve that media by outdated rules, such as a stream's earlier privacy.
type Barrier interface {
	// CatchUp returns once this node knows the changes that the node named source committed before
	// it agreed to send a stream.
	CatchUp(ctx context.Context, source string) error
}

// catchUp must be called after a source has accepted a request, and before its media is used.
func (r *Relay) catchUp(ctx context.Context, source string) error {
	if r.Barrier == nil {
		return nil
	}
	if err := r.Barrier.CatchUp(ctx, source); err != nil {
		return fmt.Errorf("catch up with the changes of node %s: %w", source, err)
	}
	return nil
}
