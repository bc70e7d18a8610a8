package agent

import (
	"context"
	"fmt"
	"time"

	"shoal/cluster/autopilot"
	"shoal/cluster/members"
	"shoal/cluster/state"
)

// autopilotCluster adapts an Agent to autopilot.Cluster. The autopilot is the leader's background
// task that adds, promotes, demotes and removes Raft servers.
type autopilotCluster struct{ *Agent }

// Leads implements autopilot.Cluster.
func (c autopilotCluster) Leads() bool { return c.node.Leads() }

// Changed implements autopilot.Cluster.
func (c autopilotCluster) Changed() <-chan struct{} { return c.node.Changed() }

// Self implements autopilot.Cluster.
func (c autopilotCluster) Self() string { return c.id }

// Servers implements autopilot.Cluster.
func (c autopilotCluster) Servers() (all []autopilot.Server) {
	for _, s := range c.node.Servers() {
		all = append(all, autopilot.Server(s))
	}
	return all
}

// Do implements autopilot.Cluster.
func (c autopilotCluster) Do(ctx context.Context, s autopilot.Step) error {
	switch s.Act {
	case autopilot.Add:
		return c.node.AddNonvoter(ctx, s.Node)
	case autopilot.Promote:
		return c.node.Promote(ctx, s.Node)
	case autopilot.Demote:
		return c.node.Demote(ctx, s.Node)
	case autopilot.Remove:
		return c.node.Remove(ctx, s.Node)
	case autopilot.Transfer:
		return c.node.TransferLeadership(ctx, s.Node)
	}
	return fmt.Errorf("unknown autopilot step %q", s.Act)
}

// Members implements autopilot.Cluster.
func (c autopilotCluster) Members(ctx context.Context) ([]autopilot.Member, error) {
	nodes, err := c.members.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	chosen, err := c.ChosenVoter(ctx)
	if err != nil {
		return nil, err
	}
	links := c.links()
	all := make([]autopilot.Member, 0, len(nodes))
	for _, n := range nodes {
		m := autopilot.Member{ID: n.ID, Name: n.Name, Witness: n.Role == members.Witness, Draining: n.Draining}
		// Chosen means that an administrator wants this node to be the only voter. Ignore that choice
		// while the node is Expected (admitted, but not connected yet), because it may have no copy
		// of the replicated state.
		m.Chosen = n.ID == chosen && !n.Expected
		if l := links[n.ID]; l.Alive {
			// Healthy is how long the node has been reachable. Use at least 1 ns, because 0 means
			// unreachable.
			m.Healthy = max(time.Since(l.Since), 1)
		}
		if n.ID == c.id {
			m.Healthy = time.Hour // the local node is always reachable; any long duration will do
		}
		all = append(all, m)
	}
	return all, nil
}

// Applied implements autopilot.Cluster.
func (c autopilotCluster) Applied() uint64 { return c.node.Index() }

// Check implements autopilot.Cluster. It makes every node compare its state's checksum with the
// leader's.
func (c autopilotCluster) Check(ctx context.Context) error { return c.node.Compare(ctx) }

// Raise implements autopilot.Cluster. It migrates the state to the highest versions that all
// members have announced.
func (c autopilotCluster) Raise(ctx context.Context) error {
	nodes, err := c.members.Nodes(ctx)
	if err != nil {
		return err
	}
	others := make([]state.Versions, 0, len(nodes))
	for _, n := range nodes {
		if n.ID != c.id {
			others = append(others, n.SupportedVersions())
		}
	}
	return c.node.Migrate(ctx, others...)
}
