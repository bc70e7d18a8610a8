package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/retry"
)

const (
	// pollInterval is the interval at which Run and RunArchive look for work. A poll is cheap if
	// nothing has changed.
	pollInterval = 10 * time.Second
	// fullPassInterval is the interval at which all recordings are checked even if nothing has
	// changed. One such check is called a pass.
	fullPassInterval = time.Minute
	// offlineGrace is how long a node may be offline before its replicas are replaced. It is longer
	// than a restart takes.
	offlineGrace = time.Minute
	// replicateDelay is how long a recording may have too few replicas before a new replica is
	// created. Other nodes that recorded it may be about to register their replicas.
	replicateDelay = 10 * time.Second
	// batchSize is the number of recordings read from the catalog at once.
	batchSize = 500
	// maxCapacityChecks limits the calls of shouldFetch per pass. Each call asks other nodes
	// whether they have room for a recording.
	maxCapacityChecks = 16
)

// Bounds of the exponential backoff after a failure.
const (
	minBackoff = 10 * time.Second
	maxBackoff = 10 * time.Minute
)

// retryState is the backoff state of a recording.
type retryState struct {
	delay   time.Duration
	retryAt time.Time
}

// passInputs holds the inputs of a pass, so that the next pass can be skipped if they are
// unchanged.
type passInputs struct {
	index uint64 // Raft index of the replicated state
	nodes string // the members and their liveness, as text
	local string // the local recordings' sessions, as text
	at    time.Time
	idle  bool // the pass found nothing to do, now or soon
}

// Run reconciles this node's replicas until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { m.runVerifier(ctx) })
	tick := retry.NewTicker(pollInterval)
	for {
		m.inspect(ctx)
		more, err := m.reconcile(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil && !m.failing {
			m.log.Warn("failed to reconcile recording replicas; retrying", "error", err)
		}
		m.failing = err != nil
		if more && err == nil {
			continue
		}
		select {
		case <-ctx.Done():
			return nil
		case <-m.wake:
		case <-tick.Next():
		}
	}
}

// inspect repairs the damage that the verifier has found, and updates the survey.
func (m *Manager) inspect(ctx context.Context) {
	m.healDamaged(ctx)
	m.updateSurvey(ctx)
}

// reconcile checks all recordings and takes the necessary steps, but stops when a fetch has run for
// fetchTimeSlice. The boolean result is true if another pass should follow at once.
func (m *Manager) reconcile(ctx context.Context) (runAgain bool, err error) {
	// The sweep runs on this goroutine, so that it never repairs a recording during a fetch.
	// Its error is ignored while the recordings disk is unavailable, which the store reports itself.
	if err := m.Lifecycle.Sweep(ctx); err != nil && m.store.Err() == nil {
		return false, err
	}
	// A failure here, as for lack of quorum, must not hold up the replication.
	eraseErr := m.eraseLanguages(ctx)
	if eraseErr != nil && !state.IsTemporary(eraseErr) && !m.failsToErase {
		m.log.Warn("failed to erase deleted language; retrying", "error", eraseErr)
	}
	m.failsToErase = eraseErr != nil
	index := m.state.Index()
	members, err := m.members(ctx)
	if err != nil {
		return false, err
	}
	nodes, nodesText := m.nodeStatuses(members)
	// A single node without a bucket has nothing to replicate.
	if len(nodes) < 2 && m.archive == nil {
		return false, nil
	}
	local, err := m.store.Sessions()
	if err != nil {
		return false, err
	}
	now := m.now()
	inputs := passInputs{index: index, nodes: nodesText, local: strings.Join(local, " "), at: now}
	last := m.lastPass
	unchanged := last.index == inputs.index && last.nodes == inputs.nodes && last.local == inputs.local
	if last.idle && unchanged && now.Sub(last.at) < fullPassInterval {
		return false, nil
	}
	m.lastPass = passInputs{}
	if err := m.applyDeletions(ctx); err != nil {
		return false, err
	}
	steps, idle, err := m.planAll(ctx, nodes, local)
	if err != nil {
		return false, err
	}
	runAgain, err = m.runSteps(ctx, steps)
	if len(steps) > 0 {
		m.archive.wakeUp()
	}
	if err == nil && len(steps) == 0 {
		inputs.idle = idle
		m.lastPass = inputs
	}
	return runAgain, err
}

// nodeStatuses adds liveness to the members. It also returns the result as text, for detecting
// changes.
func (m *Manager) nodeStatuses(members []Node) ([]nodeStatus, string) {
	now := m.now()
	nodes := make([]nodeStatus, len(members))
	var text strings.Builder
	for i, n := range members {
		alive := n.ID == m.self || m.network.Alive(n.ID)
		// A node that is seen for the first time also counts as alive now, so that it gets its
		// offlineGrace.
		if _, ok := m.lastAlive[n.ID]; alive || !ok {
			m.lastAlive[n.ID] = now
		}
		// Only this node's own role matters to its plan, so the others never count as public servers.
		n.publicServer = n.ID == m.self && m.isPublicServer != nil && m.isPublicServer()
		nodes[i] = nodeStatus{Node: n, alive: alive, recentlyAlive: alive || now.Sub(m.lastAlive[n.ID]) < offlineGrace}
		fmt.Fprintf(&text, "%+v ", nodes[i])
	}
	for id := range m.lastAlive {
		if !slices.ContainsFunc(members, func(n Node) bool { return n.ID == id }) {
			delete(m.lastAlive, id)
		}
	}
	return nodes, text.String()
}

