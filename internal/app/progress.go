package app

import (
	"context"
	"sync"
	"time"
)

// progressInterval is how often a slow start reports what it is waiting for.
const progressInterval = 5 * time.Second

// reportProgress runs a start-up step that may take long on a slow card, and reports its current
// activity to the log and to Options.OnProgress until it returns.
func (n *Node) reportProgress(activity func() string, step func() error) error {
	ctx, cancel := context.WithCancel(context.Background())
	var reporter sync.WaitGroup
	defer reporter.Wait()
	defer cancel()
	reporter.Go(func() {
		for ticks := time.Tick(progressInterval); ; {
			select {
			case <-ticks:
			case <-ctx.Done():
				return
			}
			current := activity()
			n.log.Info("still starting", "activity", current, "elapsed", time.Since(n.started).Round(time.Second))
			if n.opts.OnProgress != nil {
				n.opts.OnProgress(current)
			}
		}
	})
	return step()
}
