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
	// lookFor is the timeout for a lookup during a media request.
	lookFor = 2 * time.Second
	// tries is the number of nodes to which a request is proxied in turn.
	tries = 3
	// mostKnown is the number of sessions whose replicas are cached, at about 200 bytes each.
	mostKnown = 4096
)

// known caches replica lookups until the state's index changes.
type known struct {
	mu     sync.Mutex
	index  uint64
	copies map[string][]Copy
}

// copiesOf is like of, but cached.
func (c *Manager) copiesOf(session string) []Copy {
	index := c.facts.Index() // taken before the read, so the result is at least this new
	c.known.mu.Lock()
	all, ok := c.known.copies[session]
	fresh := c.known.index == index
	c.known.mu.Unlock()
	if ok && fresh {
		return all
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookFor)
	defer cancel()
	all, err := c.of(ctx, session)
	if err != nil {
		c.log.Error("failed to look up recording replicas", "session", session, "error", err)
		return nil
	}
	c.known.mu.Lock()
	defer c.known.mu.Unlock()
	if c.known.index > index {
		return all
	}
	if c.known.copies == nil || c.known.index < index || len(c.known.copies) >= mostKnown {
		c.known.index, c.known.copies = index, map[string][]Copy{}
	}
	c.known.copies[session] = all
	return all
}

// Better reports whether another reachable node has a complete replica and this node does not.
func (c *Manager) Better(session string) bool {
	better := false
	for _, o := range c.copiesOf(session) {
		if !o.Whole {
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
		whole, has int
	}
	if len(sessions) == 0 {
		return nil
	}
	found := map[string]holder{}
	for _, session := range sessions {
		copies := c.copiesOf(session)
		if len(copies) == 0 && c.Running != nil {
			for i, node := range c.Running(session) {
				copies = append(copies, Copy{Session: session, Node: node, Whole: i == 0})
			}
		}
		for _, o := range copies {
			h := found[o.Node]
			h.has++
			if o.Whole {
				h.whole++
			}
			found[o.Node] = h
		}
	}
	var ids []string
	for id, h := range found {
		if h.has == len(sessions) && id != c.self && c.network.Alive(id) {
			ids = append(ids, id)
		}
	}
	// All nodes prefer the same holder, which then has the recording's index in memory.
	ids = rendezvous.Rank(sessions[0], ids)
	slices.SortStableFunc(ids, func(a, b string) int { return found[b].whole - found[a].whole })
	return ids
}

// Pass proxies a request to a node that has the sessions' recordings. It returns false, having
// written nothing, if no node can serve the request or if it was already proxied to this one.
func (c *Manager) Pass(w http.ResponseWriter, r *http.Request, sessions []string) bool {
	if c.passer == nil || len(sessions) == 0 {
		return false
	}
	for i, node := range c.Holders(sessions) {
		if i == tries || r.Context().Err() != nil {
			break
		}
		err := c.passer.Pass(w, r, node)
		if err == nil {
			return true
		}
		c.log.Debug("failed to forward request", "node", node, "error", err)
	}
	return false
}

// Best queries all reachable nodes, including this one, and returns the longest replica of a
// recording, or false if there is none. It is used to end a broadcast whose node has died. It waits
// for the slowest response, at most 3 s.
func (c *Manager) Best(ctx context.Context, session string) (node string, best recording.Summary, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	take := func(id string, s recording.Summary) {
		if s.Duration > best.Duration || s.Duration == best.Duration && s.Duration > 0 && id == c.self {
			node, best, ok = id, s, true
		}
	}
	if rec, err := c.store.Open(session); err == nil {
		take(c.self, rec.Summary())
	}
	peers, err := c.livingPeers(ctx)
	if err != nil {
		c.log.Warn("failed to query nodes for recording", "session", session, "error", err)
	}
	for _, a := range c.summaries(ctx, session, peers) {
		switch {
		case a.err == nil:
			take(a.node, a.Summary)
		case !errors.Is(a.err, errNotHere):
			c.log.Warn("failed to query node for recording", "session", session, "error", a.err)
		}
	}
	return node, best, ok
}

// livingPeers lists the other reachable nodes that store recordings.
func (c *Manager) livingPeers(ctx context.Context) (ids []string, err error) {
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

// summaries asks nodes concurrently what they have of a recording.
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

func (c *Manager) summary(ctx context.Context, node, session string) (recording.Summary, error) {
	p, err := c.dial(ctx, node)
	if err != nil {
		return recording.Summary{}, err
	}
	defer p.close()
	return value[recording.Summary](p, request{Ask: askSummary, Session: session}, maxAnswer)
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
