package app

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/google/uuid"

	"shoal/cluster"
	"shoal/cluster/agent"
	"shoal/federation/rest"
	"shoal/internal/admin/recovery"
	"shoal/internal/catalog"
	"shoal/internal/config"
	"shoal/internal/live/broadcast"
	"shoal/internal/storage/replica"
	"shoal/internal/sys/retry"
)

// setUpState waits for the replicated state and calls prepareState.
// Without quorum, it sets n.setupPending, and finishSetup completes the work later.
func (n *database) setUpState(ctx context.Context) (err error) {
	if n.agent.Promoted() {
		last := recovery.Position{Generation: n.cluster.Generation() - 1, Index: n.cluster.Index(), Promoted: true}
		if err := recovery.MarkBehind(n.cfg.Data, last); err != nil {
			return fmt.Errorf("record the promotion: %w", err)
		}
	}
	stop, err := n.serveCarrierEarly(ctx)
	if err != nil {
		return err
	}
	defer stop()
	ctx = cluster.WithoutDiskTimeout(ctx)
	n.setupPending, err = n.agent.AwaitState(ctx, n.prepareState)
	if !n.setupPending {
		return err
	}
	// A node that was stopped while it received its first copy of the state may still lack the
	// namespace from which stream UUIDs are derived.
	return agent.RetryCommit(ctx, n.assignStreamIDs)
}

// finishSetup commits the configured streams on a node that started without quorum. It first waits
// for quorum.
func (n *database) finishSetup(ctx context.Context) {
	err := n.cluster.Ready(ctx)
	if err == nil {
		err = agent.RetryCommit(ctx, n.commitConfig)
	}
	if err != nil && ctx.Err() == nil { // only log it: stopping the node would end its streams
		n.log.Error("failed to apply the configured streams", "error", err)
	}
}

// prepareState completes a forced promotion, if there was one, and creates the initial data.
func (n *database) prepareState(ctx context.Context) error {
	if n.agent.Promoted() {
		if err := n.endPromotedSessions(ctx); err != nil {
			return fmt.Errorf("end broadcasts after promotion: %w", err)
		}
	}
	err := n.removeLostVoter(ctx)
	if err != nil {
		return err
	}
	return n.createDefaults(ctx)
}

// removeLostVoter removes the voter that this node has taken over from, if there is one, and its
// copies of recordings. The streams in its configuration file are released later, by provision.
func (n *database) removeLostVoter(ctx context.Context) error {
	id, err := n.agent.RemoveLostVoter(ctx)
	if id == "" {
		return err
	}
	return replica.Forget(ctx, n.cluster, id)
}

func (n *database) endPromotedSessions(ctx context.Context) error {
	if err := keepUnsavedSessions(ctx, n.catalog); err != nil {
		return err
	}
	sessions, err := n.catalog.OpenSessions(ctx)
	if err != nil {
		return err
	}
	var open []string
	for _, s := range sessions {
		open = append(open, s.UUID)
	}
	return broadcast.CommitPendingEnds(filepath.Join(n.cfg.Data, "cluster"), open, func(finished []string) error {
		return n.catalog.EndPromotedSessions(ctx, n.cluster.Now(), finished)
	})
}

// createDefaults creates the root user and the configured streams.
func (n *database) createDefaults(ctx context.Context) error {
	password, err := n.auth.EnsureRoot(ctx, string(n.cfg.RootPassword))
	if password != "" && n.opts.OnRootCreated != nil {
		n.opts.OnRootCreated(n.Addr("http"), password)
	}
	if err != nil {
		return err
	}
	err = n.sharing.SetDefault(ctx)
	if err != nil { // the node must start even on a full disk, or beside an older release
		n.log.Warn("failed to set the default sharing mode", "error", err)
	}
	if err := n.assignStreamIDs(ctx); err != nil {
		return err
	}
	return n.commitConfig(ctx)
}

// commitConfig commits the configured streams. In a cluster it also creates the secrets that a
// login and the studio need, because their first use may come without quorum.
func (n *database) commitConfig(ctx context.Context) error {
	if err := provision(ctx, n.cfg, n.catalog, n.cluster); err != nil {
		return err
	}
	if !n.agent.Several() {
		return nil
	}
	if _, err := rest.OAuthClient(ctx, n.catalog); err != nil {
		return fmt.Errorf("create OAuth client: %w", err)
	}
	return n.auth.CreateSecrets(ctx)
}

// assignStreamIDs assigns UUIDs to the configured streams.
func (n *database) assignStreamIDs(ctx context.Context) error {
	namespace, err := n.catalog.Secret(ctx, "lives.namespace", uuid.NewString)
	if err != nil {
		return fmt.Errorf("assign UUIDs to configured streams: %w", err)
	}
	n.cfg.AssignStreamIDs(uuid.MustParse(namespace))
	return nil
}

// provision commits a node's configured streams, and converts the streams that were configured on
// removed nodes into ordinary streams.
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
	err := cat.UndeclareOrphans(ctx, nodes)
	if err == nil {
		err = cat.Provision(ctx, node.Status().ID, lives)
	}
	if err != nil {
		return fmt.Errorf("set up configured streams: %w", err)
	}
	return nil
}

// progressInterval is how often a slow start reports what it is waiting for.
const progressInterval = 5 * time.Second

// reportProgress runs a start-up step that may take long on a slow SD card. While the step runs,
// reportProgress reports its current activity to the log and to Options.OnProgress.
func (n *core) reportProgress(activity func() string, step func() error) error {
	ctx, cancel := context.WithCancel(context.Background())
	var reporter sync.WaitGroup
	defer reporter.Wait()
	defer cancel()
	reporter.Go(func() {
		for range retry.Every(ctx, progressInterval) {
			current := activity()
			n.log.Info("still starting", "activity", current, "elapsed", time.Since(n.started).Round(time.Second))
			if n.opts.OnProgress != nil {
				n.opts.OnProgress(current)
			}
		}
	})
	return step()
}
