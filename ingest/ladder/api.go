package ladder

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/api"
	"shoal/internal/api/payload"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

const (
	settingName = "ladder"
	// overloadDelay is how long to wait before restarting a rung (a lower quality) that fell
	// behind, so that players do not keep switching to it.
	overloadDelay = 5 * time.Minute
)

type setting = payload.LadderSetting

// Declaration declares that the setting publishes nothing that the stream does not.
var Declaration = streamconfig.Declare[setting](settingName)

// promise declares the health check that each lower quality is produced in real time. A failure is
// only a warning (the true argument).
var promise = &jobs.Promise{Check: "qualities", Failed: jobs.NewReason("quality_failed", true)}

// Register adds a job for each of a stream's rungs (lower qualities), and returns the setting's
// routes. onDropped is called when a rung has fallen behind.
func (l *Ladder) Register(s *jobs.Supervisor, reg prometheus.Registerer, onDropped func(context.Context, media.LiveID)) api.Routes {
	dropped := prometheus.NewCounter(prometheus.CounterOpts{
		Name: "shoal_ladder_overloads_total", Help: "Transcoded renditions that were dropped because they fell behind.",
	})
	reg.MustRegister(dropped, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "shoal_ladder_rungs", Help: "Renditions that this node is transcoding.",
	}, func() float64 { return float64(l.opts.Worker.Running()) }))
	jobs.Register(s, jobs.Spec[setting]{
		Name: settingName, OnIngestNode: true, Promise: promise,
		// Split creates one job for each size, so Label and Run get a setting with a single size.
		Label: func(s setting) string { return fmt.Sprint(s.Sizes[0], "p") },
		Split: func(s setting) map[string]setting {
			rungs := map[string]setting{}
			for _, size := range s.Sizes {
				rungs[fmt.Sprint(size, "p")] = setting{Sizes: []int64{size}}
			}
			return rungs
		},
		Run: func(ctx context.Context, job *jobs.Job, s setting) error {
			// The supervisor calls Run again after a failure, and the status still has its reason.
			if job.Status().Reason == "overloaded" {
				_ = retry.Sleep(ctx, overloadDelay)
			}
			err := l.Run(ctx, job.Stream, int(s.Sizes[0]), job)
			if errors.Is(err, ErrOverloaded) {
				dropped.Inc()
				onDropped(ctx, job.Stream)
			}
			return jobs.WithReason(err, map[string]error{"overloaded": ErrOverloaded, "no_worker": ErrNoWorker})
		},
	})
	return api.Setting[setting, setting, setting]{
		Name: settingName, Summary: "transcoded renditions", Grant: api.NoGrant,
		Save: func(_ context.Context, _ api.SettingRequest, in setting, _ *setting) (setting, error) {
			return setting{Sizes: slices.Compact(slices.Sorted(slices.Values(in.Sizes)))}, nil
		},
	}
}
