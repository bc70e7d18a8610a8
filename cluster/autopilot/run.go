package autopilot

import (
	"context"
	"log/slog"
	"time"
)

const (
	// Patience is how long a node must have been healthy before it has a vote.
	Patience = 30 * time.Second
	// every is how often the leader looks. A step that failed is tried again then.
	every = time.Second
	// checkEvery is after how many entries of the log the nodes compare their states.
	checkEvery = 1000
)

// Cluster is what the autopilot works on; cluster.Node is one behind an adapter. Errors are tried again.
type Cluster interface {
	Leads() bool
	Changed() <-chan struct{}
	Self() string
	Servers() []Server
	Do(ctx context.Context, s Step) error
	// Members lists the members, with how long each has been in reach.
	Members(ctx context.Context) ([]Member, error)
	// Applied is the index of the last command in the state; Check has all nodes compare their states.
	Applied() uint64
	Check(ctx context.Context) error
	// Raise brings the versions in force to those that the programs of all members know, with a vote or without, in reach or
	// not. It does nothing if they are there.
	Raise(ctx context.Context) error
}

// Pilot is the loop.
type Pilot struct {
	cluster  Cluster
	patience time.Duration
	log      *slog.Logger

	gone map[string]time.Time // since when members are not in reach, as seen while this node leads; Run's own
}

// New makes one.
func New(c Cluster, patience time.Duration, log *slog.Logger) *Pilot {
	return &Pilot{cluster: c, patience: patience, log: log}
}

// Run works until ctx ends. On a node that does not lead it sleeps.
func (p *Pilot) Run(ctx context.Context) error {
	var checked uint64
	t := time.NewTicker(every)
	defer t.Stop()
	for {
		changed := p.cluster.Changed()
		if !p.cluster.Leads() {
			p.gone = nil
			select {
			case <-changed:
			case <-ctx.Done():
				return nil
			}
			continue
		}
		checked = p.look(ctx, checked)
		select {
		case <-t.C:
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

// look does what is due.
func (p *Pilot) look(ctx context.Context, checked uint64) uint64 {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	all, err := p.cluster.Members(ctx)
	if err != nil {
		p.log.Warn("failed to list cluster members", "error", err)
		return checked
	}
	p.miss(all, time.Now())
	s := Plan(p.cluster.Self(), all, p.cluster.Servers(), p.patience)
	if s.Act != Nothing {
		if err := p.cluster.Do(ctx, s); err != nil {
			p.log.Warn("failed to change cluster membership; will retry", "act", string(s.Act), "node", s.Node, "error", err)
		} else {
			p.log.Info("cluster membership changed", "act", string(s.Act), "node", s.Node)
		}
		return checked
	}
	if err := p.cluster.Raise(ctx); err != nil {
		p.log.Warn("schema migration failed; will retry", "error", err)
	}
	now := p.cluster.Applied()
	switch {
	case checked == 0 || len(all) < 2:
		return now
	case now-checked < checkEvery:
		return checked
	}
	if err := p.cluster.Check(ctx); err != nil {
		p.log.Warn("state consistency check failed; will retry", "error", err)
		return checked
	}
	return now
}

// miss notes since when members have not been in reach.
func (p *Pilot) miss(all []Member, now time.Time) {
	gone := map[string]time.Time{}
	for i, m := range all {
		if m.Healthy > 0 {
			continue
		}
		since, known := p.gone[m.ID]
		if !known {
			since = now
		}
		gone[m.ID] = since
		all[i].Gone = now.Sub(since)
	}
	p.gone = gone
}
