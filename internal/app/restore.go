package app

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster"
	"shoal/cluster/admin"
	"shoal/cluster/agent"
	"shoal/cluster/backup"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/internal/admin/nodesettings"
	"shoal/internal/admin/recovery"
	"shoal/internal/admin/recovery/restrictions"
	"shoal/internal/admin/startup"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/config"
	"shoal/internal/storage/objects"
)

// Restore fills the empty data directory of cfg from a backup, as a new cluster of one node.
func Restore(ctx context.Context, cfg *config.Config, version string, r io.Reader) (backup.Restored, error) {
	return backup.Restore(ctx, r, restoreTarget(cfg, version))
}

// WithTemporaryPassword returns a random password, and a context in which Restore gives it to root.
func WithTemporaryPassword(ctx context.Context, cfg *config.Config) (_ context.Context, password string, err error) {
	hasher := auth.New(auth.Options{Config: cfg.Auth, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry()})
	password = auth.NewPassword()
	hash, err := hasher.Hash(ctx, password)
	return recovery.WithLogin(ctx, recovery.Login{Hash: hash, Temporary: true}), password, err
}

// restoreTarget describes this node's data directory and schema to package backup.
func restoreTarget(cfg *config.Config, version string) backup.Target {
	reg := commands(version)
	self := members.Node{Name: cmp.Or(cfg.Cluster.Name, filepath.Base(cfg.Data)), Role: members.Media}
	return backup.Target{
		Data: cfg.Data, Recordings: "recordings", Pictures: "posters", Registry: reg, Adopt: startup.PrepareRestored,
		Self: agent.WithVersions(self, reg), Log: slog.New(slog.DiscardHandler),
		// Assign the capture devices in the restored settings to this node.
		Inherit: func(ctx context.Context, p state.Proposer, r state.Reader, node string) error {
			return streamconfig.New(p, r).MoveDevices(ctx, node)
		},
		// Once the backup is unpacked, stage the node's own settings from it, and record that the
		// state may lack the changes made after the backup.
		Staged: func(dataDir string, s backup.Summary) error {
			if err := nodesettings.Stage(dataDir, s.Settings); err != nil {
				return err
			}
			return recovery.MarkBehind(dataDir, recovery.Position{Generation: s.Generation, Index: s.Index})
		},
	}
}

// openBackups opens the store of automatic backups. It does not need the replicated state.
func (n *core) openBackups() (*recovery.Store, error) {
	var bucket *objects.Bucket
	if n.cfg.S3.Endpoint != "" {
		var err error
		// Use a separate registry, because the client that transfers recordings registers the same
		// metrics in the node's.
		if bucket, err = objects.Open(n.cfg.S3.ClientConfig(), prometheus.NewRegistry()); err != nil {
			return nil, err
		}
		n.onClose(bucket.Close)
	}
	return recovery.NewStore(restoreTarget(n.cfg, n.opts.Version), bucket, n.log), nil
}

// attachBackups adds the automatic backups, and the routes that download and restore a backup. A
// restore is completed at the next start. At that start, attachBackups also applies the
// restrictions (withdrawn content and revoked access) that the backup has missed, and begins the
// administrator's review of the restored grants, such as keys and webhooks.
func (n *services) attachBackups(ctx context.Context) error {
	store, err := n.openBackups()
	if err != nil {
		return err
	}
	writer := n.backupAdmin()
	files := &backup.Routes{
		Write:      writer.Backup,
		WriteState: writer.BackupState,
		Target:     restoreTarget(n.cfg, n.opts.Version),
		Restart:    n.requestRestart,
		IsNew:      n.startup.IsNew,
	}
	n.backups = recovery.NewScheduler(store, recovery.Source{
		Node: n.agent.ID(), Index: n.cluster.Index, IsNew: n.startup.IsNew, DiskErr: n.store.Err, WorksOffline: n.venue.QueuesChanges,
		Write: writer.BackupState,

		BucketWaits: n.bucketUploadsWait,
		Generation:  n.cluster.Generation(),
		State: restrictions.Target{
			Reader:           n.queue,
			Catalog:          n.catalog,
			SiteConfig:       n.siteConfig,
			Grants:           n.grants,
			Withdrawals:      n.withdrawalKinds(),
			HasQueuedChanges: n.offline.Pending,
			Log:              n.log,
		},
	})
	n.mount(recovery.Routes{Store: store, Files: files, Auth: n.auth})
	n.mount(n.backups)
	n.serve(task("backups", n.backups.Run))
	n.serve(task("restrictions", n.backups.KeepRestrictions))
	return n.reportProgress(func() string { return "checking privacy settings" }, func() error {
		ctx := cluster.WithoutDiskTimeout(ctx)
		knowsWithdrawals := n.backups.CatchUp(ctx)
		return n.review.Begin(ctx, knowsWithdrawals)
	})
}

// backupAdmin is an admin.Service that updates the list of restrictions before each backup. Without
// that list, restoring the backup would undo later withdrawals.
type backupAdmin struct {
	*admin.Service
	node *services
}

func (n *services) backupAdmin() backupAdmin { return backupAdmin{Service: n.admin(), node: n} }

func (a backupAdmin) Backup(ctx context.Context, w io.Writer, withRecordings bool) error {
	a.node.backups.PrepareBackup(ctx)
	return a.Service.Backup(ctx, w, withRecordings)
}

func (a backupAdmin) BackupState(ctx context.Context, w io.Writer) error {
	a.node.backups.PrepareBackup(ctx)
	return a.Service.BackupState(ctx, w)
}

// checkClaim keeps the first visitor of a new appliance from taking over an old recordings disk.
func (n *services) checkClaim(ctx context.Context, password string) error {
	return n.backups.Store.CheckClaim(ctx, n.auth, password, n.store)
}
