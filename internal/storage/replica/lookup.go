package replica

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/network/rendezvous"
	"shoal/internal/storage/recording"
)

const (
	// lookupTimeout is the timeout for a lookup during a media request.
	lookupTimeout = 2 * time.Second
	// proxyAttempts is the maximum number of nodes that are tried for one request.
	proxyAttempts = 3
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
func (c *Manager) cachedReplicas(session string) []Replica {
	index := c.state.Index() // taken before the read, so the result is at least this new
	c.cache.mu.Lock()
	all, ok := c.cache.replicas[session]
	fresh := c.cache.index == index
	c.cache.mu.Unlock()
	if ok && fresh {
		return all
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	all, err := c.replicasOf(ctx, session)
	if err != nil {
		c.log.Error("failed to look up recording replicas", "session", session, "error", err)
		return nil
	}
	c.cache.mu.Lock()
	defer c.cache.mu.Unlock()
	if c.cache.index > index {
		return all
	}
	if c.cache.replicas == nil || c.cache.index < index || len(c.cache.replicas) >= maxCachedLookups {
		c.cache.index, c.cache.replicas = index, map[string][]Replica{}
	}
	c.cache.replicas[session] = all
	return all
}

// Better reports whether another node can serve a recording better than this node. That is the case
// if a reachable node has a complete replica and this node has no complete replica.
func (c *Manager) Better(session string) bool {
	better := false
	for _, o := range c.cachedReplicas(session) {
		if !o.Complete {
			continue
		}
		if o.Node == c.self {
			return false
		}
		better = better || c.network.Alive(o.Node)
	}
	return better
}

// Holders returns the other reachable nodes that have replicas of all the sessions, best first. For
// a running broadcast, these are the nodes that are recording it.
func (c *Manager) Holders(sessions []string) []string {
	type holder struct {
		complete, count int
	}
	if len(sessions) == 0 {
		return nil
	}
	found := map[string]holder{}
	for _, session := range sessions {
		replicas := c.cachedReplicas(session)
		// A running broadcast has no registered replicas. Treat the replica on the best recording
		// node as complete, so that it sorts first.
		if len(replicas) == 0 && c.Running != nil {
			for i, node := range c.Running(session) {
				replicas = append(replicas, Replica{Session: session, Node: node, Complete: i == 0})
			}
		}
		for _, o := range replicas {
			h := found[o.Node]
			h.count++
			if o.Complete {
				h.complete++
			}
			found[o.Node] = h
		}
	}
	var ids []string
	for id, h := range found {
		if h.count == len(sessions) && id != c.self && c.network.Alive(id) {
			ids = append(ids, id)
		}
	}
	// All nodes prefer the same holder, which then has the recording's index in memory.
	ids = rendezvous.Rank(sessions[0], ids)
	slices.SortStableFunc(ids, func(a, b string) int { return found[b].complete - found[a].complete })
	return ids
}

// Pass proxies a request to a node that has the sessions' recordings. It returns false if no node
// can serve the request, or if the request was itself proxied from another node. In that case
// nothing has been written to w.
func (c *Manager) Pass(w http.ResponseWriter, r *http.Request, sessions []string) bool {
	if c.forwarder == nil || len(sessions) == 0 {
		return false
	}
	for i, node := range c.Holders(sessions) {
		if i == proxyAttempts || r.Context().Err() != nil {
			break
		}
		err := c.forwarder.Pass(w, r, node)
		if err == nil {
			return true
		}
		c.log.Debug("failed to forward request", "node", node, "error", err)
	}
	return false
}

// Best finds the longest replica of a recording, and returns its node and summary. ok is false if
// no node has the recording. Best queries all reachable nodes, including this node, and waits up to
// 3 s for their responses. It is used to end a broadcast whose ingest node has failed.
func (c *Manager) Best(ctx context.Context, session string) (node string, best recording.Summary, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	consider := func(id string, s recording.Summary) {
		if s.Duration > best.Duration || s.Duration == best.Duration && s.Duration > 0 && id == c.self {
			node, best, ok = id, s, true
		}
	}
	if rec, err := c.store.Open(session); err == nil {
		consider(c.self, rec.Summary())
	}
	peers, err := c.reachablePeers(ctx)
	if err != nil {
		c.log.Warn("failed to query nodes for recording", "session", session, "error", err)
	}
	for _, a := range c.summaries(ctx, session, peers) {
		switch {
		case a.err == nil:
			consider(a.node, a.Summary)
		case !errors.Is(a.err, errNotFound):
			c.log.Warn("failed to query node for recording", "session", session, "error", a.err)
		}
	}
	return node, best, ok
}

// reachablePeers lists the other reachable nodes that store recordings.
func (c *Manager) reachablePeers(ctx context.Context) (ids []string, err error) {
	members, err := c.nodes(ctx)
	for _, m := range members {
		if m.ID != c.self && m.Media && c.network.Alive(m.ID) {
			ids = append(ids, m.ID)
		}
	}
	return ids, err
}

// peerSummary describes another node's replica.
type peerSummary struct {
	recording.Summary
	node string
	err  error
}

// summaries requests the summary of a recording from the given nodes concurrently.
func (c *Manager) summaries(ctx context.Context, session string, nodes []string) []peerSummary {
	all := make([]peerSummary, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() {
			s, err := c.summary(ctx, node, session)
			all[i] = peerSummary{s, node, err}
		})
	}
	wg.Wait()
	return all
}

// summary requests the summary of a recording from one node.
func (c *Manager) summary(ctx context.Context, node, session string) (recording.Summary, error) {
	p, err := c.dial(ctx, node)
	if err != nil {
		return recording.Summary{}, err
	}
	defer p.close()
	return requestJSON[recording.Summary](p, request{Type: requestSummary, Session: session}, maxResponse)
}

// VideoHolders lists the reachable nodes, including this one, that store all recordings of a video.
func (c *Manager) VideoHolders(v *catalog.Video) []string {
	if v.IsLive {
		return nil
	}
	var sessions []string
	local := true
	for _, r := range v.Recordings {
		sessions = append(sessions, r.Session)
		_, err := c.store.Open(r.Session)
		local = local && err == nil && !c.Better(r.Session)
	}
	if local {
		return append(c.Holders(sessions), c.self)
	}
	return c.Holders(sessions)
}
