package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster"
	"shoal/cluster/session"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/faces"
	"shoal/internal/storage/blob"
)

// openState opens what the node has on disk, and makes what an instance must have.
func (n *node) openState(ctx context.Context, reg *prometheus.Registry, s show) (err error) {
	if n.fleet, err = newFleet(ctx, n.cfg, n.http3, n.log, reg); err != nil {
		return err
	}
	if n.cluster, err = cluster.Open(n.fleet.clusterConfig(n.cfg), commands(), n.log, reg); err != nil {
		return err
	}
	if n.cfg.Promote {
		if err := os.Remove(filepath.Join(n.cfg.Data, promoteFile)); err != nil {
			return fmt.Errorf("forget what the node was to become: %w", err)
		}
	}
	if n.fleet != nil {
		n.fleet.start(n.cluster, n.self)
	}
	n.health.Ready("state", stateReady(n.cluster))
	n.catalog = catalog.New(n.cluster, n.cluster)
	n.faces = faces.New(n.cluster, n.cluster)
	n.auth = auth.New(n.catalog, n.cfg.Auth, n.log, reg)
	n.auth.Clock(n.cluster.Now)
	if err := n.firstStart(ctx, s); err != nil {
		return err
	}
	claims := session.Options{Proposer: n.cluster, Reader: n.cluster, Self: n.cluster.Status().ID, Log: n.log}
	if n.fleet != nil {
		claims.Peers, claims.Certain, claims.Folder = n.fleet, n.cluster.Consistent, filepath.Join(n.cfg.Data, "cluster")
	}
	n.claims = session.New(claims)
	n.store, err = blob.Open(n.cfg.Data, n.cfg.Storage, n.log, reg)
	return err
}

// waits says whether the node has been let into a cluster and has nothing of its state yet: a large one takes its time.
func (n *node) waits() bool {
	if n.fleet == nil || n.cluster.Index() > 0 || n.cluster.Err() != nil {
		return false
	}
	return n.fleet.joined()
}

// electedOrCopied waits until the node can take changes, for electing; without end for its first copy of the state.
func (n *node) electedOrCopied(ctx context.Context) error {
	for {
		waiting, cancel := context.WithTimeout(ctx, electing)
		err := n.cluster.Ready(waiting)
		cancel()
		if err == nil || ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) || !n.waits() {
			return err
		}
		n.log.Info("this node has been let in, and waits for its first copy of what the others know", "error", err)
	}
}

// firstStart waits for the state and makes what an instance must have. A node of several that finds no majority goes on with
// what it has: its lives can be watched, and changes are refused until the others are there.
func (n *node) firstStart(ctx context.Context, s show) error {
	err := n.electedOrCopied(ctx)
	ready, cancel := context.WithTimeout(ctx, electing)
	defer cancel()
	switch servers := len(n.cluster.Servers()); {
	case err != nil && servers > 1 && n.cluster.Index() > 0 && n.cluster.Err() == nil && ctx.Err() == nil:
		n.log.Error("no majority of the nodes is in reach: this one goes on with what it knows, and changes are refused", "error", err)
		return n.identify(ready)
	case err != nil:
		return err
	}
	password, err := n.auth.Root(ready, string(n.cfg.RootPassword))
	if password != "" {
		s.root(n.httpAt.Addr(), password)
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
func (n *node) identify(ctx context.Context) error {
	namespace, err := n.catalog.Secret(ctx, "lives.namespace", uuid.NewString)
	if err != nil {
		return fmt.Errorf("find out the UUIDs of the configuration's lives: %w", err)
	}
	n.cfg.Identify(uuid.MustParse(namespace))
	return nil
}
