package rollout

import (
	"context"
	"crypto/rand"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/firmware/helper"
	"shoal/firmware/update"
	"shoal/internal/sys/obs"
	"shoal/internal/sys/retry"
)

const healthReportInterval = time.Second

// Trial postpones database migrations while a newly installed version is on trial, which means that
// the board may still roll back. During the trial, it reports the node's health to the helper.
type Trial struct {
	helper   update.Client
	log      *slog.Logger
	released atomic.Bool
}

// NewTrial returns a Trial that holds migrations until Run releases them.
func NewTrial(h *helper.Client, log *slog.Logger, metrics prometheus.Registerer) *Trial {
	t := &Trial{helper: update.Client{Helper: h}, log: log}
	obs.Must(metrics).GaugeFunc("shoal_update_migrations_held", "1 until shoal-helper confirms that the running version is not on trial.",
		func() float64 { return obs.OneIf(t.Held()) })
	return t
}

// Held reports whether migrations are still held back. They are held while a rollback is possible,
// because the previous release would have to open the node's data.
func (t *Trial) Held() bool { return !t.released.Load() }

// Run sends the result of the health check to the helper until the trial ends. It then retries the
// migration until it succeeds. It returns early if ctx ends.
func (t *Trial) Run(ctx context.Context, checkHealth, migrate func(context.Context) error) {
	// The instance ID is new at each start of the node. The helper commits an update only after the
	// node has been healthy for a while, and a new ID makes that wait start over.
	instance := rand.Text()
	var lastError string
	for {
		var err error
		if t.Held() {
			err = t.report(ctx, instance, checkHealth)
		}
		if !t.Held() {
			if err = migrate(ctx); err == nil {
				return
			}
		}
		if err != nil && ctx.Err() == nil && err.Error() != lastError {
			lastError = err.Error()
			t.log.Warn("migrations are postponed; retrying", "error", err)
		}
		if retry.Sleep(ctx, healthReportInterval) != nil {
			return
		}
	}
}

// report sends the node's health to the helper, or releases the migrations if the trial has ended.
func (t *Trial) report(ctx context.Context, instance string, checkHealth func(context.Context) error) error {
	// The health check may use a whole callTimeout. The second one leaves time to report its result.
	ctx, cancel := context.WithTimeout(ctx, 2*callTimeout)
	defer cancel()
	s, err := t.helper.Status(ctx)
	if err != nil {
		return err
	}
	if !s.Trial {
		t.released.Store(true)
		return nil
	}
	probeCtx, cancelProbe := context.WithTimeout(ctx, callTimeout)
	defer cancelProbe()
	h := update.Health{Instance: instance}
	if err := checkHealth(probeCtx); err != nil {
		h.Problem = err.Error()
	}
	return t.helper.Report(ctx, h)
}
