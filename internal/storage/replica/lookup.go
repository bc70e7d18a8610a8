package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/network/rendezvous"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
)

const (
	// lookupTimeout is the timeout for a lookup during a media request.
	lookupTimeout = 2 * time.Second
	// maxCachedLookups is the number of sessions whose replicas are cached, at about 200 bytes
	// each.
	maxCachedLookups = 4096
)

// lookupCache caches replica lookups until the replicated state changes.
type lookupCache struct {
	mu       sync.Mutex
	index    uint64
	replicas map[string][]Replica
}

// cachedReplicas is like replicasOf, but cached.
func (m *Manager) cachedReplicas(session string) []Replica {
	index := m.state.Index() // taken before the read, so the result is at least this new
	m.cache.mu.Lock()
	all, ok := m.cache.replicas[session]
	fresh := m.cache.index == index
	m.cache.mu.Unlock()
	if ok && fresh {
		return all
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	all, err := m.replicasOf(ctx, session)
	if err != nil {
		m.log.Error("failed to look up recording replicas", "session", session, "error", err)
		return nil
	}
	m.cache.mu.Lock()
	defer m.cache.mu.Unlock()
	if m.cache.index > index {
		return all // the cache has moved on to a newer state, so do not store this result
	}
	if m.cache.replicas == nil || m.cache.index < index || len(m.cache.replicas) >= maxCachedLookups {
		m.cache.index, m.cache.replicas = index, map[string][]Replica{}
	}
	m.cache.replicas[session] = all
	return all
}

// Better reports whether another node can serve a recording better than this node. That is the case
// if a reachable node has a complete replica and this node has no complete replica.
func (m *Manager) Better(session string) bool {
	better := false
	for _, replica := range m.cachedReplicas(session) {
		if !replica.Complete {
			continue
		}
		if replica.Node == m.self {
			return false
		}
		better = better || m.network.Alive(replica.Node)
	}
	return better
}

// Holders returns the other reachable nodes that have replicas of all the sessions, best first. For
// a running broadcast, these are the nodes that are recording it.
func (m *Manager) Holders(sessions []string) []string {
	type holder struct {
		complete, count int // of the sessions, how many it has completely, and how many at all
	}
	if len(sessions) == 0 {
		return nil
	}
	found := map[string]holder{}
	for _, session := range sessions {
		for _, replica := range m.servableReplicas(session) {
			h := found[replica.Node]
			h.count++
			if replica.Complete {
				h.complete++
			}
			found[replica.Node] = h
		}
	}
	var ids []string
	for id, h := range found {
		if h.count == len(sessions) && id != m.self && m.network.Alive(id) {
			ids = append(ids, id)
		}
	}
	// Rank the holders in the same order on every node, so that requests reach a holder that
	// already has the recording's index in memory. Then move those with more complete replicas to
	// the front.
	ids = rendezvous.Rank(sessions[0], ids)
	slices.SortStableFunc(ids, func(a, b string) int { return found[b].complete - found[a].complete })
	return ids
}

// servableReplicas returns a session's registered replicas. A running broadcast has none, so it gets
// one for each node that records it. That of the best node counts as complete, so that it sorts first.
func (m *Manager) servableReplicas(session string) []Replica {
	replicas := m.cachedReplicas(session)
	if len(replicas) > 0 || m.recordingNodes == nil {
		return replicas
	}
	for i, node := range m.recordingNodes(session) {
		replicas = append(replicas, Replica{Session: session, Node: node, Complete: i == 0})
	}
	return replicas
}

// Best finds the longest reachable replica of a recording, and returns its node and summary. It
// waits up to 3 s for the other nodes. It returns blob.ErrNotFound only if they all report that they
// have no media; after any other error, the recording may still exist.
func (m *Manager) Best(ctx context.Context, session string) (node string, best recording.Summary, err error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if rec, err := m.store.Open(session); err == nil {
		node, best = m.self, rec.Summary()
	}
	// From here on, err holds a reason why the recording may exist even if no replica is found. It
	// is returned only if none is found.
	peers, offline, err := m.mediaPeers(ctx)
	if len(offline) > 0 {
		err = fmt.Errorf("node %s is offline and may have the recording", offline[0])
	}
	for _, result := range m.summaries(ctx, session, peers) {
		switch {
		case errors.Is(result.err, errNotFound):
		case result.err != nil:
			// Log it too, because the error is dropped if another node has a replica.
			m.log.Warn("failed to query node for recording", "session", session, "node", result.node, "error", result.err)
			err = fmt.Errorf("query node %s for the recording: %w", result.node, result.err)
		case result.Duration > best.Duration:
			node, best = result.node, result.Summary
		}
	}
	if best.Duration <= 0 {
		return "", recording.Summary{}, cmp.Or(err, blob.ErrNotFound)
	}
	return node, best, nil
}

// mediaPeers lists the other nodes that store recordings.
func (m *Manager) mediaPeers(ctx context.Context) (online, offline []string, err error) {
	members, err := m.nodes(ctx)
	for _, member := range members {
		switch {
		case member.ID == m.self || !member.Media:
		case m.network.Alive(member.ID):
			online = append(online, member.ID)
		default:
			offline = append(offline, member.ID)
		}
	}
	return online, offline, err
}

// peerSummary describes another node's replica.
type peerSummary struct {
	recording.Summary
	node string
	err  error
}

// summaries requests the summary of a recording from the given nodes concurrently.
func (m *Manager) summaries(ctx context.Context, session string, nodes []string) []peerSummary {
	all := make([]peerSummary, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() {
			s, err := m.summary(ctx, node, session)
			all[i] = peerSummary{s, node, err}
		})
	}
	wg.Wait()
	return all
}

// summary requests the summary of a recording from one node.
func (m *Manager) summary(ctx context.Context, node, session string) (recording.Summary, error) {
	p, err := m.dial(ctx, node)
	if err != nil {
		return recording.Summary{}, err
	}
	defer p.close()
	return requestJSON[recording.Summary](p, request{Type: requestSummary, Session: session}, maxResponse)
}

// VideoHolders lists the reachable nodes, including this one, that store all recordings of a video.
func (m *Manager) VideoHolders(v *catalog.Video) []string {
	if v.IsLive {
		return nil
	}
	var sessions []string
	local := true
	for _, r := range v.Recordings {
		sessions = append(sessions, r.Session)
		_, err := m.store.Open(r.Session)
		local = local && err == nil && !m.Better(r.Session)
	}
	if local {
		return append(m.Holders(sessions), m.self)
	}
	return m.Holders(sessions)
}
