package main

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
)

func TestBackupReportsOmittedMedia(t *testing.T) {
	cfg, file := apptest.Config(t), filepath.Join(t.TempDir(), "backup")
	apptest.Start(t, cfg)
	for _, tt := range []struct {
		args  []string
		warns bool
	}{
		{[]string{"backup", file, "--recordings", "--data", cfg.Data}, false},
		{[]string{"backup", file, "--no-music", "--data", cfg.Data}, true},
		{[]string{"backup", "-", "--data", cfg.Data}, true},
		{[]string{"backup", file, "--data", cfg.Data}, true},
		{[]string{"restore", file, "--data", t.TempDir()}, true},
	} {
		if status, _, stderr := shoal(t, tt.args...); status != 0 || strings.Contains(stderr, "music") != tt.warns {
			t.Errorf("shoal %v: status %d, stderr %q", tt.args, status, stderr)
		}
	}
}

func TestRestoreSetsNewPassword(t *testing.T) {
	old, file := apptest.Config(t), filepath.Join(t.TempDir(), "backup")
	apptest.Start(t, old)
	shoal(t, "backup", file, "--data", old.Data)
	cfg := apptest.Config(t)
	status, stdout, stderr := shoal(t, "restore", file, "--new-password", "--data", cfg.Data)
	if status != 0 {
		t.Fatalf("status %d: %s", status, stderr)
	}
	printed := strings.Fields(stdout)
	n := apptest.Start(t, cfg)
	for password, want := range map[string]int{printed[len(printed)-1]: http.StatusOK, apptest.RootPassword: http.StatusUnauthorized} {
		body := fmt.Sprintf(`{"username":"root","password":%q}`, password)
		response, err := http.Post(n.URL+"/api/v1/shoal/session", "application/json", strings.NewReader(body))
		assert.NoError(t, err)
		response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("logging in with %q: got %d, want %d", password, response.StatusCode, want)
		}
	}
}
