package web_test

import (
	"io"
	"mime/quotedprintable"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/storage/blob"
	"shoal/internal/sys/damage"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/mailserver"
	process "shoal/internal/testkit/node"
	"shoal/internal/testkit/smalldisk"
)

func alertOf(kind string) string { return `document.querySelector('[data-problem=` + kind + `]')` }

// expectAlertEmail turns email on, and checks the text of the first one.
func expectAlertEmail(t *testing.T, s *site, want ...string) {
	t.Helper()
	server := mailserver.Start(t, nil, false)
	s.root.put("/shoal/settings/email", object{
		"host": "127.0.0.1", "port": server.Port, "security": "none", "username": mailserver.Username, "password": mailserver.Password,
		"from": "radio@example.org", "to": []string{"ada@example.org"}, "repeatMinutes": 60,
	})
	select {
	case m := <-server.Messages:
		body, err := io.ReadAll(quotedprintable.NewReader(m.Body))
		for _, text := range want {
			if err != nil || !strings.Contains(string(body), text) {
				t.Errorf("the email lacks %q: %s (%v)", text, body, err)
			}
		}
	case <-time.After(waitTimeout):
		t.Fatal("no email")
	}
}

// TestDiskFailsDuringStream follows a disk that drops out, returns, and drops out again.
func TestDiskFailsDuringStream(t *testing.T) {
	t.Parallel() // it mostly waits
	if !smalldisk.Isolate(t) {
		return
	}
	data, disk := t.TempDir(), smalldisk.NewDisk(t, 1<<30)
	mountPoint := filepath.Join(data, "recordings")
	disk.Plug(mountPoint)
	n := process.Start(t, process.Options{Data: data, Args: []string{"--cluster.name", "hall", "--moq.max-connections", "0"}, Env: []string{"PATH=", "SHOAL_ROOT_PASSWORD=" + password}})
	s := setUpServer(t, n.URL(""), n.RTMP).site(t)
	owner, other := s.newUser(roleUser), s.newUser(roleUser)
	live := owner.newStream("Regatta", object{"saveReplay": true, "permanentLive": true})
	stop := s.publish(live)
	studio := s.openAs(owner, browser.Emulation{Width: 1280, Height: 800})
	studio.Goto(s.URL + "/studio/" + live.uuid)
	const isRecording = `document.querySelector('#recording-state.recording')`
	studio.Wait(waitTimeout, isRecording)

	disk.Fail()
	studio.Wait(waitTimeout, alertOf("disk_unavailable")+` && document.querySelector('#recording-error').textContent.startsWith('Recording has paused')`)
	studio.Wait(waitTimeout, `document.querySelector('video')?.readyState >= 2`)
	auditPage(t, studio, "studio-disk-failed")
	expectAlertEmail(t, s, "The recordings disk of hall has failed", "“Regatta” is not being recorded")
	if problems := other.get("/shoal/problems/studio").list("problems"); len(problems) != 1 {
		t.Errorf("another user sees %v, want only the disk", problems)
	} else {
		problems[0].expect(object{"kind": "disk_failed", "name": "", "detail": nil})
	}
	if status := s.root.status(http.MethodGet, "/shoal/backup?recordings=false", nil); status != http.StatusOK {
		t.Errorf("backup without the disk: status %d", status)
	}

	disk.Plug(mountPoint)
	studio.Wait(waitTimeout, isRecording+` && !`+alertOf("disk_unavailable"))

	disk.Unplug()
	studio.Wait(waitTimeout, `!`+isRecording)
	stop()
	studio.Wait(2*waitTimeout, alertOf("recording_failed")) // the node first retries for 30 s
	saveScreenshot(t, studio, "studio-recording-failed")

	// A stream that begins now gets its replay, which moves to the disk later.
	replay := s.newReplay(owner, "Prize giving", 4*time.Second)
	// A copy under another name is a recording that the catalog does not know.
	spooled, _ := filepath.Glob(filepath.Join(data, blob.SpoolDir, "*"))
	if len(spooled) != 1 {
		t.Fatalf("the spool holds %q, want one recording", spooled)
	}
	elsewhere := t.TempDir()
	disk.Plug(elsewhere)
	assert.NoError(t, os.CopyFS(filepath.Join(elsewhere, "0c5f2d9e-1111-4a0a-8f5e-2f6a1c0d9e22"), os.DirFS(spooled[0])))
	disk.SetReadOnly() // syncs the copy
	disk.Plug(mountPoint)
	eventually(t, func() string {
		if files, err := os.ReadDir(filepath.Join(data, blob.SpoolDir)); err != nil || len(files) > 0 {
			return "the recording has not left the spool"
		}
		return ""
	})
	studio.Goto(s.URL + "/w/" + replay)
	studio.Wait(waitTimeout, `document.querySelector('video')?.readyState >= 2`)

	overview := s.openAs(s.root, browser.Emulation{})
	overview.Goto(s.URL + "/admin/overview")
	overview.Wait(2*waitTimeout, alertOf("videos_recovered")+` && `+contains(`[data-problem=videos_recovered] a[href="/my/videos"]`, "private videos: 1")+` && !`+alertOf("recording_failed"))
	auditPage(t, overview, "overview-recovered")
}

