package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
)

// durationTolerance covers the overlap of audio and video at the ends of runs, which makes the
// durations of complete replicas differ slightly.
const durationTolerance = 500 * time.Millisecond

// Truncated reports whether this node lacks segments of a finished recording that another node may
// have. That can happen after a failover or a restart. Unlike Better, it also counts nodes that are
// offline or have not registered their replica yet. It blocks for up to 2 s (lookupTimeout).
func (c *Manager) Truncated(session string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	if single, err := c.isSingleNode(ctx); single && c.archive == nil || err != nil {
		return false
	}
	want, err := c.catalog.Recording(ctx, session)
	if err != nil {
		return false
	}
	var actual recording.Summary
	switch rec, err := c.Open(session); {
	case errors.Is(err, blob.ErrNotFound):
	case err != nil || rec.IsRemote():
		return false
	default:
		actual = rec.Summary()
	}
	replicas := c.cachedReplicas(session)
	short := actual.Duration+durationTolerance < want.Duration
	compared := slices.ContainsFunc(replicas, func(o Replica) bool { return o.Node == c.self && o.Complete })
	larger := slices.ContainsFunc(replicas, func(o Replica) bool { return o.Node != c.self && o.Bytes > actual.Bytes })
	if short && (larger || !compared && actual.Duration > 0) {
		return true
	}
	// The replicated state is not enough to decide. After a failover, the duration in the state
	// covers only one node's part, and a replica is registered as complete even if another node was
	// still writing.
	lacks, err := c.lacksSegments(ctx, session, actual, fmt.Sprint(want, replicas))
	if lacks {
		c.Wake()
	}
	return lacks || err != nil && (short || !compared)
}

// lacksSegments asks the reachable nodes whether they have segments that the local replica lacks.
// The given summary describes the local replica. The last argument is the recording's replicated
// state as text, which changes when a node registers more segments. A negative result is cached
// until that text or the set of reachable nodes changes.
func (c *Manager) lacksSegments(ctx context.Context, session string, actual recording.Summary, state string) (bool, error) {
	peers, err := c.reachablePeers(ctx)
	if err != nil {
		return false, err
	}
	key := fmt.Sprint(state, actual.Bytes, session, peers)
	if c.knownComplete.Contains(key) {
		return false, nil
	}
	var failed error
	for _, a := range c.summaries(ctx, session, peers) {
		lacks := false
		if a.err == nil && a.Summary != actual {
			lacks, a.err = c.lacksSegmentsOf(ctx, session, a.node)
		}
		if lacks {
			return true, nil
		}
		if !errors.Is(a.err, errNotFound) {
			failed = errors.Join(failed, a.err)
		}
	}
	if failed == nil {
		c.knownComplete.Add(key, struct{}{})
	}
	return false, failed
}

// lacksSegmentsOf reports whether node has segments that the local replica lacks.
func (c *Manager) lacksSegmentsOf(ctx context.Context, session, node string) (bool, error) {
	local, err := c.listings(session)
	if err != nil {
		return false, err
	}
	p, err := c.dial(ctx, node)
	if err != nil {
		return false, err
	}
	defer p.close()
	remote, err := p.listingsOf(request{Type: requestOutline, Session: session, Growing: true}, local)
	return len(recording.PlanMerge(local, remote).Pieces) > 0, err
}
