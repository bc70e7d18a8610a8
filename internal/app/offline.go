package app

import (
	"context"
	"time"

	"shoal/internal/media"
)

// offlineCommitInterval is how often changes made without quorum are offered to the cluster.
const offlineCommitInterval = 500 * time.Millisecond

// commitOffline commits logins and Go live once the node has quorum again.
func (n *Node) commitOffline(ctx context.Context) error {
	ending := func(video string) bool { return n.lives.EndPending(media.LiveID(video)) }
	for ticks := time.Tick(offlineCommitInterval); ; {
		select {
		case <-ticks:
		case <-ctx.Done():
			return nil
		}
		if !n.offline.Pending() || !n.cluster.Quorum() {
			continue
		}
		err := n.cluster.Consistent(ctx)
		if err == nil {
			err = n.offline.Commit(ctx, ending)
		}
		if err != nil && !isTemporary(err) && ctx.Err() == nil {
			n.log.Warn("failed to commit changes made without quorum; retrying", "error", err)
		}
	}
}

// endedOffline implements broadcast.Options.OnUncommittedEnd.
func (n *Node) endedOffline(ctx context.Context, id media.LiveID, session string) {
	if err := n.offline.BroadcastEnded(ctx, string(id), session); err != nil {
		n.log.Warn("failed to return stream to rehearsal", "video", id, "error", err)
	}
}
