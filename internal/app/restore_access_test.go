package app_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
)

// TestRestoreIgnoresCallersLoginInBackup restores backups in which the new server's root is logged
// out or unknown. The caller's access is that on the new server, whatever the backup holds.
func TestRestoreIgnoresCallersLoginInBackup(t *testing.T) {
	t.Parallel()
	const password = "second password"
	logOutRoot := func(root, _ adminClient) { root.must("DELETE", "/session", "", nil) }
	for name, tt := range map[string]struct {
		beforeBackup func(root, second adminClient)
		newPassword  string
		isAutomatic  bool
		behindBy     time.Duration // the new server's clock, compared with the old one's
	}{
		"new password":       {newPassword: "a new password"},
		"root is logged out": {beforeBackup: logOutRoot},
		"automatic backup":   {beforeBackup: logOutRoot, isAutomatic: true},
		"clock is behind":    {behindBy: 40 * day},
		"root is deleted":    {beforeBackup: func(_, second adminClient) { second.must("DELETE", "/../users/1", "", nil) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			oldCfg := apptest.Config(t)
			old := apptest.StartWithClock(t, oldCfg, func() time.Time { return time.Now().Add(tt.behindBy) })
			s := logInAsRoot(t, old)
			s.must("PUT", "/setup", `{"instanceName":"Old Mill","replays":true}`, nil)
			s.must("POST", "/../users", `{"username":"second","password":"`+password+`","role":0}`, nil)
			second, err := tryLogin(t, s.url, "second", password)
			assert.NoError(t, err)
			s.must("POST", "/../videos/"+s.createStream()+"/token", "{}", nil) // creates the signing key
			if tt.beforeBackup != nil {
				tt.beforeBackup(s, second)
			}
			second.must("POST", "/backups", "", nil)
			backup := second.read(stateBackup)
			old.Stop()

			cfg := apptest.Config(t)
			if tt.isAutomatic {
				assert.NoError(t, os.Rename(filepath.Join(oldCfg.Data, "recordings"), filepath.Join(cfg.Data, "recordings")))
			}
			n := apptest.Start(t, cfg)
			root := logInAsRoot(t, n)
			root.client.Transport = rootPasswordHeader(tt.newPassword)
			if tt.isAutomatic {
				root.restart("POST", root.restorePath(), "")
			} else {
				root.restart("PUT", "/backup", backup)
			}

			_, err = tryLogin(t, n.URL, "second", password)
			assert.NoError(t, err)
			if tt.newPassword != "" {
				_, err = tryLogin(t, n.URL, "root", tt.newPassword)
				assert.NoError(t, err)
			}
		})
	}
}
