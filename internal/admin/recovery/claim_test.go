package recovery

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/backup"
	"shoal/internal/catalog/auth"
	"shoal/internal/storage/blob"
	"shoal/internal/testkit/assert"
)

func TestClaimNeedsTheRequestedDisk(t *testing.T) {
	dir, log, reg := t.TempDir(), slog.New(slog.DiscardHandler), prometheus.NewRegistry()
	media, err := blob.Open(dir, blob.DefaultConfig(), log, reg)
	assert.NoError(t, err)
	store := NewStore(backup.Target{Data: dir}, nil, log)
	a := auth.New(auth.Options{Config: auth.DefaultConfig(), Log: log, Metrics: reg})
	if err := store.CheckClaim(t.Context(), a, "new password", media); err != nil {
		t.Errorf("with no disk requested: %v", err)
	}
	assert.NoError(t, os.WriteFile(filepath.Join(dir, "recordings-disk"), nil, 0o600))
	err = store.CheckClaim(t.Context(), a, "new password", media)
	if err == nil || !strings.Contains(err.Error(), "disk is missing") || !strings.Contains(err.Error(), "admin_password") {
		t.Errorf("with the disk missing: %v, want the cause and a way to log in", err)
	}
}
