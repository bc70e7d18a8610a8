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

// again is Drain's polling interval.
const again = 2 * time.Second

// Left counts what a draining node has yet to hand over.
type Left struct {
	Recordings int
	Bytes      int64 // of recordings
	Pictures   int   // thumbnails
}

// Drain waits until every local recording is complete on a reachable, non-draining node or in the
// bucket, and hands the thumbnails to other nodes. The node must already be marked as draining, so
// that the others fetch their replicas. If progress is not nil, it is called after each count.
//
// Drain waits for recordings that are being written, but ignores finished ones that belong to no
// video. It returns ErrAlone if no node can take over, or the context's error.
func (c *Manager) Drain(ctx context.Context, progress func(Left)) error {
	safe, given := map[string]bool{}, map[picture]bool{}
	var left Left
	for range retry.Poll(ctx, again) {
		var err error
		if left, err = c.left(ctx, safe, given); err != nil {
			return fmt.Errorf("drain: %w", err)
		}
		if progress != nil {
			progress(left)
		}
		if left.Recordings == 0 && left.Pictures == 0 {
			return nil
		}
	}
	return fmt.Errorf("drain: %d recordings and %d thumbnails are not yet replicated: %w", left.Recordings, left.Pictures, ctx.Err())
}

// left counts the recordings and thumbnails that are not yet stored elsewhere.
func (c *Manager) left(ctx context.Context, safe map[string]bool, given map[picture]bool) (left Left, err error) {
	members, err := c.nodes(ctx)
	if err != nil {
		return left, fmt.Errorf("list cluster members: %w", err)
	}
	takers := map[string]bool{}
	for _, m := range members {
		if m.ID != c.self && m.Media && !m.Draining {
			takers[m.ID] = true
		}
	}
	sessions, err := c.held(ctx)
	if err != nil {
		return left, err
	}
	for session, bytes := range sessions {
		if safe[session] {
			continue
		}
		if len(takers) == 0 {
			return left, ErrAlone
		}
		if safe[session] = c.elsewhere(ctx, session, takers); !safe[session] {
			left.Recordings++
			left.Bytes += bytes
		}
	}
	left.Pictures, err = c.handOver(ctx, takers, given)
	return left, err
}

// handOver gives each local thumbnail that is not in given to one of the takers, and returns the
// number that none accepted.
func (c *Manager) handOver(ctx context.Context, takers map[string]bool, given map[picture]bool) (left int, err error) {
	all, err := c.shown(ctx)
	if err != nil {
		return 0, err
	}
	for _, p := range all {
		if given[p] {
			continue
		}
		if len(takers) == 0 {
			return 0, ErrAlone
		}
		for _, node := range rendezvous.Rank(p.video, slices.Collect(maps.Keys(takers))) {
			if c.network.Alive(node) && c.give(ctx, node, p) == nil {
				given[p] = true
				break
			}
		}
		if !given[p] {
			left++
		}
	}
	return left, nil
}

// held returns the sizes of the local recordings that belong to a video or are being written.
func (c *Manager) held(ctx context.Context) (map[string]int64, error) {
	found := map[string]int64{}
	here, err := c.store.Sessions()
	if err != nil {
		return nil, err
	}
	for _, session := range here {
		r, err := c.catalog.Recording(ctx, session)
		if errors.Is(err, catalog.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		found[session] = r.Bytes
	}
	growing, err := c.store.Writing()
	if err != nil {
		return nil, err
	}
	for _, session := range growing {
		found[session] = 0
	}
	return found, nil
}

// elsewhere reports whether one of the takers, or the bucket, has every local segment of a
// recording.
func (c *Manager) elsewhere(ctx context.Context, session string, takers map[string]bool) bool {
	if c.store.Growing(session) {
		return false
	}
	for _, o := range c.copiesOf(session) {
		bucket := o.Node == Archive && c.archive != nil
		if !o.Whole || !bucket && (!takers[o.Node] || !c.network.Alive(o.Node)) {
			continue
		}
		ours, err := c.listings(session)
		if err != nil {
			return false
		}
		there, err := c.offered(ctx, session, ours, o.Node)
		if err != nil {
			continue
		}
		if m := recording.Missing(there, ours); m.Empty() {
			return true
		}
	}
	return false
}
