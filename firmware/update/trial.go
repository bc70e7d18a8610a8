package update

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// maxReportGap is the longest allowed gap between health reports. A longer gap restarts the healthy
// period.
const maxReportGap = 30 * time.Second

// healthGate decides from the node's reports whether it has been healthy for settleTime without a
// break. It is used during a trial: the first boot of an updated root partition (slot), which is
// then either committed (made permanent) or rolled back.
type healthGate struct {
	settleTime               time.Duration
	instance                 string    // Health.Instance of the last report
	healthySince, lastReport time.Time // healthySince is zero while the node is unhealthy
	problem                  string    // why the slot cannot be committed yet
}

// observe records the node's health and reports whether the slot can be committed.
func (g *healthGate) observe(h Health, now time.Time) bool {
	const maxProblemBytes = 500
	switch {
	case h.Problem != "":
		g.healthySince, g.problem = time.Time{}, h.Problem[:min(len(h.Problem), maxProblemBytes)]
	case g.healthySince.IsZero() || h.Instance != g.instance || now.Sub(g.lastReport) > maxReportGap:
		// A new healthy period starts, because the node was unhealthy before, has restarted (its
		// Instance differs), or was silent for too long. The problem is set in advance, as the
		// reason to show if the trial times out before this period is long enough.
		g.healthySince, g.problem = now, fmt.Sprintf("Shoal did not stay healthy for %v", g.settleTime)
	}
	g.instance, g.lastReport = h.Instance, now
	return !g.healthySince.IsZero() && now.Sub(g.healthySince) >= g.settleTime
}

// runTrial commits the running slot once the node has been healthy for long enough. If that does
// not happen within TrialTimeout, it marks the slot bad and reboots.
func (in *Installer) runTrial(ctx context.Context) error {
	if in.lastRecord().State == RolledBack {
		// The helper has restarted during a rollback. Finish that, because the slot may be marked
		// bad already and must not be committed.
		return in.rollBack(ctx)
	}
	deadline := time.NewTimer(in.opts.TrialTimeout)
	defer deadline.Stop()
	gate := healthGate{settleTime: in.opts.TrialSettle, problem: "Shoal did not start"}
	network := networkCheck{installer: in, required: in.lastRecord().Network}
	for {
		select {
		case h := <-in.health:
			// Report a lost network in preference to the node's own problem, which in a cluster is
			// often only a consequence of it.
			h.Problem = cmp.Or(network.problem(ctx), h.Problem)
			if !gate.observe(h, time.Now()) {
				continue
			}
			err := in.commit(ctx)
			if err == nil {
				return nil
			}
			in.opts.Log.Error("failed to mark the slot good; retrying", "error", err)
			gate.problem = err.Error()
		case <-deadline.C:
			in.setState(RolledBack, Errorf(CodeUnhealthy,
				"The new version was not healthy within %v, and the board returned to the previous version: %s",
				in.opts.TrialTimeout, gate.problem))
			return in.rollBack(ctx)
		case <-ctx.Done():
			return nil
		}
	}
}

// commit ends the trial. The node migrates its data as soon as it sees that the trial has ended, so
// everything that could still roll the slot back is disabled first.
func (in *Installer) commit(ctx context.Context) error {
	if err := in.markSlot(ctx, "mark-good"); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(in.opts.Root, committedMarker), nil, 0o644); err != nil {
		return err
	}
	in.mu.Lock()
	in.onTrial = false
	in.mu.Unlock()
	in.setState(Committed, nil)
	return nil
}

func (in *Installer) rollBack(ctx context.Context) error {
	if err := in.markSlot(ctx, "mark-bad"); err != nil {
		// Reboot anyway. Each reboot uses up one of the slot's boot attempts, so the board still
		// falls back in the end.
		in.opts.Log.Error("failed to mark the slot bad", "error", err)
	}
	if _, err := in.opts.Run(ctx, "systemctl", "reboot"); err != nil && ctx.Err() == nil {
		return fmt.Errorf("reboot into the previous slot: %w", err)
	}
	return nil
}
