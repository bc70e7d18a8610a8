package app_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"shoal/cluster/backup"
	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/simulate/encoder"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

// phonePage is a Chromium tab of a phone's width.
type phonePage struct {
	*browser.Page
	t *testing.T
}

func openOnPhone(t *testing.T) phonePage {
	return phonePage{browser.Start(t).Open(t, browser.Emulation{Width: 390, Height: 1200}), t}
}

func (p phonePage) waitForText(selector, text string) {
	p.t.Helper()
	p.Wait(2*time.Minute, fmt.Sprintf(`[...document.querySelectorAll(%q)].some((e) => e.checkVisibility() && e.textContent.includes(%q))`, selector, text))
}

func (p phonePage) fill(selector, text string) {
	p.t.Helper()
	p.waitForText(selector, "")
	p.Do(fmt.Sprintf(`{ const field = document.querySelector(%q); field.focus(); field.select(); }`, selector))
	p.Press(text)
}

// checkLayout checks the page's width on a laptop and on the phone, and takes screenshots that
// "go test -artifacts" keeps.
func (p phonePage) checkLayout(name string) {
	p.t.Helper()
	for _, width := range []int{1366, 390} {
		p.Emulate(browser.Emulation{Width: width, Height: 1200})
		if browser.Eval[bool](p.Page, `document.documentElement.scrollWidth > document.documentElement.clientWidth`) {
			p.t.Errorf("%s scrolls sideways at %d px", name, width)
		}
		file := filepath.Join(p.t.ArtifactDir(), fmt.Sprintf("%s-%d.png", name, width))
		assert.NoError(p.t, os.WriteFile(file, p.Screenshot(), 0o600))
	}
}

// restoreAndLogIn restores the selected backup, and logs in as root with a password.
func (p phonePage) restoreAndLogIn(password string) {
	p.t.Helper()
	p.waitForText("#restore-warning", "stay private")
	p.waitForText("#restore-date", "Date of this backup")
	p.checkLayout("restore")
	p.Click("#restore-send")
	p.logIn(password)
}

// logIn waits for the login page, and logs in as root.
func (p phonePage) logIn(password string) {
	p.t.Helper()
	p.waitForText("#login-form .reveal", "") // the form cannot be sent before its script has run
	p.fill("#username", "root")
	p.fill("#password", password+"\r")
	p.Wait(time.Minute, `location.pathname !== "/login"`)
}

// checkDateOfUpload chooses a backup file, and waits for its date to appear.
func (p phonePage) checkDateOfUpload() {
	var file bytes.Buffer
	_, err := backup.Write(p.t.Context(), &file, backup.Source{
		Now:   time.Date(2021, time.June, 15, 12, 0, 0, 0, time.UTC),
		State: func(io.Writer) (uint64, error) { return 1, nil },
	})
	assert.NoError(p.t, err)
	p.chooseBackup(file.Bytes())
	p.waitForText("#restore-date", "2021")
}

func (p phonePage) chooseBackup(content []byte) {
	p.Do(fmt.Sprintf(`{
		const transfer = new DataTransfer();
		transfer.items.add(new File([Uint8Array.from(atob(%q), (c) => c.charCodeAt(0))], "shoal.backup"));
		document.querySelector("#restore-source").value = "";
		const input = document.querySelector("#restore-file");
		input.files = transfer.files;
		input.dispatchEvent(new Event("change"));
	}`, base64.StdEncoding.EncodeToString(content)))
}

// replays returns the UUIDs of the replays by privacy.
func (c adminClient) replays() map[string][]string {
	var list struct {
		Data []struct {
			UUID    string
			IsLive  bool
			Privacy struct{ Label string }
		}
	}
	c.must("GET", "/../videos?privacyOneOf=1&privacyOneOf=3", "", &list)
	all := map[string][]string{}
	for _, v := range list.Data {
		if !v.IsLive {
			all[v.Privacy.Label] = append(all[v.Privacy.Label], v.UUID)
		}
	}
	return all
}

