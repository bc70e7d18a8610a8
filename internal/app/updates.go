package app

import (
	"context"
	"net"

	"shoal/cluster/transport"
	"shoal/firmware/update/rollout"
	"shoal/internal/sys/obs"
)

// holdVersions returns the function that postpones migrations on an appliance, or nil elsewhere.
func (n *Node) holdVersions() func() bool {
	if n.helper == nil {
		return nil
	}
	n.updateTrial = rollout.NewTrial(n.helper, n.log, n.metrics)
	return n.updateTrial.Held
}

// setUpUpdates builds the update service. A cluster node that is not an appliance has one too, to
// report that and to serve the admin page for the other nodes.
func (n *Node) setUpUpdates(context.Context) error {
	if n.helper == nil && n.agent.Standalone() {
		return nil
	}
	n.updates = rollout.New(rollout.Options{
		Self: n.agent.ID(), Helper: n.helper, URL: n.cfg.Appliance.UpdateURL, State: n.cluster,
		Members: n.rolloutMembers, Alive: n.agent.Alive,
		Open: func(ctx context.Context, node string) (net.Conn, error) {
			return n.agent.Open(ctx, node, rollout.PeerService)
		},
		ErrNoService: transport.ErrService,
		Streaming:    func() bool { return len(n.lives.Running()) > 0 },
		Log:          n.log, Metrics: n.metrics,
	})
	n.agent.Handle(rollout.PeerService, n.updates.Handle)
	return nil
}

func (n *Node) addUpdateActors(g *group) {
	if n.updates != nil {
		g.add(untilCanceled("updates", n.updates.Run))
	}
	if n.updateTrial != nil {
		// Through the node's own listener, so that a version that cannot serve HTTP is not healthy.
		healthy := func(ctx context.Context) error { return obs.ProbeReady(ctx, *n.Addr("http").(*net.TCPAddr)) }
		g.add(task("update trial", func(ctx context.Context) { n.updateTrial.Run(ctx, healthy, n.agent.MigrateAlone) }))
	}
}

func (n *Node) rolloutMembers(ctx context.Context) ([]rollout.Member, error) {
	members, err := n.agent.Members(ctx)
	if len(members) == 0 {
		return []rollout.Member{{ID: n.agent.ID(), Name: n.agent.Name()}}, err
	}
	all := make([]rollout.Member, len(members))
	for i, m := range members {
		all[i] = rollout.Member{ID: m.ID, Name: m.Name}
	}
	return all, nil
}
