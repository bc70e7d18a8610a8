package app

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"shoal/cluster"
	"shoal/cluster/state"
	"shoal/federation/rest"
	"shoal/internal/catalog"
	"shoal/internal/config"
	"shoal/internal/sys/retry"
)

const (
	// leaderTimeout is how long a starting node looks for a leader before it serves local state.
	leaderTimeout = 1500 * time.Millisecond
	// catchUpTimeout is how long a starting node that has a leader waits for the changes it missed.
	catchUpTimeout = 30 * time.Second

	setupRetryDelay = time.Second
)

// setUpState waits for the replicated state and creates what every instance needs. A member of a
// cluster that has a copy of the state does not wait for quorum, and leaves the rest to finishSetup.
func (n *Node) setUpState(ctx context.Context) error {
	ctx = cluster.WaitForDisk(ctx)
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	if n.agent.Several() && n.cluster.Index() > 0 {
		go n.limitWait(waiting, cancel)
	}
	err := n.cluster.Ready(waiting)
	ready := err == nil
	if ready {
		err = n.createDefaults(ctx)
	}
	if err == nil || ctx.Err() != nil || n.cluster.Err() != nil || !n.agent.Several() || n.cluster.Index() == 0 {
		return err
	}
	if ready && !isTemporary(err) {
		return err
	}
	n.setupPending = true
	if n.cluster.Quorum() {
		n.log.Warn("cluster is slow to respond; starting with local state", "error", err)
	} else {
		n.log.Warn("no quorum; starting with local state",
			"available", "playback, stream keys, login, going live", "unavailable", "other changes")
	}
	// A node that was stopped while it received its first copy may still lack the namespace.
	return retrySetup(ctx, n.identify)
}

// limitWait calls giveUp when the node has no leader in time, or takes too long to catch up.
func (n *Node) limitWait(ctx context.Context, giveUp func()) {
	defer giveUp()
	limit := time.After(catchUpTimeout)
	for check := time.After(leaderTimeout); ; check = time.After(leaderTimeout / 10) {
		select {
		case <-check:
			if !n.cluster.Quorum() {
				return
			}
		case <-limit:
			return
		case <-ctx.Done():
			return
		}
	}
}

// setupActivity describes what setUpState is waiting for.
func (n *Node) setupActivity() string {
	switch s := n.cluster.Status(); {
	case s.DiskFull:
		return "waiting for free disk space"
	case s.Migrating:
		return "migrating the database"
	case s.Stalled || len(s.Servers) == 1:
		return "writing to the disk"
	case s.Quorum:
		return "copying the cluster's state"
	}
	return "waiting for the other nodes"
}

// finishSetup commits the configured streams once a node that started without quorum has one.
func (n *Node) finishSetup(ctx context.Context) error {
	err := n.cluster.Ready(ctx)
	if err == nil {
		err = retrySetup(ctx, n.commitConfig)
	}
	if err != nil && ctx.Err() == nil { // not worth stopping the streams that run by now
		n.log.Error("failed to apply the configured streams", "error", err)
	}
	<-ctx.Done()
	return nil
}

// retrySetup repeats step for as long as the cluster cannot commit it.
func retrySetup(ctx context.Context, step func(context.Context) error) error {
	for {
		err := step(ctx)
		if !isTemporary(err) || errors.Is(err, cluster.ErrRemoved) {
			return err
		}
		if retry.Sleep(ctx, setupRetryDelay) != nil {
			return err
		}
	}
}

func isTemporary(err error) bool {
	return errors.Is(err, state.ErrUnavailable) || errors.Is(err, state.ErrUnknownOutcome)
}

// createDefaults creates the root user and the configured streams.
func (n *Node) createDefaults(ctx context.Context) error {
	password, err := n.auth.Root(ctx, string(n.cfg.RootPassword))
	if password != "" && n.opts.OnRootCreated != nil {
		n.opts.OnRootCreated(n.Addr("http"), password)
	}
	if err != nil {
		return err
	}
	if err := n.identify(ctx); err != nil {
		return err
	}
	return n.commitConfig(ctx)
}

// commitConfig commits the configured streams. In a cluster it also creates the secrets that a
// login and the studio need, because their first use may come without quorum.
func (n *Node) commitConfig(ctx context.Context) error {
	if err := provision(ctx, n.cfg, n.catalog, n.cluster); err != nil || !n.agent.Several() {
		return err
	}
	if _, err := rest.OAuthClient(ctx, n.catalog); err != nil {
		return fmt.Errorf("create OAuth client: %w", err)
	}
	return n.auth.CreateSecrets(ctx)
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
