package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
)

// Truncated reports whether this node lacks segments of a finished recording that another node may
// have. That can happen after a failover or a restart. Unlike Better, it also counts nodes that are
// offline or have not registered their replica yet. It blocks for up to 2 s (lookupTimeout).
func (m *Manager) Truncated(session string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	single, err := m.isSingleNode(ctx)
	if err != nil {
		return false
	}
	if single && m.archive == nil {
		return false
	}
	cataloged, err := m.catalog.Recording(ctx, session)
	if err != nil {
		return false
	}
	var localSummary recording.Summary
	switch rec, err := m.Open(session); {
	case errors.Is(err, blob.ErrNotFound): // this node has nothing, so the summary stays zero
	case err != nil:
		return false
	case rec.IsRemote(): // Open uses the bucket only if its replica is complete
		return false
	default:
		localSummary = rec.Summary()
	}
	replicas := m.cachedReplicas(session)
	isShort := m.fallsShort(ctx, &cataloged, localSummary)
	isRegisteredComplete := slices.ContainsFunc(replicas, func(replica Replica) bool { return replica.Node == m.self && replica.Complete })
	hasLargerReplica := slices.ContainsFunc(replicas, func(replica Replica) bool {
		return replica.Node != m.self && replica.Bytes > localSummary.Bytes
	})
	// This node has media, but has not registered it as complete in the replicated state.
	hasUnconfirmedMedia := localSummary.Duration > 0 && !isRegisteredComplete
	if isShort && (hasLargerReplica || hasUnconfirmedMedia) {
		return true
	}
	// The replicated state is not enough to decide. After a failover, the duration in the state
	// covers only one node's part, and a replica is registered as complete even if another node was
	// still writing.
	lacks, err := m.lacksSegments(ctx, session, localSummary, fmt.Sprint(cataloged, replicas))
	if lacks {
		m.Wake()
		return true
	}
	if err != nil {
		// Some node could not be asked, so go by what the replicated state suggests.
		return isShort || !isRegisteredComplete
	}
	return false
}

// lacksSegments asks the reachable nodes whether they have segments that the local replica lacks.
// stateText is the recording's replicated state as text, which changes when a node registers more
// segments. A negative result is cached until that text, the local size or the set of reachable
// nodes changes.
func (m *Manager) lacksSegments(ctx context.Context, session string, localSummary recording.Summary, stateText string) (bool, error) {
	peers, _, err := m.mediaPeers(ctx)
	if err != nil {
		return false, err
	}
	key := fmt.Sprint(stateText, localSummary.Bytes, session, peers)
	if m.knownComplete.Contains(key) {
		return false, nil
	}
	var queryErr error
	for _, result := range m.summaries(ctx, session, peers) {
		lacks := false
		if result.err == nil && result.Summary != localSummary {
			lacks, result.err = m.lacksSegmentsOf(ctx, session, result.node)
		}
		if lacks {
			return true, nil
		}
		if !errors.Is(result.err, errNotFound) {
			queryErr = errors.Join(queryErr, result.err)
		}
	}
	if queryErr == nil {
		m.knownComplete.Add(key, struct{}{})
	}
	return false, queryErr
}

// lacksSegmentsOf reports whether node has segments that the local replica lacks.
func (m *Manager) lacksSegmentsOf(ctx context.Context, session, node string) (bool, error) {
	local, err := m.listings(session)
	if err != nil {
		return false, err
	}
	p, err := m.dial(ctx, node)
	if err != nil {
		return false, err
	}
	defer p.close()
	remote, err := p.listingsOf(request{Type: requestOutline, Session: session, Growing: true}, local)
	// The plan's Pieces are the ranges of segments that only the remote replica has.
	return len(recording.PlanMerge(local, m.withoutDeleted(session, remote)).Pieces) > 0, err
}
