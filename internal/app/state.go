package app

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/google/uuid"

	"shoal/cluster"
	"shoal/cluster/agent"
	"shoal/cluster/session"
	"shoal/federation/webhooks"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/faces"
	"shoal/internal/catalog/plugins"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/config"
)

// electing is how long a node waits, at its start, until it can take changes.
const electing = 30 * time.Second

// openState opens the replicated state and creates what every instance needs.
func (n *Node) openState(ctx context.Context) (err error) {
	c := n.cfg.Cluster
	n.agent, err = agent.Open(ctx, agent.Options{
		Data: n.cfg.Data, Listen: c.Listen, Timing: cluster.Timing(c.Timing), Registry: commands(n.opts.Version),
		Name: c.Name, Site: c.Site, URL: c.URL, Advertise: c.Advertise, RTMP: n.rtmpAddresses,
		ShareSocket: n.shareSocket, Log: n.log, Metrics: n.metrics, HoldVersions: n.holdVersions(),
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
	n.faces = faces.New(n.cluster, n.cluster)
	n.plugins = plugins.New(n.cluster, n.cluster)
	n.webhooks = webhooks.New(n.cluster, n.cluster)
	n.settings = streamconfig.New(n.cluster, n.cluster)
	n.siteConfig = siteconfig.New(n.cluster, n.cluster)
	n.auth = auth.New(n.catalog, n.cfg.Auth, n.log, n.metrics)
	n.auth.Clock(n.cluster.Now)
	n.auth.CatchUpWith(n.cluster.CatchUp)
	if err := n.firstStart(ctx); err != nil {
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

// waits says whether the node has been let into a cluster and has nothing of its state yet: a large one takes its time.
func (n *Node) waits() bool {
	if n.cluster.Index() > 0 || n.cluster.Err() != nil {
		return false
	}
	return n.agent.Credentials().Joined
}

// electedOrCopied waits until the node can take changes, for electing; without end for its first copy of the state.
func (n *Node) electedOrCopied(ctx context.Context) error {
	for {
		waiting, cancel := context.WithTimeout(ctx, electing)
		err := n.cluster.Ready(waiting)
		cancel()
		if err == nil || ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) || !n.waits() {
			return err
		}
		n.log.Info("joined the cluster; waiting for the initial state snapshot", "error", err)
	}
}

// firstStart waits for the state and makes what an instance must have. A node of several that finds no majority goes on with
// what it has: its lives can be watched, and changes are refused until the others are there.
func (n *Node) firstStart(ctx context.Context) error {
	err := n.electedOrCopied(ctx)
	ready, cancel := context.WithTimeout(ctx, electing)
	defer cancel()
	switch servers := len(n.cluster.Servers()); {
	case err != nil && servers > 1 && n.cluster.Index() > 0 && n.cluster.Err() == nil && ctx.Err() == nil:
		n.log.Error("no quorum; starting with local state and rejecting changes", "error", err)
		return n.identify(ready)
	case err != nil:
		return err
	}
	password, err := n.auth.Root(ready, string(n.cfg.RootPassword))
	if password != "" && n.opts.OnRootCreated != nil {
		n.opts.OnRootCreated(n.Addr("http"), password)
	}
	if err != nil {
		return err
	}
	if err := n.identify(ready); err != nil {
		return err
	}
	return provision(ready, n.cfg, n.catalog, n.cluster)
}

// identify gives the lives of the configuration their UUIDs.
func (n *Node) identify(ctx context.Context) error {
	namespace, err := n.catalog.Secret(ctx, "lives.namespace", uuid.NewString)
	if err != nil {
		return fmt.Errorf("assign UUIDs to configured streams: %w", err)
	}
	n.cfg.Identify(uuid.MustParse(namespace))
	return nil
}

// provision sets the lives of a node's configuration up, and lets go of those of nodes that are no more.
func provision(ctx context.Context, cfg *config.Config, cat *catalog.Catalog, node *cluster.Node) error {
	lives := make([]catalog.Declared, len(cfg.Lives))
	for i, l := range cfg.Lives {
		lives[i] = catalog.Declared{
			UUID: string(l.ID()), Name: l.Name, Title: l.Title, Key: string(l.Key), Permanent: true, SaveReplay: l.Replay,
		}
	}
	var nodes []string
	for _, s := range node.Servers() {
		nodes = append(nodes, s.ID)
	}
	err := cat.Release(ctx, nodes)
	if err == nil {
		err = cat.Provision(ctx, node.Status().ID, lives)
	}
	if err != nil {
		return fmt.Errorf("set up configured streams: %w", err)
	}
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
		case s.Leader == "":
			return errors.New("cluster has no leader")
		}
		return nil
	}
}
