package app

import (
	"context"
	"path/filepath"

	"shoal/cluster"
	"shoal/cluster/admin"
	"shoal/cluster/agent"
	"shoal/cluster/floating"
	"shoal/cluster/session"
	"shoal/federation/webhooks"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/plugins"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/streamconfig"
)

// openState opens the replicated state and creates what every instance needs.
func (n *Node) openState(ctx context.Context) (err error) {
	c := n.cfg.Cluster
	err = n.reportProgress(func() string { return "opening the database" }, func() (err error) {
		n.agent, err = agent.Open(ctx, agent.Options{
			Data: n.cfg.Data, Listen: c.Listen, Timing: cluster.Timing(c.Timing), Registry: commands(n.opts.Version),
			Name: c.Name, Site: c.Site, URL: c.URL, Advertise: c.Advertise, RTMP: n.rtmpAddresses,
			ShareSocket: n.shareSocket, Log: n.log, Metrics: n.metrics, HoldVersions: n.holdVersions(), Now: n.clock.Now,
		})
		return err
	})
	if err != nil {
		return err
	}
	n.onClose(func() {
		if err := n.agent.Close(); err != nil {
			n.log.Error("failed to close cluster state", "error", err)
		}
	})
	n.cluster = n.agent.Node()
	n.health.Ready("state", n.agent.CheckReady)
	n.catalog = catalog.New(n.cluster, n.cluster)
	n.offline = offline.Open(n.catalog, filepath.Join(n.cfg.Data, "cluster", "offline.json"), n.log)
	n.faces = avatars.New(n.cluster, n.cluster)
	n.plugins = plugins.New(n.cluster, n.cluster)
	n.webhooks = webhooks.New(n.cluster, n.cluster)
	n.settings = streamconfig.New(n.cluster, n.cluster)
	n.siteConfig = siteconfig.New(n.cluster, n.cluster)
	n.auth = auth.New(n.offline, n.cfg.Auth, n.log, n.metrics)
	n.auth.Clock(n.cluster.Now)
	n.auth.CatchUpWith(n.cluster.CatchUp)
	n.auth.BindMediaTokensWhen(func() bool { return n.cluster.Versions().Commands >= 7 }) // all nodes run 0.3.0 or later
	if err := n.reportProgress(n.agent.StartActivity, func() error { return n.setUpState(ctx) }); err != nil {
		return err
	}
	claims := session.Options{Proposer: n.cluster, Reader: n.cluster, Self: n.agent.ID(), Log: n.log}
	if !n.agent.Standalone() {
		n.addrs["cluster"] = n.agent.Addr()
		claims.Peers, claims.Certain, claims.Folder = n.agent, n.cluster.Consistent, filepath.Join(n.cfg.Data, "cluster")
	}
	n.claims = session.New(claims)
	return nil
}

// admin returns the operations of the command line and the admin pages.
func (n *Node) admin() *admin.Service {
	return &admin.Service{
		Agent: n.agent, Data: n.cfg.Data, Version: n.opts.Version, Catalog: n.catalog, Auth: n.auth, Store: n.store,
		Replicas: n.copies, Broadcasts: n.controller, Board: n.board, Restart: n.requestRestart,
		FloatingIP: floating.API{Manager: n.floating, Board: n.board}.ControlStatus,
	}
}
