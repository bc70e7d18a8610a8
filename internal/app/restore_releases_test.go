package app_test

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestRestoreReleasedBackupsInBrowser restores, on the setup page, the backup that each release has
// written for package acceptance. CI runs one case.
func TestRestoreReleasedBackupsInBrowser(t *testing.T) {
	t.Parallel()
	const releaseInCI = "ca85ccd6a"
	archives, _ := filepath.Glob(filepath.Join(testenv.Path("internal/acceptance/testdata/compat"), "*", "files.zip"))
	if len(archives) == 0 {
		t.Fatal("no release has a backup")
	}
	for _, archive := range archives {
		for _, newPassword := range []string{"", "a new password"} {
			for _, behind := range []time.Duration{0, 400 * day} {
				dir := filepath.Dir(archive)
				release := filepath.Base(dir)
				t.Run(fmt.Sprintf("%s,new_password=%t,clock_behind=%t", release, newPassword != "", behind > 0), func(t *testing.T) {
					if release != releaseInCI || newPassword == "" || behind == 0 {
						testenv.SoakOnly(t)
					}
					restoreReleasedBackup(t, dir, newPassword, behind)
				})
			}
		}
	}
}

// readReleasedBackup returns a fixture's backup, and the UUIDs of its videos by name.
func readReleasedBackup(t *testing.T, dir string) (backup []byte, videos map[string]string) {
	archive, err := zip.OpenReader(filepath.Join(dir, "files.zip"))
	assert.NoError(t, err)
	defer archive.Close()
	backup, err = fs.ReadFile(archive, "backup")
	assert.NoError(t, err)
	text, err := os.ReadFile(filepath.Join(dir, "manifest.json"))
	assert.NoError(t, err)
	var manifest struct{ IDs map[string]string }
	assert.NoError(t, json.Unmarshal(text, &manifest))
	return backup, manifest.IDs
}

func restoreReleasedBackup(t *testing.T, dir, newPassword string, behind time.Duration) {
	backup, videos := readReleasedBackup(t, dir)
	var clock wrongClock
	clock.set(-behind)
	n, p := apptest.StartWithClock(t, apptest.Config(t), clock.now), openOnPhone(t)
	p.Goto(n.URL + "/login")
	p.logIn(apptest.RootPassword)
	p.waitForText("#purposes-other summary", "")
	p.Click("#purposes-other summary")
	p.Click("#purpose-restore")
	p.waitForText("#restore-send", "")
	p.chooseBackup(backup)
	password := node.RootPassword
	if newPassword != "" {
		password = newPassword
		p.fill("#restore-password", password)
	}
	p.waitForText("#restore-date", "Date of this backup")
	p.Click("#restore-send")
	p.logIn(password)

	guest := adminClient{T: t, url: n.URL}
	guest.wantGuestStatus("before the review", "/videos/"+videos["replay"], http.StatusUnauthorized)
	p.Goto(n.URL + "/admin/access")
	p.waitForText("#review-actions button", "Confirm all")
	p.Do(`document.querySelector("dialog[open]")?.close()`) // the offer to correct the clock
	p.Click("#review-actions button")
	p.waitForText("#access-said", "Everything is confirmed.")
	guest.wantGuestStatus("after the review", "/videos/"+videos["replay"], http.StatusOK)
	guest.wantGuestStatus("private replay", "/videos/"+videos["private-replay"], http.StatusUnauthorized)
	p.Goto(n.URL + "/w/" + videos["replay"])
	p.Wait(time.Minute, `document.querySelector("video")?.readyState >= 2`)
}
