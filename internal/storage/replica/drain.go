package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"shoal/internal/network/rendezvous"
	"shoal/internal/sys/retry"
)

// ErrNoOtherNode means that no other node can take over a draining node's recordings and
// thumbnails.
var ErrNoOtherNode = errors.New("no other node can store the recordings and thumbnails: add a node that stores media, then drain this one")

// drainPollInterval is Drain's polling interval.
const drainPollInterval = 2 * time.Second

// Remaining counts the recordings and thumbnails that a draining node must still hand over.
type Remaining struct {
	Recordings int
	Bytes      int64 // of recordings
	Thumbnails int   // counting each size separately
}

// Drain prepares this node to leave the cluster. It waits until every local recording is complete
// in the bucket or on a reachable node that is not draining. It also copies the thumbnails to other
// nodes. This node must already be marked as draining, so that the other nodes fetch its
// recordings. If progress is not nil, Drain calls it periodically with the remaining work.
//
// Drain waits for recordings that are being written, but ignores finished recordings that belong to
// no video. It returns ErrNoOtherNode if no node can take over, or the context's error.
func (m *Manager) Drain(ctx context.Context, progress func(Remaining)) error {
	accepted := map[thumbnail]bool{}
	var remaining Remaining
	for range retry.Poll(ctx, drainPollInterval) {
		var err error
		if remaining, err = m.countRemaining(ctx, accepted); err != nil {
			return fmt.Errorf("drain: %w", err)
		}
		if progress != nil {
			progress(remaining)
		}
		if remaining.Recordings == 0 && remaining.Thumbnails == 0 {
			return nil
		}
	}
	return fmt.Errorf("drain: %d recordings and %d thumbnails are not yet replicated: %w",
		remaining.Recordings, remaining.Thumbnails, ctx.Err())
}

// countRemaining counts the recordings and thumbnails that are not yet stored elsewhere. It also
// offers those thumbnails to other nodes. accepted remembers, across calls, which ones were
// accepted.
func (m *Manager) countRemaining(ctx context.Context, accepted map[thumbnail]bool) (remaining Remaining, err error) {
	members, err := m.nodes(ctx)
	if err != nil {
		return remaining, fmt.Errorf("list cluster members: %w", err)
	}
	targets := map[string]bool{}
	for _, member := range members {
		if member.ID != m.self && member.Media && !member.Draining {
			targets[member.ID] = true
		}
	}
	onlyCopies, err := m.OnlyCopies(ctx, m.self)
	if err != nil {
		return remaining, err
	}
	growing, err := m.store.InProgress()
	if err != nil {
		return remaining, err
	}
	remaining.Recordings = len(growing)
	for _, only := range onlyCopies {
		// Seen means that the files are on this node's disk now. Growing recordings were counted above.
		if only.Seen && !only.Growing {
			remaining.Recordings++
			remaining.Bytes += only.Bytes
		}
	}
	if remaining.Recordings > 0 && len(targets) == 0 {
		return remaining, ErrNoOtherNode
	}
	remaining.Thumbnails, err = m.handOverThumbnails(ctx, targets, accepted)
	return remaining, err
}

// handOverThumbnails hands each local thumbnail to one of the target nodes, unless it was handed
// over earlier. It returns the number of thumbnails that no target accepted.
func (m *Manager) handOverThumbnails(ctx context.Context, targets map[string]bool, accepted map[thumbnail]bool) (remaining int, err error) {
	all, err := m.thumbnailsInUse(ctx)
	if err != nil {
		return 0, err
	}
	for _, thumb := range all {
		if accepted[thumb] {
			continue
		}
		if len(targets) == 0 {
			return 0, ErrNoOtherNode
		}
		for _, node := range rendezvous.Rank(thumb.video, slices.Collect(maps.Keys(targets))) {
			if m.network.Alive(node) && m.offerThumbnail(ctx, node, thumb) == nil {
				accepted[thumb] = true
				break
			}
		}
		if !accepted[thumb] {
			remaining++
		}
	}
	return remaining, nil
}
