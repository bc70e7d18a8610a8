package app

import (
	"context"

	"shoal/cluster/floating"
	"shoal/ingest/capture"
	"shoal/ingest/pull"
)

func (n *Node) setUpFloatingIP(ctx context.Context) (err error) {
	if n.agent.Standalone() {
		return nil
	}
	n.floating, err = floating.NewManager(ctx, n.agent, n.siteConfig, n.cfg.Cluster.VirtualIP, n.cfg.Cluster.VirtualName, n.log)
	return err
}

func (n *Node) runFloatingIP(ctx context.Context) error {
	return n.floating.Run(ctx, floating.Node{
		Listeners: n.tcpListeners, Lives: n.lives, Audience: n.audience, LocalSources: []string{pull.Name, capture.Name},
	})
}
