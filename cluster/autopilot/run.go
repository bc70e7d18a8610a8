package autopilot

import (
	"context"
	"log/slog"
	"time"

	"shoal/internal/sys/retry"
)

const (
	// Patience is the usual replaceAfter for New: how long a node must be healthy before it
	// becomes a voter, and how long a voter must be unreachable before it is replaced.
	Patience = 30 * time.Second
	// stepInterval is the interval at which the leader plans a step or retries a failed step.
	stepInterval = time.Second
	// entriesPerCheck is the number of log entries between comparisons of the nodes' states.
	entriesPerCheck = 1000
)

// Cluster is the autopilot's view of a cluster.Node. Failed calls are retried.
type Cluster interface {
	// Leads reports whether this node is the leader.
	Leads() bool
	// Changed returns a channel that is closed when leadership may have changed.
	Changed() <-chan struct{}
	// Self returns this node's ID.
	Self() string
	// Servers returns Raft's current configuration.
	Servers() []Server
	// Do carries out one step.
	Do(ctx context.Context, s Step) error
	// Members lists the members and how long each has been reachable.
	Members(ctx context.Context) ([]Member, error)
	// Applied returns the index of the last applied command.
	Applied() uint64
	// Check makes all nodes compare checksums of their replicated state.
	Check(ctx context.Context) error
	// Raise migrates to the highest versions that all members support, including non-voters and
	// unreachable members. It does nothing if those versions are already active.
	Raise(ctx context.Context) error
}

// Pilot runs the autopilot on one node.
type Pilot struct {
	cluster      Cluster
	replaceAfter time.Duration
	log          *slog.Logger

	// unreachableSince records when this leader first saw each member unreachable. Run owns it.
	unreachableSince map[string]time.Time
}

// New returns a Pilot for c. See Plan for the meaning of replaceAfter.
func New(c Cluster, replaceAfter time.Duration, log *slog.Logger) *Pilot {
	return &Pilot{cluster: c, replaceAfter: replaceAfter, log: log}
}

// Run adjusts the cluster until ctx ends. It is idle while the node is not the leader.
func (p *Pilot) Run(ctx context.Context) error {
	var checkedIndex uint64
	tick := retry.NewTicker(stepInterval)
	for {
		changed := p.cluster.Changed()
		if !p.cluster.Leads() {
			p.unreachableSince = nil
			select {
			case <-changed:
			case <-ctx.Done():
				return nil
			}
			continue
		}
		checkedIndex = p.step(ctx, checkedIndex)
		select {
		case <-tick.Next():
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

// step carries out the next membership change. If no change is needed, it runs any pending
// migration and periodically compares the nodes' states. checkedIndex is the log index of the last
// comparison, and step returns its updated value.
func (p *Pilot) step(ctx context.Context, checkedIndex uint64) uint64 {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	members, err := p.cluster.Members(ctx)
	if err != nil {
		p.log.Warn("failed to list cluster members", "error", err)
		return checkedIndex
	}
	p.trackUnreachable(members, time.Now())
	next := Plan(p.cluster.Self(), members, p.cluster.Servers(), p.replaceAfter)
	if next.Act != Nothing {
		if err := p.cluster.Do(ctx, next); err != nil {
			p.log.Warn("failed to change cluster membership; will retry", "act", string(next.Act), "node", next.Node, "error", err)
		} else {
			p.log.Info("cluster membership changed", "act", string(next.Act), "node", next.Node)
		}
		return checkedIndex
	}
	if err := p.cluster.Raise(ctx); err != nil {
		p.log.Warn("schema migration failed; will retry", "error", err)
	}
	applied := p.cluster.Applied()
	switch {
	// Start counting entries from here if this is the first step, or if there is no other node to
	// compare with.
	case checkedIndex == 0 || len(members) < 2:
		return applied
	case applied-checkedIndex < entriesPerCheck:
		return checkedIndex
	}
	if err := p.cluster.Check(ctx); err != nil {
		p.log.Warn("state consistency check failed; will retry", "error", err)
		return checkedIndex
	}
	return applied
}

// trackUnreachable records when each member was first seen unreachable, and stores the resulting
// downtime in the member's Gone field.
func (p *Pilot) trackUnreachable(members []Member, now time.Time) {
	unreachable := map[string]time.Time{}
	for i, m := range members {
		if m.Healthy > 0 { // it has been reachable for that long
			continue
		}
		since, known := p.unreachableSince[m.ID]
		if !known {
			since = now
		}
		unreachable[m.ID] = since
		members[i].Gone = now.Sub(since)
	}
	p.unreachableSince = unreachable
}
