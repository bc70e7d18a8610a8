package app

import (
	"context"
	"errors"

	"shoal/internal/admin/netconfig"
	"shoal/internal/admin/startup"
	"shoal/internal/config"
)

// awaitWritable serves a page that names the fault for as long as the data directory is read-only.
// A node must not start there. Its database may lack the latest withdrawals of content, and
// applying them from the Raft log needs a writable disk.
func awaitWritable(ctx context.Context, cfg *config.Config, o Options) error {
	if !startup.IsReadOnly(cfg.Data) {
		return nil
	}
	o.Log.Error("data directory is read-only; serving a page until it is writable", "data", cfg.Data)
	n := newCore(netconfig.ConfirmedConfig(cfg), o, networkState{})
	defer n.Close()
	handler, err := startup.ReadOnlyHandler(n.health.HandleAlive, n.log)
	if err != nil {
		return err
	}
	if err := n.serveWithoutState(ctx, handler); err != nil {
		return errors.Join(startup.ErrReadOnly, err)
	}
	n.serve(untilCanceled("read-only disk", func(ctx context.Context) error {
		if startup.AwaitWritable(ctx, cfg.Data) != nil {
			return nil // ctx has ended
		}
		return ErrRestart // stops the group below, so that the node can start
	}))
	g := group{log: n.log, actors: n.servers}
	err = n.reportProgress(startup.ErrReadOnly.Error, func() error { return g.run(ctx, stopTimeout) })
	if errors.Is(err, ErrRestart) {
		return nil
	}
	return errors.Join(startup.ErrReadOnly, err)
}
