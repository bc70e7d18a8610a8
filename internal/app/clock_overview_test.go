//go:build linux

package app_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"shoal/internal/admin/alerts"
	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/config"
)

// TestConfirmedClockLeavesOverview also restarts the node, with the machine's own boot ID and uptime.
func TestConfirmedClockLeavesOverview(t *testing.T) {
	t.Parallel()
	cfg := apptest.Config(t)
	options := app.Options{
		IsClockCorrect: func() bool { return false },
		Doctor: func(context.Context, *config.Config, bool) []alerts.Problem {
			return []alerts.Problem{{Kind: alerts.DoctorCheck, Check: alerts.ClockCheck}, {Kind: alerts.DoctorCheck, Check: "disk"}}
		},
	}
	node := apptest.StartWithOptions(t, cfg, options)
	admin := logInAsRoot(t, node)
	expectWarning := func(want bool, when string) {
		t.Helper()
		var overview struct{ Problems []alerts.Problem }
		lists := func(check string) bool {
			return slices.ContainsFunc(overview.Problems, func(p alerts.Problem) bool { return p.Check == check })
		}
		eventually.True(t, "the doctor's findings", func() bool {
			overview.Problems = nil
			admin.must("GET", "/problems", "", &overview)
			return lists("disk")
		})
		if got := lists(alerts.ClockCheck); got != want {
			t.Errorf("%s, the warning about the clock is listed: %t, want %t", when, got, want)
		}
	}
	expectWarning(true, "before the confirmation")
	admin.must("POST", "/problems/confirm-clock", fmt.Sprintf(`{"time": %q}`, time.Now().Format(time.RFC3339)), nil)
	expectWarning(false, "after the confirmation")

	node.Stop()
	admin = logInAsRoot(t, apptest.StartWithOptions(t, cfg, options))
	expectWarning(false, "after a restart")
}
