package app

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"path/filepath"

	"shoal/cluster/agent"
	"shoal/cluster/backup"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/federation/follows"
	"shoal/internal/config"
	"shoal/internal/storage/replica"
)

// Restore fills the empty data directory of cfg from a backup, as a new cluster of one node.
func Restore(ctx context.Context, cfg *config.Config, version string, r io.Reader) (backup.Restored, error) {
	return backup.Restore(ctx, r, restoreTarget(cfg, version))
}

// restoreTarget describes this node's data directory and schema to package backup.
func restoreTarget(cfg *config.Config, version string) backup.Target {
	reg := commands(version)
	self := members.Node{Name: cmp.Or(cfg.Cluster.Name, filepath.Base(cfg.Data)), Role: members.Media}
	return backup.Target{
		Data: cfg.Data, Recordings: "recordings", Pictures: "posters", Registry: reg, Adopt: prepareRestored,
		Self: agent.WithVersions(self, reg), Log: slog.New(slog.DiscardHandler),
	}
}

// backupRoutes returns the routes that download a backup and upload a backup to restore. The
// restore is completed at the next start.
func (n *services) backupRoutes() *backup.Routes {
	return &backup.Routes{
		Write: n.admin().Backup, Target: restoreTarget(n.cfg, n.opts.Version), Restart: n.requestRestart,
		IsNew: func(ctx context.Context) (bool, error) {
			settings, settingsErr := n.catalog.Settings(ctx)
			pristine, err := n.catalog.IsPristine(ctx)
			return pristine && !settings.SetUp && !n.agent.Joined() && !n.agent.Several(), errors.Join(settingsErr, err)
		},
	}
}

// prepareRestored adapts a restored database to its new cluster. It forgets the replicas of
// recordings on the old cluster's nodes, and marks the instance's domain as unconfirmed.
func prepareRestored(ctx context.Context, p state.Proposer, r state.Reader, removed []members.Node) error {
	for _, n := range removed {
		if err := replica.Forget(ctx, p, n.ID); err != nil {
			return err
		}
	}
	return follows.New(p, r).Doubt(ctx) // marks the domain as unconfirmed
}
