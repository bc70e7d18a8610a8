package app_test

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/config"
	"shoal/internal/network/listen"
	"shoal/internal/sys/damage"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/s3"
)

// stateBackup is the route of a backup without replays.
const stateBackup = "/backup?recordings=false"

// startOldMill starts a node, sets it up and stores a backup.
func startOldMill(t *testing.T, cfg *config.Config) (*apptest.Node, adminClient) {
	n := apptest.Start(t, cfg)
	c := logInAsRoot(t, n)
	c.must("PUT", "/setup", `{"instanceName":"Old Mill","replays":true}`, nil)
	c.must("POST", "/backups", "", nil)
	return n, c
}

func wantOldMill(t *testing.T, url string) {
	t.Helper()
	var node struct{ Name string }
	if logInAsRoot(t, &apptest.Node{URL: url}).must("GET", "/node", "", &node); node.Name != "Old Mill" {
		t.Errorf("the restored instance is called %q", node.Name)
	}
}

// startDamaged destroys a stopped node's database and log, and serves its recovery page.
func startDamaged(t *testing.T, cfg *config.Config) (c adminClient, code string) {
	for _, name := range []string{"log.db", "state.db"} {
		assert.NoError(t, os.WriteFile(filepath.Join(cfg.Data, "cluster", name), bytes.Repeat([]byte("damaged!"), 4096), 0o600))
	}
	_, err := app.New(t.Context(), cfg, app.Options{Log: slog.New(slog.DiscardHandler)})
	cause, ok := errors.AsType[*damage.Error](err)
	if !ok {
		t.Fatalf("got %v, want damage that cannot be repaired", err)
	}
	url, code := apptest.StartRecovery(t, cfg, cause)
	return adminClient{t, url, &http.Client{Transport: bearerToken("")}}, code
}

// bearerToken is a transport that sends an access token.
type bearerToken string

func (b bearerToken) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+string(b))
	return (&http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}).RoundTrip(r)
}

func passwordBody(password string) string { return fmt.Sprintf(`{"password":%q}`, password) }

func (c adminClient) unlock(password string) {
	c.Helper()
	var reply struct{ Token bearerToken }
	c.must("POST", "/recovery/unlock", passwordBody(password), &reply)
	c.client.Transport = reply.Token
}

func (c adminClient) wantError(code, method, path, body string) {
	c.Helper()
	if err := c.call(method, path, body, nil); err == nil || !strings.Contains(err.Error(), code) {
		c.Errorf("%s %s: got %v, want %s", method, path, err, code)
	}
}

// restorePath returns the route that restores the newest stored backup.
func (c adminClient) restorePath() string {
	c.Helper()
	var list struct{ Backups []struct{ ID string } }
	if c.must("GET", "/backups", "", &list); len(list.Backups) == 0 {
		c.Fatal("no stored backups")
	}
	return "/backups/" + list.Backups[0].ID + "/restore"
}

func TestRecoveryNeedsProof(t *testing.T) {
	t.Parallel()
	cfg := apptest.Config(t, "--https", "127.0.0.1:0", "--tls.local-ca")
	n, owner := startOldMill(t, cfg)
	var download []byte
	if owner.must("GET", "/backup?recordings=true", "", &download); bytes.Contains(download, []byte(".backups/")) {
		t.Error("a backup includes the stored backups")
	}
	// The client's paths are relative to /api/v1/shoal; the server redirects to the clean path.
	owner.must("POST", "/../users", `{"username":"mod","password":"moderator password","email":"mod@example.org","role":1}`, nil)
	owner.must("PUT", "/../users/me", `{"currentPassword":"`+apptest.RootPassword+`","password":"current password"}`, nil)
	owner.must("POST", "/backups", "", nil)
	stored := owner.restorePath()
	owner.wantError("restore_not_new", "POST", stored, "")
	n.Stop()

	c, code := startDamaged(t, cfg)
	for path, want := range map[string]int{"/healthz": 200, "/readyz": 503, "/w/video": 503, claimPath: 503, "/api/v1/shoal/backup": 503} {
		if got := status(t, c.url+path); got != want {
			t.Errorf("GET %s: got %d, want %d", path, got, want)
		}
	}
	c.wantError("recovery_locked", "PUT", "/backup", string(download[:4096]))
	c.wantError("recovery_locked", "POST", stored, "")
	c.wantError("recovery_locked", "POST", "/recovery/reset", "")
	c.wantError("recovery_locked", "GET", "/backups", "")
	expectedDisk := filepath.Join(cfg.Data, "recordings-disk")
	assert.NoError(t, os.WriteFile(expectedDisk, nil, 0o600))
	c.wantError("backups_unreadable", "POST", "/recovery/unlock", passwordBody("current password"))
	assert.NoError(t, os.Remove(expectedDisk))
	c.unlock("current password")
	for _, password := range []string{"", "moderator password", apptest.RootPassword} {
		c.wantError("recovery_denied", "POST", "/recovery/unlock", passwordBody(password))
	}
	for i := 0; !strings.Contains(fmt.Sprint(c.call("POST", "/recovery/unlock", passwordBody("guess"), nil)), "too_many_requests"); i++ {
		if i == 10 {
			t.Fatal("guesses are not rate-limited")
		}
	}
	var addresses struct{ HTTPS string }
	raw, err := os.ReadFile(filepath.Join(cfg.Data, listen.AddressesFile))
	assert.NoError(t, errors.Join(err, json.Unmarshal(raw, &addresses)))
	adminClient{t, "https://" + addresses.HTTPS, c.client}.unlock(code)
	c.wantError("backup_invalid", "PUT", "/backup", string(download[:4096]))
	c.restart("PUT", "/backup", string(download))
	// The backup's password has been replaced, so the last proof is root's temporary password.
	c.client = http.DefaultClient // without the recovery page's token
	c.wantError("invalid_grant", "POST", "/session", `{"username":"root","password":"`+apptest.RootPassword+`"}`)
	c.must("POST", "/session", `{"username":"root","password":"`+code+`"}`, nil)
	var site struct{ Instance struct{ Name string } }
	if c.must("GET", "/../config", "", &site); site.Instance.Name != "Old Mill" {
		t.Errorf("the restored instance is called %q", site.Instance.Name)
	}
	if kept, _ := filepath.Glob(filepath.Join(cfg.Data, "damaged-*", "cluster", "state.db")); len(kept) != 1 {
		t.Errorf("kept %q, want the damaged database", kept)
	}
}

