package app_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
)

// slowMigration is a log handler that delays the state machine when it begins a migration.
type slowMigration struct{ slog.Handler }

func (slowMigration) Enabled(context.Context, slog.Level) bool { return true }

func (slowMigration) Handle(_ context.Context, r slog.Record) error {
	if strings.HasPrefix(r.Message, "migrating schema") {
		time.Sleep(time.Minute)
	}
	return nil
}

func TestSlowFirstStart(t *testing.T) {
	cfg := apptest.Config(t)
	synctest.Test(t, func(t *testing.T) {
		var reports []string
		n, err := app.New(t.Context(), cfg, app.Options{
			Log:        slog.New(slowMigration{slog.DiscardHandler}),
			OnProgress: func(activity string) { reports = append(reports, activity) },
		})
		assert.NoError(t, err)
		n.Close()
		if len(reports) < 10 || !slices.Contains(reports, "migrating the database") {
			t.Errorf("progress reports: %q", reports)
		}
	})
}