// TestDiskOfAnotherNode starts a member without its disk, and gives that disk up in the browser.
func TestDiskOfAnotherNode(t *testing.T) {
	t.Parallel() // it mostly waits
	if !smalldisk.Isolate(t) {
		return
	}
	hall := startMember(t, "hall", "", nil)
	s := setUpServer(t, hall.URL(""), hall.RTMP).site(t)
	stage, disk := startMember(t, "stage", "media", hall), smalldisk.NewDisk(t, 1<<30)
	disk.Plug(filepath.Join(stage.Data, "recordings"))
	stage.Stop()
	restart := func() *process.Node {
		return process.Start(t, process.Options{Data: stage.Data, Env: []string{"PATH="}, Args: []string{"--cluster.name", "stage", "--cluster.listen", stage.Cluster}})
	}
	restart().Stop()
	disk.Fail()
	assert.NoError(t, damage.Record(stage.Data, damage.Repair{Part: damage.Database, File: "cluster/state.db", Source: damage.FromCluster}))
	restart()

	p := s.openAs(s.root, browser.Emulation{Width: 390, Height: 1100})
	p.Goto(s.URL + "/admin/overview")
	p.Wait(waitTimeout, alertOf("disk_failed"))
	disk.Unplug()
	p.Wait(waitTimeout, alertOf("disk_missing")+` && `+alertOf("repaired"))
	auditPage(t, p, "overview-disk-missing")
	expectAlertEmail(t, s, "The recordings disk of stage is missing", "stage has repaired a damaged file")

	const forget = "/shoal/problems/forget-disk"
	if status := s.newUser(roleModerator).status(http.MethodPost, forget, object{"node": stage.id}); status != http.StatusForbidden {
		t.Errorf("as a moderator: status %d", status)
	}
	if status := s.root.status(http.MethodPost, forget, object{"node": "unknown"}); status != http.StatusConflict {
		t.Errorf("for an unknown node: status %d", status)
	}
	p.Goto(s.URL + "/studio")
	p.Wait(waitTimeout, alertOf("disk_missing")+` && `+alertOf("repaired"))
	auditPage(t, p, "studio-alerts")
	p.Click("[data-problem=disk_missing] button")
	p.Wait(waitTimeout, `document.querySelector('dialog.confirm .only-copies')?.textContent === ''`) // the disk had no video
	p.Click("#confirm-yes")
	p.Wait(waitTimeout, `!`+alertOf("disk_missing"))
	p.Do(alertOf("repaired") + `.querySelector('button').click()`)
	p.Wait(waitTimeout, `!document.querySelector('#alerts li')`)
}
