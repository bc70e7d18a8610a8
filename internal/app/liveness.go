package app

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/admin/startup"
)

// CheckLiveness returns an error if the node needs a restart. It never returns if the node's
// streams or its database are deadlocked, so the caller must apply a timeout. A lost quorum or a
// full or read-only disk is not an error, because a restart would not help. The check opens no
// connection, so a node at its connection limit also passes.
func (n *Node) CheckLiveness(ctx context.Context) error {
	status := n.cluster.Status()
	// An empty read shows whether the database responds.
	if status.Err == nil && !status.DiskFull {
		status.Err = n.cluster.Read(ctx, func(state.Querier) error { return nil })
	}
	n.lives.Running() // blocks if the broadcasts' locks are deadlocked
	if n.runningStreams() > 0 {
		return nil // streams survive a failed database, so the restart waits for their end
	}
	if startup.IsReadOnly(n.cfg.Data) {
		return nil // the running node still accepts encoders, but could not start again on this disk
	}
	return status.Err
}

// runningStreams counts the streams that this node ingests or relays.
func (n *storage) runningStreams() (count int) {
	for _, s := range n.hub.Streams() {
		if !s.Info().Ended {
			count++
		}
	}
	return count
}
