package audience

import (
	"context"
	"log/slog"
	"time"
)

const (
	// every is the interval at which views are stored, in one write for all videos.
	every = time.Minute
	// handing is the timeout for that write.
	handing = 2 * time.Second
)

// Book stores views; catalog.Catalog implements it.
type Book interface {
	AddViews(ctx context.Context, views map[string]int64) error
}

// Run stores new views in b once a minute, and a last time when ctx ends. Views that could not be
// stored are retried.
func (a *Audience) Run(ctx context.Context, b Book, log *slog.Logger) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for going := true; going; {
		select {
		case <-ctx.Done():
			going = false
		case <-tick.C:
		}
		views := a.Take(time.Now())
		if len(views) == 0 {
			continue
		}
		write, cancel := context.WithTimeout(context.WithoutCancel(ctx), handing)
		if err := b.AddViews(write, views); err != nil {
			log.Warn("failed to save view counts; retrying", "videos", len(views), "error", err)
			a.GiveBack(views)
		}
		cancel()
	}
	return nil
}
