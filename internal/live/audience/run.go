package audience

import (
	"context"
	"log/slog"
	"time"
)

const (
	// flushInterval is the interval at which views are stored, in one write for all videos.
	flushInterval = time.Minute
	// flushTimeout is the timeout for that write.
	flushTimeout = 2 * time.Second
)

// ViewStore stores views; catalog.Catalog implements it.
type ViewStore interface {
	AddViews(ctx context.Context, views map[string]int64) error
}

// Run saves new views in the store once a minute, and once more when ctx ends. Views that could not
// be stored are retried.
func (a *Audience) Run(ctx context.Context, store ViewStore, log *slog.Logger) error {
	tick := time.NewTicker(flushInterval)
	defer tick.Stop()
	for running := true; running; {
		select {
		case <-ctx.Done():
			running = false
		case <-tick.C:
		}
		views := a.TakeViews(time.Now())
		if len(views) == 0 {
			continue
		}
		// The last write happens after ctx has ended, so it must not inherit the cancellation.
		writeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTimeout)
		if err := store.AddViews(writeCtx, views); err != nil {
			log.Warn("failed to save view counts; retrying", "videos", len(views), "error", err)
			a.RestoreViews(views)
		}
		cancel()
	}
	return nil
}
