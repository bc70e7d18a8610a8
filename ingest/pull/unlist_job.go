package pull

import (
	"context"
	"log/slog"
	"time"

	"shoal/internal/sys/retry"
)

// unlistInterval is the interval between checks for pulled streams that must become unlisted. It also
// bounds each check.
const unlistInterval = 5 * time.Second

// UnlistJob repeats Unlister.Unlist, because a URL can also be saved later, on a node of the cluster
// that does not federate yet.
type UnlistJob struct {
	unlister  Unlister
	hasDomain bool
	log       *slog.Logger
	ready     chan struct{}
	isReady   bool
}

// NewUnlistJob returns a job. hasDomain says whether the instance's domain has been recorded.
func NewUnlistJob(u Unlister, hasDomain bool, log *slog.Logger) *UnlistJob {
	return &UnlistJob{unlister: u, hasDomain: hasDomain, log: log, ready: make(chan struct{})}
}

// Ready returns a channel that is closed after the first successful check. The node may then send
// activities.
func (j *UnlistJob) Ready() <-chan struct{} { return j.ready }

// Check unlists the pending streams once, and logs a failure. It must not be called during Run.
func (j *UnlistJob) Check(ctx context.Context) {
	timeoutCtx, cancel := context.WithTimeout(ctx, unlistInterval)
	defer cancel()
	neverFederated := !j.hasDomain && !j.isReady // no domain is recorded, and nothing was sent yet
	err := j.unlister.Unlist(timeoutCtx, neverFederated)
	switch {
	case err == nil && !j.isReady:
		j.isReady = true
		close(j.ready)
	case err != nil && ctx.Err() == nil:
		j.log.Warn("failed to unlist pulled streams; retrying", "error", err)
	}
}

// Run repeats Check until ctx ends.
func (j *UnlistJob) Run(ctx context.Context) {
	for range retry.Every(ctx, unlistInterval) {
		j.Check(ctx)
	}
}
