package watchdog

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestPings(t *testing.T) {
	const timeout = 2 * time.Minute
	hang := func(ctx context.Context) error { <-ctx.Done(); return nil }
	synctest.Test(t, func(t *testing.T) {
		var pings, extensions atomic.Int32
		w := start(slog.New(slog.DiscardHandler), timeout, func(state string) error {
			if state == "WATCHDOG=1" {
				pings.Add(1)
			}
			if state == "STATUS=migrating\nEXTEND_TIMEOUT_USEC=1800000000" {
				extensions.Add(1)
			}
			return nil
		})
		defer w.Stop()
		want := func(when string, count int32) {
			t.Helper()
			synctest.Wait()
			pings.Store(0)
			time.Sleep(timeout)
			synctest.Wait()
			if got := pings.Load(); got != count {
				t.Errorf("%s: %d pings within the timeout, want %d", when, got, count)
			}
		}
		want("starting", pingsPerTimeout)
		time.Sleep(startTimeout)
		want("stuck while starting", 0)
		w.Progress("migrating")
		want("slow start", pingsPerTimeout)
		if extensions.Load() != 1 {
			t.Error("progress did not extend systemd's start timeout")
		}
		w.Ready(func(context.Context) error { return nil })
		want("healthy", pingsPerTimeout)
		w.Ready(func(context.Context) error { return errors.New("database is damaged") })
		want("failed", 0)
		w.Ready(func(context.Context) error { return nil })
		want("recovered", pingsPerTimeout)
		w.Ready(hang)
		want("deadlocked", 0)
	})
}
