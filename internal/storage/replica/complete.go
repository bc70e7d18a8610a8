package replica

import (
	"context"
	"errors"
	"fmt"

	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
)

// ErrIncomplete means that another node may have segments that this node lacks.
var ErrIncomplete = errors.New("other nodes may have more of the recording")

// OpenComplete is like Open, but fails unless the replica is known to be complete. It is meant for
// callers that derive new recordings from the result. It returns ErrIncomplete while Truncated
// reports true. It also returns ErrIncomplete while any node is offline, because that node may have
// recorded segments without registering them. On a witness (a node that stores no media), it
// returns blob.ErrNotFound.
func (c *Manager) OpenComplete(ctx context.Context, session string) (*recording.Recording, error) {
	if _, err := c.allPeers(ctx); err != nil {
		return nil, err
	}
	if c.store.IsGrowing(session) || c.Truncated(session) {
		return nil, ErrIncomplete
	}
	return c.Open(session)
}

// IsLost reports whether a recording is missing from all other nodes and from the bucket. If no
// replica is registered, it queries all nodes. Like OpenComplete, it returns an error if any node
// is offline.
func (c *Manager) IsLost(ctx context.Context, session string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if registered, err := c.replicasOf(ctx, session); err != nil || len(registered) > 0 {
		return false, err
	}
	peers, err := c.allPeers(ctx)
	if err != nil {
		return false, err
	}
	for _, a := range c.summaries(ctx, session, peers) {
		if !errors.Is(a.err, errNotFound) {
			return false, a.err
		}
	}
	return true, nil
}

// allPeers is like reachablePeers, but fails unless this node stores recordings and can reach every
// other node that stores recordings.
func (c *Manager) allPeers(ctx context.Context) (ids []string, err error) {
	members, err := c.members(ctx)
	for _, m := range members {
		switch {
		case m.ID == c.self && !m.Media:
			return nil, blob.ErrNotFound
		case m.ID == c.self || !m.Media:
		case c.network.Alive(m.ID):
			ids = append(ids, m.ID)
		default:
			err = fmt.Errorf("%w: node %s is offline", ErrIncomplete, m.ID)
		}
	}
	return ids, err
}
