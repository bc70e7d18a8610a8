package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/network/rendezvous"
	"shoal/internal/storage/recording"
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
	replicated, offered := map[string]bool{}, map[thumbnail]bool{}
	var remaining Remaining
	for range retry.Poll(ctx, drainPollInterval) {
		var err error
		if remaining, err = m.countRemaining(ctx, replicated, offered); err != nil {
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

// countRemaining counts the recordings and thumbnails that are not yet stored elsewhere. The two
// maps remember, across calls, which recordings and thumbnails are already stored elsewhere.
func (m *Manager) countRemaining(
	ctx context.Context,
	replicated map[string]bool,
	offered map[thumbnail]bool,
) (remaining Remaining, err error) {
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
	sessions, err := m.localSizes(ctx)
	if err != nil {
		return remaining, err
	}
	for session, bytes := range sessions {
		if replicated[session] {
			continue
		}
		if len(targets) == 0 {
			return remaining, ErrNoOtherNode
		}
		if replicated[session] = m.storedElsewhere(ctx, session, targets); !replicated[session] {
			remaining.Recordings++
			remaining.Bytes += bytes
		}
	}
	remaining.Thumbnails, err = m.handOverThumbnails(ctx, targets, offered)
	return remaining, err
}

// handOverThumbnails hands each local thumbnail to one of the target nodes, unless it was handed
// over earlier. It returns the number of thumbnails that no target accepted.
func (m *Manager) handOverThumbnails(ctx context.Context, targets map[string]bool, offered map[thumbnail]bool) (remaining int, err error) {
	all, err := m.thumbnailsInUse(ctx)
	if err != nil {
		return 0, err
	}
	for _, thumb := range all {
		if offered[thumb] {
			continue
		}
		if len(targets) == 0 {
			return 0, ErrNoOtherNode
		}
		for _, node := range rendezvous.Rank(thumb.video, slices.Collect(maps.Keys(targets))) {
			if m.network.Alive(node) && m.offerThumbnail(ctx, node, thumb) == nil {
				offered[thumb] = true
				break
			}
		}
		if !offered[thumb] {
			remaining++
		}
	}
	return remaining, nil
}

// localSizes returns the sizes of the local recordings that belong to a video or are being written.
func (m *Manager) localSizes(ctx context.Context) (map[string]int64, error) {
	found := map[string]int64{}
	local, err := m.store.Sessions()
	if err != nil {
		return nil, err
	}
	for _, session := range local {
		r, err := m.catalog.Recording(ctx, session)
		if errors.Is(err, catalog.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		found[session] = r.Bytes
	}
	growing, err := m.store.InProgress()
	if err != nil {
		return nil, err
	}
	for _, session := range growing {
		found[session] = 0
	}
	return found, nil
}

// storedElsewhere reports whether one of the targets, or the bucket, has every local segment of a
// recording.
func (m *Manager) storedElsewhere(ctx context.Context, session string, targets map[string]bool) bool {
	if m.store.IsGrowing(session) {
		return false
	}
	for _, replica := range m.cachedReplicas(session) {
		isBucket := replica.Node == ArchiveNodeID && m.archive != nil
		if !replica.Complete || !isBucket && (!targets[replica.Node] || !m.network.Alive(replica.Node)) {
			continue
		}
		local, err := m.listings(session)
		if err != nil {
			return false
		}
		remote, err := m.queryHolder(ctx, session, local, replica.Node)
		if err != nil {
			continue
		}
		if merge := recording.PlanMerge(remote, local); merge.Empty() {
			return true
		}
	}
	return false
}
