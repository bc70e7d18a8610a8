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

// ErrAlone means that no other node can take over a draining node's recordings and thumbnails.
var ErrAlone = errors.New("no other node can store the recordings and thumbnails: add a node that stores media, then drain this one")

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
// no video. It returns ErrAlone if no node can take over, or the context's error.
func (c *Manager) Drain(ctx context.Context, progress func(Remaining)) error {
	safe, offered := map[string]bool{}, map[thumbnail]bool{}
	var remaining Remaining
	for range retry.Poll(ctx, drainPollInterval) {
		var err error
		if remaining, err = c.countRemaining(ctx, safe, offered); err != nil {
			return fmt.Errorf("drain: %w", err)
		}
		if progress != nil {
			progress(remaining)
		}
		if remaining.Recordings == 0 && remaining.Thumbnails == 0 {
			return nil
		}
	}
	return fmt.Errorf("drain: %d recordings and %d thumbnails are not yet replicated: %w", remaining.Recordings, remaining.Thumbnails, ctx.Err())
}

// countRemaining counts the recordings and thumbnails that are not yet stored elsewhere. The two
// maps remember, across calls, which recordings and thumbnails are already stored elsewhere.
func (c *Manager) countRemaining(ctx context.Context, safe map[string]bool, offered map[thumbnail]bool) (remaining Remaining, err error) {
	members, err := c.nodes(ctx)
	if err != nil {
		return remaining, fmt.Errorf("list cluster members: %w", err)
	}
	targets := map[string]bool{}
	for _, m := range members {
		if m.ID != c.self && m.Media && !m.Draining {
			targets[m.ID] = true
		}
	}
	sessions, err := c.localSizes(ctx)
	if err != nil {
		return remaining, err
	}
	for session, bytes := range sessions {
		if safe[session] {
			continue
		}
		if len(targets) == 0 {
			return remaining, ErrAlone
		}
		if safe[session] = c.storedElsewhere(ctx, session, targets); !safe[session] {
			remaining.Recordings++
			remaining.Bytes += bytes
		}
	}
	remaining.Thumbnails, err = c.handOverThumbnails(ctx, targets, offered)
	return remaining, err
}

// handOverThumbnails hands each local thumbnail to one of the target nodes, unless it was handed
// over earlier. It returns the number of thumbnails that no target accepted.
func (c *Manager) handOverThumbnails(ctx context.Context, targets map[string]bool, offered map[thumbnail]bool) (remaining int, err error) {
	all, err := c.thumbnailsInUse(ctx)
	if err != nil {
		return 0, err
	}
	for _, p := range all {
		if offered[p] {
			continue
		}
		if len(targets) == 0 {
			return 0, ErrAlone
		}
		for _, node := range rendezvous.Rank(p.video, slices.Collect(maps.Keys(targets))) {
			if c.network.Alive(node) && c.offerThumbnail(ctx, node, p) == nil {
				offered[p] = true
				break
			}
		}
		if !offered[p] {
			remaining++
		}
	}
	return remaining, nil
}

// localSizes returns the sizes of the local recordings that belong to a video or are being written.
func (c *Manager) localSizes(ctx context.Context) (map[string]int64, error) {
	found := map[string]int64{}
	local, err := c.store.Sessions()
	if err != nil {
		return nil, err
	}
	for _, session := range local {
		r, err := c.catalog.Recording(ctx, session)
		if errors.Is(err, catalog.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		found[session] = r.Bytes
	}
	growing, err := c.store.InProgress()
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
func (c *Manager) storedElsewhere(ctx context.Context, session string, targets map[string]bool) bool {
	if c.store.IsGrowing(session) {
		return false
	}
	for _, o := range c.cachedReplicas(session) {
		bucket := o.Node == Archive && c.archive != nil
		if !o.Complete || !bucket && (!targets[o.Node] || !c.network.Alive(o.Node)) {
			continue
		}
		local, err := c.listings(session)
		if err != nil {
			return false
		}
		remote, err := c.queryHolder(ctx, session, local, o.Node)
		if err != nil {
			continue
		}
		if m := recording.PlanMerge(remote, local); m.Empty() {
			return true
		}
	}
	return false
}
