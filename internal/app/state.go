package app

import (
	"context"
	"errors"
	"path/filepath"

	"shoal/cluster"
	"shoal/cluster/agent"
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
	n.health.Ready("state", stateReady(n.cluster))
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
	if err := n.reportProgress(n.setupActivity, func() error { return n.setUpState(ctx) }); err != nil {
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

// stateReady is a readiness check.
func stateReady(n *cluster.Node) func(context.Context) error {
	return func(context.Context) error {
		switch s := n.Status(); {
		case s.Err != nil:
			return s.Err
		case s.DiskFull:
			return errors.New("disk is full: most changes are rejected until space is freed")
		case s.Stalled:
			return errors.New("disk is not responding")
		case n.Isolated():
			return errors.New("no quorum: serving local state; most changes are rejected until other nodes are reachable")
		case s.Leader == "":
			return errors.New("cluster has no leader")
		}
		return nil
	}
}