func TestRecoveryWithSetupFile(t *testing.T) {
	t.Parallel()
	cfg := apptest.Config(t)
	apptest.Start(t, cfg).Stop()
	b := flash(t, "admin_password: from the card", "--data", cfg.Data)
	c, _ := startDamaged(t, b.cfg)
	c.wantError("recovery_denied", "POST", "/recovery/unlock", passwordBody(apptest.RootPassword))
	c.unlock("from the card")
	c.restart("POST", "/recovery/reset", "")
	b.url = c.url
	b.want("409", "POST", claimPath, passwordBody("a visitor's password"))
	b.awaitLog("The password of the user root was set.")
	b.wantLogin("from the card")
}

func TestOldRecordingsPreventClaim(t *testing.T) {
	t.Parallel()
	b := flash(t, "")
	assert.NoError(t, os.MkdirAll(filepath.Join(b.cfg.Data, "recordings", "7c9e6679-7425-40de-944b-e07fc1f90ae7"), 0o700))
	b.start()
	b.want("403", "POST", claimPath, passwordBody("a visitor's password"))
}

func TestRestoreFromBucket(t *testing.T) {
	t.Parallel()
	server := s3.Start(t)
	newCard := func() *config.Config {
		return apptest.Config(t, bucketFlags(server.URL())...)
	}
	old, _ := startOldMill(t, newCard())
	old.Stop()
	n := apptest.Start(t, newCard())
	c := logInAsRoot(t, n)
	c.restart("POST", c.restorePath(), "")
	wantOldMill(t, c.url)

	server.Kill()
	c = logInAsRoot(t, n)
	c.wantError("setting_locked", "PUT", "/storage/bucket", "{}")
	c.wantError("back up to the bucket", "POST", "/backups", "")
	if path := c.restorePath(); !strings.Contains(path, "disk") {
		t.Errorf("got %s, want a backup on the disk", path)
	}
	c.awaitProblem("backup_failed")
}

func TestDownloadedBackupCanBeRestored(t *testing.T) {
	t.Parallel()
	cfg := apptest.Config(t, "--cluster.listen", "127.0.0.1:0")
	n, c := startOldMill(t, cfg)
	c.must("POST", "/cluster/tokens", `{"role":"media","ttl":60}`, nil) // creates the cluster's CA
	n.Stop()
	c = logInAsRoot(t, apptest.Start(t, apptest.Config(t, "--data", cfg.Data)))
	var download []byte
	c.must("GET", "/backup", "", &download)
	if _, err := app.Restore(t.Context(), apptest.Config(t), "test", bytes.NewReader(download)); err != nil {
		t.Errorf("restore after the cluster port was turned off: %v", err)
	}

	recordings := filepath.Join(cfg.Data, "recordings")
	assert.NoError(t, os.Rename(recordings, recordings+".away"))
	c.wantError("recordings disk", "GET", "/backup", "")
	c.must("GET", stateBackup, "", &download)

	f, err := os.OpenFile(filepath.Join(cfg.Data, "cluster", "state.db"), os.O_WRONLY, 0)
	assert.NoError(t, err)
	defer f.Close()
	raw, err := os.ReadFile(f.Name())
	if err == nil {
		_, err = f.Write(bytes.ReplaceAll(raw, []byte("Old Mill"), []byte("Old Milm")))
	}
	assert.NoError(t, err)
	c.wantError("database_damaged", "GET", stateBackup+"&check=true", "")
	c.wantError("database_damaged", "GET", stateBackup, "")
}
