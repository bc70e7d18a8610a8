package app

import (
	"context"
	"sync"
	"time"

	"shoal/internal/admin/startup"
	"shoal/internal/sys/retry"
)

func (n *database) newStartup() *startup.State {
	return &startup.State{
		Config:        n.cfg,
		Agent:         n.agent,
		Catalog:       n.catalog,
		Queue:         n.queue,
		Auth:          n.auth,
		Sharing:       n.sharing,
		Log:           n.log,
		OnRootCreated: n.opts.OnRootCreated,
		HTTPAddr:      n.Addr("http"),
	}
}

// setUpState prepares the replicated state. Other nodes can connect over TCP meanwhile.
func (n *database) setUpState(ctx context.Context) error {
	if err := n.startup.RecordPromotion(); err != nil {
		return err
	}
	stop, err := n.serveCarrierEarly(ctx)
	if err != nil {
		return err
	}
	defer stop()
	n.setupPending, err = n.startup.Prepare(ctx)
	return err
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