// applyDeletions removes the local files of recordings and videos that were deleted since the last
// call.
func (m *Manager) applyDeletions(ctx context.Context) error {
	all, last, err := m.deletedSince(ctx, m.deletedUpTo)
	if err != nil {
		return err
	}
	// Each UUID names either a recording or a video, so try both.
	for _, uuid := range all {
		if _, err := m.Lifecycle.Purge(ctx, uuid); err != nil {
			return err
		}
		if _, err := m.catalog.Video(ctx, uuid); errors.Is(err, catalog.ErrNotFound) {
			if err := m.store.RemovePosters(uuid); err != nil {
				return err
			}
		}
	}
	m.deletedUpTo = last
	return nil
}

// plannedStep is a step and the input from which it was planned.
type plannedStep struct {
	planInput
	step
}

// planAll plans the steps for all recordings, given the sessions that are stored on this node. It
// also cleans up after recordings that belong to no video, and drops outdated retry state. The idle
// result is true if no further step will become due merely because time passes.
func (m *Manager) planAll(ctx context.Context, nodes []nodeStatus, stored []string) (steps []plannedStep, idle bool, err error) {
	local := map[string]bool{}
	for _, session := range stored {
		local[session] = true
	}
	// The replicas of a node that has just gone offline stop counting after offlineGrace.
	idle = !slices.ContainsFunc(nodes, func(n nodeStatus) bool { return n.recentlyAlive && !n.alive })
	// These maps replace the Manager's below, so that outdated entries drop out. They hold since when
	// each recording has needed a fetch, and which version of each replica has been compared.
	underReplicated, compared := map[string]time.Time{}, map[replicaKey]time.Time{}
	underReplicatedCount := 0
	err = m.eachRecording(ctx, func(r *catalog.Recording, replicas []Replica) {
		session := r.Session
		input := planInput{self: m.self, targetCount: m.cfg.Copies, nodes: nodes, session: session, hasFiles: local[session]}
		input.replicas, input.bucket = m.separateBucket(replicas)
		delete(local, session) // what remains in local belongs to no video
		input.comparedAt = m.comparedAt(input.replicas)
		for node, at := range input.comparedAt {
			compared[replicaKey{session, node}] = at
		}
		next := input.plan()
		if next.missingReplicas > 0 {
			underReplicatedCount++
		}
		if next.action == actionNone {
			return
		}
		if m.mustPostpone(&input, next.action, underReplicated) {
			idle = false
			return
		}
		steps = append(steps, plannedStep{input, next})
	})
	if err != nil {
		return nil, false, err
	}
	m.underReplicatedSince, m.compared = underReplicated, compared
	m.mu.Lock()
	maps.DeleteFunc(m.retries, func(_ string, t retryState) bool { return m.now().Sub(t.retryAt) > maxBackoff })
	m.mu.Unlock()
	m.metrics.underReplicated.Set(float64(underReplicatedCount))
	if err := m.removeStale(ctx, local); err != nil {
		return nil, false, err
	}
	return steps, idle, nil
}

// mustPostpone reports whether an action must wait for a later pass. For a fetch, it also notes in
// underReplicated since when the recording has needed one.
func (m *Manager) mustPostpone(input *planInput, next action, underReplicated map[string]time.Time) bool {
	session := input.session
	if m.isGrowing(session) {
		return true
	}
	if next == actionFetch {
		since, ok := m.underReplicatedSince[session]
		if !ok {
			since = m.now()
		}
		underReplicated[session] = since
		// Wait for replicateDelay before fetching, because another node may be about to register its
		// replica. A single node has no others to wait for.
		if len(input.nodes) > 1 && m.now().Sub(since) < replicateDelay {
			return true
		}
	}
	return m.isBackingOff(session)
}

// separateBucket separates the nodes' replicas from the bucket's.
func (m *Manager) separateBucket(all []Replica) (nodes []Replica, bucket *Replica) {
	for i := range all {
		switch {
		case all[i].Node != ArchiveNodeID:
			nodes = append(nodes, all[i])
		case m.archive != nil:
			bucket = &all[i]
		}
	}
	return nodes, bucket
}

// comparedAt returns, by node, the Replica.At of each replica when it was last compared with the
// local replica.
func (m *Manager) comparedAt(replicas []Replica) map[string]time.Time {
	var at map[string]time.Time
	for i := range replicas {
		if t, ok := m.compared[replicaKey{replicas[i].Session, replicas[i].Node}]; ok {
			if at == nil {
				at = map[string]time.Time{}
			}
			at[replicas[i].Node] = t
		}
	}
	return at
}

// removeStale cleans up after recordings that belong to no video. It removes those of the given local
// recordings that were deleted, removes staging directories, and unregisters this node's replicas.
func (m *Manager) removeStale(ctx context.Context, unused map[string]bool) error {
	for session := range unused {
		if err := m.purge(ctx, session); err != nil {
			return err
		}
	}
	registered, err := m.localSessions(ctx)
	if err != nil {
		return err
	}
	staged, err := m.store.StagedSessions()
	if err != nil {
		return err
	}
	for _, session := range staged {
		if m.isGrowing(session) {
			continue // it has no video yet, and Backfill may be filling a gap
		}
		if _, err := m.catalog.Recording(ctx, session); errors.Is(err, catalog.ErrNotFound) {
			if err := m.store.RemoveStaging(session); err != nil {
				return err
			}
		}
	}
	for _, session := range registered {
		if _, err := m.catalog.Recording(ctx, session); errors.Is(err, catalog.ErrNotFound) {
			if _, err := m.proposer.Propose(ctx, dropReplica{Session: session, Node: m.self}); err != nil {
				return fmt.Errorf("unregister replica: %w", err)
			}
		}
	}
	return nil
}
