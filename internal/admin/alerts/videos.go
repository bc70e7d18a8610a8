package alerts

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/sys/health"
	"shoal/internal/sys/retry"
)

const (
	// peerQueryInterval is the shortest time between two queries for a node's results about videos.
	peerQueryInterval = 2500 * time.Millisecond
	// firstAnswerTimeout is how long a request waits for the nodes that have not been asked lately.
	firstAnswerTimeout = time.Second
)

// videoView caches the other nodes' latest health check results about videos. The nodes are queried
// only while VideoResults is being called: during a broadcast, or while a studio page is open.
type videoView struct {
	merger *health.Merger
	wanted chan struct{} // wakes runPeerQueries

	mu    sync.Mutex
	peers map[string]peerResults // by node ID
}

type peerResults struct {
	results    []health.Result // nil if the node is too old to have any
	answeredAt time.Time
	askedAt    time.Time
	isAsking   bool
}

func (p peerResults) isFresh() bool { return time.Since(p.answeredAt) < health.StaleAfter }

func newVideoView(checks *health.Monitor) *videoView {
	return &videoView{merger: health.NewMerger(checks), wanted: make(chan struct{}, 1), peers: map[string]peerResults{}}
}

// VideoResults returns the cluster's latest results about videos, without past events. It returns
// the cached results of other nodes at once, and wakes runPeerQueries to refresh them.
func (m *Monitor) VideoResults() []health.Result {
	v := m.videos
	select {
	case v.wanted <- struct{}{}:
	default:
	}
	results := m.localVideoResults()
	hasOlderNode := false
	v.mu.Lock()
	for _, node := range slices.Sorted(maps.Keys(v.peers)) {
		if peer := v.peers[node]; peer.isFresh() {
			results = append(results, peer.results...)
			hasOlderNode = hasOlderNode || peer.results == nil
		}
	}
	v.mu.Unlock()
	return v.merger.Merge(results, hasOlderNode)
}

func (m *Monitor) localVideoResults() []health.Result {
	return slices.DeleteFunc(m.localResults(), func(r health.Result) bool {
		return r.Scope == health.OfSite || m.opts.Checks.Reason(r.Reason).IsEvent
	})
}

// runPeerQueries asks the other nodes for their results whenever those are wanted, until ctx ends. A
// slow node does not delay the others.
func (m *Monitor) runPeerQueries(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.videos.wanted:
		}
		for _, node := range m.videos.claimDue(m.opts.Peers()) {
			wg.Go(func() {
				r, ok := m.queryPeer(ctx, node, query{Results: videoResults})
				m.videos.store(node, r.Results, ok)
			})
		}
	}
}

// claimDue takes the connected nodes, and returns those that are due for a query. It marks them as
// being asked until store is called. It also forgets each node that is no longer connected, once
// its query has ended and its results are stale.
func (v *videoView) claimDue(nodes []string) (due []string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	maps.DeleteFunc(v.peers, func(node string, p peerResults) bool {
		return !p.isAsking && !p.isFresh() && !slices.Contains(nodes, node)
	})
	for _, node := range nodes {
		if p := v.peers[node]; !p.isAsking && time.Since(p.askedAt) >= peerQueryInterval {
			p.isAsking, p.askedAt = true, time.Now()
			v.peers[node] = p
			due = append(due, node)
		}
	}
	return due
}

func (v *videoView) store(node string, results []health.Result, hasAnswered bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	p := v.peers[node]
	p.isAsking = false
	if hasAnswered {
		p.results, p.answeredAt = results, time.Now()
	}
	v.peers[node] = p
}

// hasHeardFrom reports whether all of the nodes have answered lately.
func (v *videoView) hasHeardFrom(nodes []string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return !slices.ContainsFunc(nodes, func(node string) bool { return !v.peers[node].isFresh() })
}

type checkList struct {
	Checks []health.Result `json:"checks" doc:"Several nodes may report on the same check and item."`
}

// listChecks returns all nodes' results about the request's video.
func (m *Monitor) listChecks(c *api.Call, _, _ *api.None) (checkList, error) {
	ctx, cancel := context.WithTimeout(c.Context(), firstAnswerTimeout)
	defer cancel()
	results := []health.Result{}
	// VideoResults has the other nodes asked in the background. Poll until all have answered, or
	// until the timeout. Completeness is tested first, so that the results include those answers.
	for range retry.Poll(ctx, firstAnswerTimeout/20) {
		isComplete := m.videos.hasHeardFrom(m.opts.Peers())
		results = m.VideoResults()
		if isComplete {
			break
		}
	}
	results = slices.DeleteFunc(results, func(r health.Result) bool { return !r.Concerns(c.Video.UUID) })
	if c.User.Role != catalog.Admin {
		for i := range results {
			results[i].Detail = "" // as in listForStudio, because it may name the node's files
		}
	}
	return checkList{Checks: results}, nil
}

type dismissCheckRequest struct {
	Reason string `json:"reason" rule:"required,line,max=64"`
	Event  string `json:"event" rule:"required,line,max=64"`
}

// dismissCheck makes all reachable nodes silence one occurrence of a stream's problem. It does
// nothing, and reports no error, if that problem is not listed now.
func (m *Monitor) dismissCheck(c *api.Call, _ *api.None, in *dismissCheckRequest) (api.None, error) {
	p := Problem{Kind: in.Reason, Subject: c.Video.UUID, Event: in.Event}
	if !m.reason(p).Dismissible {
		return api.None{}, api.Invalid("reason", "cannot be dismissed; the problem is listed until it is solved")
	}
	// Only a current problem is stored, so that a user cannot push other dismissals out of the list.
	isCurrent := slices.ContainsFunc(m.collect(c.Context(), query{}).Problems, func(other Problem) bool { return other.key() == p.key() })
	if isCurrent {
		m.collect(c.Context(), query{Dismiss: p.key()})
	}
	return api.None{}, nil
}
