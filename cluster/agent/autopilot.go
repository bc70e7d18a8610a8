package agent

import (
	"context"
	"fmt"
	"time"

	"shoal/cluster/autopilot"
	"shoal/cluster/members"
	"shoal/cluster/state"
)

// pilotSeat adapts an Agent to autopilot.Cluster.
type pilotSeat struct{ *Agent }

// Leads implements autopilot.Cluster.
func (p pilotSeat) Leads() bool { return p.node.Leads() }

// Changed implements autopilot.Cluster.
func (p pilotSeat) Changed() <-chan struct{} { return p.node.Changed() }

// Self implements autopilot.Cluster.
func (p pilotSeat) Self() string { return p.id }

// Servers implements autopilot.Cluster.
func (p pilotSeat) Servers() (all []autopilot.Server) {
	for _, s := range p.node.Servers() {
		all = append(all, autopilot.Server(s))
	}
	return all
}

// Do implements autopilot.Cluster.
func (p pilotSeat) Do(ctx context.Context, s autopilot.Step) error {
	switch s.Act {
	case autopilot.Add:
		return p.node.AddNonvoter(ctx, s.Node)
	case autopilot.Promote:
		return p.node.Promote(ctx, s.Node)
	case autopilot.Demote:
		return p.node.Demote(ctx, s.Node)
	case autopilot.Remove:
		return p.node.Remove(ctx, s.Node)
	case autopilot.Transfer:
		return p.node.TransferLeadership(ctx, s.Node)
	}
	return fmt.Errorf("unknown autopilot step %q", s.Act)
}

// Members implements autopilot.Cluster.
func (p pilotSeat) Members(ctx context.Context) ([]autopilot.Member, error) {
	nodes, err := p.members.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	links := p.links()
	all := make([]autopilot.Member, 0, len(nodes))
	for _, n := range nodes {
		m := autopilot.Member{ID: n.ID, Name: n.Name, Witness: n.Role == members.Witness, Draining: n.Draining}
		if l := links[n.ID]; l.Alive {
			m.Healthy = max(time.Since(l.Since), 1)
		}
		if n.ID == p.id {
			m.Healthy = time.Hour
		}
		all = append(all, m)
	}
	return all, nil
}

// Applied implements autopilot.Cluster.
func (p pilotSeat) Applied() uint64 { return p.node.Index() }

// Check implements autopilot.Cluster.
func (p pilotSeat) Check(ctx context.Context) error { return p.node.Compare(ctx) }

// Raise implements autopilot.Cluster, using the versions that each member has announced.
func (p pilotSeat) Raise(ctx context.Context) error {
	nodes, err := p.members.Nodes(ctx)
	if err != nil {
		return err
	}
	others := make([]state.Versions, 0, len(nodes))
	for _, n := range nodes {
		if n.ID != p.id {
			others = append(others, n.Can())
		}
	}
	return p.node.Raise(ctx, others...)
}