func TestNewCardWithOldDiskInBrowser(t *testing.T) {
	t.Parallel()
	p, b := openOnPhone(t), flash(t, "")
	cfg := apptest.Config(t, "--lives", "[{name: hall, key: secret, replay: true}]", "--broadcast.grace", "1s")
	old, c := startOldMill(t, cfg)
	clip, err := encoder.Demo()
	assert.NoError(t, err)
	record := func(number int) {
		ctx, stop := context.WithCancel(t.Context())
		var publishing sync.WaitGroup
		defer publishing.Wait()
		defer stop()
		publisher := encoder.Publisher{URL: "rtmp://" + old.Addr("rtmp").String() + "/live/secret", Source: clip.Loop()}
		publishing.Go(func() { _ = publisher.Run(ctx) })
		promptly.True(b, "a recording", func() bool {
			dirs, _ := filepath.Glob(filepath.Join(cfg.Data, "recordings", "[0-9a-f]*"))
			return len(dirs) == number
		})
		time.Sleep(3 * time.Second) // the length of the broadcast
		stop()
		promptly.True(b, "a replay", func() bool { return len(c.replays()["Public"]) == number })
	}
	record(1)
	c.must("POST", "/backups", "", nil)
	record(2)
	old.Stop()
	assert.NoError(t, os.Rename(filepath.Join(cfg.Data, "recordings"), filepath.Join(b.cfg.Data, "recordings")))

	n := b.start()
	p.Goto(n.URL)
	p.fill("#password", "a visitor's password\r")
	p.waitForText(".outcome", "earlier installation")
	p.checkLayout("welcome")
	p.fill("#password", apptest.RootPassword+"\r")
	p.waitForText("#setup-found", "A backup of an earlier installation")
	p.checkLayout("setup")
	p.Click("#setup-found-restore")
	p.restoreAndLogIn(apptest.RootPassword)
	wantOldMill(t, n.URL)

	c = logInAsRoot(t, n)
	promptly.True(b, "the recording made after the backup", func() bool { return len(c.replays()["Private"]) > 0 })
	for _, privacy := range []string{"Public", "Private"} {
		videos := c.replays()[privacy]
		if len(videos) != 1 {
			t.Fatalf("%s replays: got %q, want one", privacy, videos)
		}
		p.Goto(n.URL + "/w/" + videos[0])
		p.Wait(time.Minute, `document.querySelector("video")?.readyState >= 2`)
	}
	checkRestoreCompletesRecordings(c, b.cfg.Data)
}

// checkRestoreCompletesRecordings restores a full backup on a disk that has the directories of its
// recordings, but not their files.
func checkRestoreCompletesRecordings(c adminClient, dataDir string) {
	var full []byte
	c.must("GET", "/backup?recordings=true", "", &full)
	cfg := apptest.Config(c)
	dirs, _ := fs.Glob(os.DirFS(dataDir), "recordings/[0-9a-f]*")
	for _, dir := range dirs {
		assert.NoError(c, os.MkdirAll(filepath.Join(cfg.Data, dir), 0o700))
	}
	_, err := app.Restore(c.Context(), cfg, "test", bytes.NewReader(full))
	assert.NoError(c, err)
	for _, dir := range dirs {
		if size, err := recording.Size(filepath.Join(cfg.Data, dir)); size == 0 {
			c.Errorf("%s is still empty (%v)", dir, err)
		}
	}
}

func TestRecoveryPageInBrowser(t *testing.T) {
	t.Parallel()
	p, cfg := openOnPhone(t), apptest.Config(t)
	n, _ := startOldMill(t, cfg)
	n.Stop()
	truncated := filepath.Join(cfg.Data, "recordings", ".backups", "000009_20260102T030405Z_a_99.backup")
	assert.NoError(t, os.WriteFile(truncated, []byte("SHOALBAK"), 0o600))
	c, _ := startDamaged(t, flash(t, "", "--data", cfg.Data).cfg)
	p.Goto(c.url + "/studio")
	p.waitForText("#damage", ".db) is damaged")
	p.fill("#password", "a visitor's password\r")
	p.waitForText(".outcome", "incorrect")
	p.checkLayout("locked")
	p.fill("#password", apptest.RootPassword+"\r")
	p.waitForText("#restore-send", "")
	p.Click("#restore-send")
	p.waitForText("#restore-source + .outcome", "damaged or incomplete")
	p.checkDateOfUpload()
	p.Do(`document.querySelector("#restore-source").selectedIndex = 1`)
	p.fill("#restore-password", "short\r")
	p.waitForText("#restore-form .outcome", "8")
	p.checkLayout("short-password")
	const newPassword = "mot de passe à 100% +neuf"
	p.fill("#restore-password", newPassword)
	p.restoreAndLogIn(newPassword)
	p.waitForText("header", "Old Mill")
	if c.call("POST", "/session", `{"username":"root","password":"`+apptest.RootPassword+`"}`, nil) == nil {
		t.Error("the backup's password still works")
	}

	p.Goto(c.url + "/admin/backup#stored")
	p.waitForText("#stored li", "disk")
	p.Click("#stored-form button")
	p.waitForText("#stored li:nth-child(3)", "disk")
	p.checkLayout("admin")
}
