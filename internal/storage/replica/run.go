package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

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
	delay time.Duration
	until time.Time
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
func (c *Manager) Run(ctx context.Context) error {
	tick := retry.Tick(pollInterval)
	for {
		more, err := c.reconcile(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil && !c.failing {
			c.log.Warn("failed to reconcile recording replicas; retrying", "error", err)
		}
		c.failing = err != nil
		if more && err == nil {
			continue
		}
		select {
		case <-ctx.Done():
			return nil
		case <-c.wake:
		case <-tick:
		}
	}
}

// reconcile checks all recordings and takes the necessary steps, but stops when a fetch has run for
// fetchTimeSlice. The boolean result is true if another pass should follow at once.
func (c *Manager) reconcile(ctx context.Context) (more bool, err error) {
	index := c.state.Index()
	members, err := c.members(ctx)
	if err != nil {
		return false, err
	}
	nodes, text := c.nodeStatuses(members)
	if len(nodes) < 2 && c.archive == nil {
		return false, nil
	}
	local, err := c.store.Sessions()
	if err != nil {
		return false, err
	}
	now := c.now()
	inputs := passInputs{index: index, nodes: text, local: strings.Join(local, " "), at: now}
	if l := c.lastPass; l.idle && l.index == inputs.index && l.nodes == inputs.nodes && l.local == inputs.local && now.Sub(l.at) < fullPassInterval {
		return false, nil
	}
	c.lastPass = passInputs{}
	if err := c.applyDeletions(ctx); err != nil {
		return false, err
	}
	steps, idle, err := c.planAll(ctx, nodes, local)
	if err != nil {
		return false, err
	}
	more, err = c.runSteps(ctx, steps)
	if len(steps) > 0 {
		c.archive.wakeUp()
	}
	if err == nil && len(steps) == 0 {
		inputs.idle = idle
		c.lastPass = inputs
	}
	return more, err
}

// nodeStatuses adds liveness to the members. It also returns the result as text, for detecting
// changes.
func (c *Manager) nodeStatuses(members []Node) ([]nodeStatus, string) {
	now := c.now()
	nodes := make([]nodeStatus, len(members))
	var text strings.Builder
	for i, n := range members {
		alive := n.ID == c.self || c.network.Alive(n.ID)
		if _, ok := c.lastAlive[n.ID]; alive || !ok {
			c.lastAlive[n.ID] = now
		}
		nodes[i] = nodeStatus{n, alive, alive || now.Sub(c.lastAlive[n.ID]) < offlineGrace}
		fmt.Fprintf(&text, "%+v ", nodes[i])
	}
	for id := range c.lastAlive {
		if !slices.ContainsFunc(members, func(n Node) bool { return n.ID == id }) {
			delete(c.lastAlive, id)
		}
	}
	return nodes, text.String()
}

// applyDeletions removes the local files of recordings and videos that were deleted since the last
// call.
func (c *Manager) applyDeletions(ctx context.Context) error {
	all, last, err := c.deletedSince(ctx, c.deletedUpTo)
	if err != nil {
		return err
	}
	for _, uuid := range all {
		if _, err := c.catalog.Recording(ctx, uuid); errors.Is(err, catalog.ErrNotFound) && !c.store.IsGrowing(uuid) {
			if err := c.store.Remove(uuid); err != nil {
				return err
			}
		}
		if _, err := c.catalog.Video(ctx, uuid); errors.Is(err, catalog.ErrNotFound) {
			if err := c.store.RemovePosters(uuid); err != nil {
				return err
			}
		}
	}
	c.deletedUpTo = last
	return nil
}

// plannedStep is a step and the input from which it was planned.
type plannedStep struct {
	planInput
	step
}

// planAll plans the steps for all recordings. The idle result is true if no further step will
// become due merely because time passes.
func (c *Manager) planAll(ctx context.Context, nodes []nodeStatus, stored []string) (steps []plannedStep, idle bool, err error) {
	local := map[string]bool{}
	for _, session := range stored {
		local[session] = true
	}
	idle = !slices.ContainsFunc(nodes, func(n nodeStatus) bool { return n.recentlyAlive && !n.alive })
	underReplicated, compared := map[string]time.Time{}, map[replicaKey]time.Time{}
	underReplicatedCount := 0
	for after := ""; ; {
		batch, err := c.catalog.Recordings(ctx, after, batchSize)
		if err != nil {
			return nil, false, fmt.Errorf("list recordings: %w", err)
		}
		if len(batch) == 0 {
			break
		}
		first := batch[0].Session
		after = batch[len(batch)-1].Session
		replicas, err := c.replicasBetween(ctx, first, after)
		if err != nil {
			return nil, false, err
		}
		for i := range batch {
			session := batch[i].Session
			input := planInput{self: c.self, targetCount: c.cfg.Copies, nodes: nodes, session: session, hasFiles: local[session]}
			input.replicas, input.bucket = c.separateBucket(replicas[session])
			delete(local, session)
			input.compared = c.comparedAt(input.replicas)
			for node, at := range input.compared {
				compared[replicaKey{session, node}] = at
			}
			s := input.plan()
			if s.missingReplicas > 0 {
				underReplicatedCount++
			}
			switch {
			case s.action == actionNone:
				continue
			case c.isGrowing(session):
				idle = false
				continue
			case s.action == actionFetch:
				since, ok := c.underReplicatedSince[session]
				if !ok {
					since = c.now()
				}
				underReplicated[session] = since
				if len(nodes) > 1 && c.now().Sub(since) < replicateDelay {
					idle = false
					continue
				}
			}
			if c.isBackingOff(session) {
				idle = false
				continue
			}
			steps = append(steps, plannedStep{input, s})
		}
	}
	c.underReplicatedSince, c.compared = underReplicated, compared
	c.mu.Lock()
	maps.DeleteFunc(c.retries, func(_ string, t retryState) bool { return c.now().Sub(t.until) > maxBackoff })
	c.mu.Unlock()
	c.metrics.underReplicated.Set(float64(underReplicatedCount))
	if err := c.sweepOrphans(ctx, local); err != nil {
		return nil, false, err
	}
	return steps, idle, nil
}

// separateBucket separates the nodes' replicas from the bucket's.
func (c *Manager) separateBucket(all []Replica) (nodes []Replica, bucket *Replica) {
	for i := range all {
		switch {
		case all[i].Node != Archive:
			nodes = append(nodes, all[i])
		case c.archive != nil:
			bucket = &all[i]
		}
	}
	return nodes, bucket
}

// comparedAt returns, by node, the Replica.At of each replica when it was last compared with the
// local replica.
func (c *Manager) comparedAt(replicas []Replica) map[string]time.Time {
	var at map[string]time.Time
	for i := range replicas {
		if t, ok := c.compared[replicaKey{replicas[i].Session, replicas[i].Node}]; ok {
			if at == nil {
				at = map[string]time.Time{}
			}
			at[replicas[i].Node] = t
		}
	}
	return at
}

// sweepOrphans handles the given local recordings, which belong to no video. It removes a recording
// if it was deleted or its broadcast produced no replay. It keeps a recording if the replicated
// state does not mention it, or if its broadcast ended with an error.
func (c *Manager) sweepOrphans(ctx context.Context, local map[string]bool) error {
	registered, err := c.localSessions(ctx)
	if err != nil {
		return err
	}
	own := map[string]bool{}
	for _, session := range registered {
		own[session] = true
	}
	for session := range local {
		s, err := c.catalog.Session(ctx, session)
		unknown := errors.Is(err, catalog.ErrNotFound)
		if err != nil && !unknown {
			return err
		}
		if !unknown && s.End.IsZero() {
			continue
		}
		// A video may have gained the recording since the list was read.
		if _, err := c.catalog.Recording(ctx, session); !errors.Is(err, catalog.ErrNotFound) {
			continue
		}
		// Only the recordings of videos are registered, so a registered orphan's video has been
		// deleted.
		remove := own[session] || !unknown && s.Replay == "" && s.Error == ""
		if !remove {
			if remove, err = c.isDeleted(ctx, session); err != nil {
				return err
			}
		}
		if !remove || c.store.IsGrowing(session) {
			continue
		}
		if err := c.store.Remove(session); err != nil {
			return err
		}
		c.metrics.removed.Inc()
	}
	return c.removeStale(ctx, registered)
}

// removeStale cleans up after recordings that belong to no video. It removes their staging
// directories and unregisters this node's replicas of them.
func (c *Manager) removeStale(ctx context.Context, registered []string) error {
	pending, err := c.store.StagedSessions()
	if err != nil {
		return err
	}
	for _, session := range pending {
		if _, err := c.catalog.Recording(ctx, session); errors.Is(err, catalog.ErrNotFound) {
			if err := c.store.RemoveStaging(session); err != nil {
				return err
			}
		}
	}
	for _, session := range registered {
		if _, err := c.catalog.Recording(ctx, session); errors.Is(err, catalog.ErrNotFound) {
			if _, err := c.proposer.Propose(ctx, dropReplica{Session: session, Node: c.self}); err != nil {
				return fmt.Errorf("unregister replica: %w", err)
			}
		}
	}
	return nil
}

// runSteps executes the steps, ordered by action, then by the number of missing replicas, then by
// size. It returns early when a fetch has run for fetchTimeSlice.
func (c *Manager) runSteps(ctx context.Context, steps []plannedStep) (more bool, err error) {
	slices.SortStableFunc(steps, func(a, b plannedStep) int {
		return cmp.Or(cmp.Compare(a.action, b.action), cmp.Compare(b.missingReplicas, a.missingReplicas), cmp.Compare(a.bytes, b.bytes))
	})
	checksLeft := maxCapacityChecks
	for i := range steps {
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		t := &steps[i]
		// If enough nodes rank higher than this node, leave the fetch to them unless they lack
		// space.
		if t.action == actionFetch && len(t.preferredNodes) >= t.missingReplicas {
			if checksLeft--; checksLeft < 0 {
				continue
			}
			if !c.shouldFetch(ctx, t) {
				continue
			}
		}
		err := c.runStep(ctx, t)
		if errors.Is(err, errTimeSliceUsed) {
			return true, nil
		}
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		c.recordAttempt(t.planInput.session, err)
		more = more || err == nil
	}
	return more, nil
}

func (c *Manager) runStep(ctx context.Context, t *plannedStep) error {
	switch t.action {
	case actionUnregister:
		c.log.Warn("recording replica lost: files are missing", "session", t.planInput.session)
		if _, err := c.proposer.Propose(ctx, dropReplica{Session: t.planInput.session, Node: c.self}); err != nil {
			return fmt.Errorf("unregister replica: %w", err)
		}
		return nil
	case actionRemove:
		return c.removeLocal(ctx, &t.planInput, &t.step)
	}
	return c.syncReplica(ctx, &t.planInput, &t.step)
}

// shouldFetch reports whether this node must fetch a recording because too few higher-ranked nodes
// can store it.
func (c *Manager) shouldFetch(ctx context.Context, t *plannedStep) bool {
	capable := 0
	for _, node := range t.preferredNodes {
		if c.peerCanStore(ctx, node, t.planInput.session, t.bytes) {
			capable++
		}
	}
	return capable < t.missingReplicas
}

// peerCanStore asks a node whether it could store a recording of the given size in bytes.
func (c *Manager) peerCanStore(ctx context.Context, node, session string, size int64) bool {
	p, err := c.dial(ctx, node)
	if err != nil {
		return false
	}
	defer p.close()
	canStore, err := requestJSON[bool](p, request{Type: requestCanStore, Session: session, Size: size}, maxResponse)
	return err == nil && canStore
}

// recordAttempt updates a recording's backoff after an attempt.
func (c *Manager) recordAttempt(session string, err error) {
	c.mu.Lock()
	t := c.retries[session]
	if err == nil {
		delete(c.retries, session)
	} else {
		t.delay = min(max(2*t.delay, minBackoff), maxBackoff)
		t.until = c.now().Add(t.delay)
		c.retries[session] = t
	}
	c.mu.Unlock()
	if err == nil {
		return
	}
	c.metrics.failed.Inc()
	if t.delay == minBackoff {
		c.log.Warn("failed to replicate recording; retrying", "session", session, "error", err)
	}
}

func (c *Manager) isBackingOff(session string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now().Before(c.retries[session].until)
}
