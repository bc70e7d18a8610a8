// Package watchdog reports the node's readiness and health to systemd, as in sd_notify(3). It does
// nothing unless the unit has Type=notify or WatchdogSec.
package watchdog

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"shoal/internal/sys/retry"
)

// startTimeout is how long startup may go without a call of Progress before the pings to systemd
// stop. Pings must be sent even before Ready is called: a node that joins a cluster starts again
// within the same process, so systemd already expects pings during that second startup.
const startTimeout = 30 * time.Minute

// pingsPerTimeout lets several checks in a row fail before systemd restarts the service.
const pingsPerTimeout = 6

// Check returns an error, or blocks, if the process should be restarted.
type Check func(context.Context) error

// Watchdog pings systemd for as long as the process is healthy.
type Watchdog struct {
	log    *slog.Logger
	notify func(state string) error
	check  atomic.Pointer[Check] // nil until Ready
	cancel context.CancelFunc

	lastProgressAt atomic.Pointer[time.Time] // when the start began or last reported progress
}

// Start starts pinging at a rate derived from the systemd unit's WatchdogSec. The caller must call
// Stop.
func Start(log *slog.Logger) *Watchdog {
	const unsetEnvironment = false // keep systemd's variables for later calls
	timeout, err := daemon.SdWatchdogEnabled(unsetEnvironment)
	if err != nil {
		log.Warn("ignoring invalid systemd watchdog settings", "error", err)
	}
	return start(log, timeout, func(state string) error {
		_, err := daemon.SdNotify(unsetEnvironment, state)
		return err
	})
}

func start(log *slog.Logger, timeout time.Duration, notify func(string) error) *Watchdog {
	ctx, cancel := context.WithCancel(context.Background())
	w := &Watchdog{log: log, notify: notify, cancel: cancel}
	w.lastProgressAt.Store(new(time.Now()))
	if interval := timeout / pingsPerTimeout; interval > 0 {
		go w.run(ctx, interval)
	}
	return w
}

// Progress shows what a slow start is doing in "systemctl status", and extends its time limits.
// Without the extension, systemd would kill a slow migration, which would then start over and never
// finish.
func (w *Watchdog) Progress(activity string) {
	w.lastProgressAt.Store(new(time.Now()))
	w.send(fmt.Sprintf("STATUS=%s\nEXTEND_TIMEOUT_USEC=%d", activity, startTimeout.Microseconds()))
}

// Ready tells systemd that the service has started. From then on, a ping is sent only if the given
// check passes.
func (w *Watchdog) Ready(check Check) {
	w.check.Store(&check)
	w.send("STATUS=") // clears the text that Progress has set
	w.send(daemon.SdNotifyReady)
}

// Stop ends the pings. It does not wait for a running check, which may be deadlocked.
func (w *Watchdog) Stop() { w.cancel() }

// run pings systemd at each interval while the process is healthy. After Ready, healthy means that
// the check passes. Before Ready, it means that startup has made progress within startTimeout.
func (w *Watchdog) run(ctx context.Context, interval time.Duration) {
	for range retry.Poll(ctx, interval) {
		var err error
		if check := w.check.Load(); check != nil {
			err = (*check)(ctx)
		} else if time.Since(*w.lastProgressAt.Load()) > startTimeout {
			err = context.DeadlineExceeded
		}
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			w.log.Error("health check failed; systemd will restart the node if this persists", "error", err)
		default:
			w.send(daemon.SdNotifyWatchdog)
		}
	}
}

func (w *Watchdog) send(state string) {
	if err := w.notify(state); err != nil {
		w.log.Warn("failed to notify systemd", "state", state, "error", err)
	}
}
