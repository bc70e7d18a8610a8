package web_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/storage/blob"
	"shoal/internal/testkit/appliance"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/s3"
	"shoal/internal/testkit/smalldisk"
)

func awaitFiles(t *testing.T, want int, pattern ...string) {
	t.Helper()
	eventually(t, func() string {
		if files, _ := filepath.Glob(filepath.Join(pattern...)); len(files) != want {
			return fmt.Sprintf("%q matches %q, want %d files", pattern, files, want)
		}
		return ""
	})
}

// replayFile downloads a replay as an MP4 file.
func (s *site) replayFile(uuid string) []byte {
	s.t.Helper()
	client := http.Client{Timeout: waitTimeout}
	res, err := client.Get(s.URL + s.awaitState(uuid, "replay").text("downloadUrl"))
	assert.NoError(s.t, err)
	defer res.Body.Close()
	data, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK || len(data) == 0 {
		s.t.Fatalf("download: %s, %v", res.Status, err)
	}
	return data
}

func TestUSBDiskFromBrowser(t *testing.T) {
	t.Parallel()
	if !smalldisk.Isolate(t) {
		return
	}
	h := appliance.Start(t)
	disk := smalldisk.NewDisk(t, 2<<30)
	recordings := filepath.Join(h.DataDir(), "recordings")
	t.Cleanup(func() { _ = unix.Unmount(recordings, unix.MNT_DETACH) })
	s := ownSite(t, "--appliance.helper", h.Socket, "--data", h.DataDir())
	replay := s.newReplay(s.root, "Opening", 4*time.Second)
	original := s.replayFile(replay)

	p := s.openAs(s.root, browser.Emulation{})
	p.Goto(s.URL + "/admin/storage#usb")
	p.Wait(waitTimeout, contains("#usb-state", "Connect a USB disk"))
	h.ConnectUSB(disk.Connect())
	live := s.root.newStream("Keynote", object{"saveReplay": true})
	stop := s.publish(live)
	began := time.Now()
	p.Wait(waitTimeout, `document.querySelector('#usb-disks .danger')`)
	auditBothWidths(t, p, "usb-new")
	p.Click("#usb-disks .danger")
	p.Wait(waitTimeout, `document.querySelector('#confirm-text')?.textContent.includes('will be deleted')`)
	auditBothWidths(t, p, "usb-warning")
	p.Click("#confirm-no")
	p.Wait(waitTimeout, `!document.querySelector('dialog.confirm')`)
	request := object{"id": s.root.get("/shoal/storage/disks").list("disks")[0].text("id"), "erase": true}
	status := s.newUser(roleModerator).status(http.MethodPost, "/shoal/storage/disks", request)
	if status != http.StatusForbidden || len(h.Commands("wipefs")) > 0 {
		t.Fatalf("after Cancel and a moderator's request: status %d, commands %q", status, h.Commands("wipefs"))
	}

	clickAndConfirm(p, "#usb-disks .danger")
	p.Wait(waitTimeout, contains("#usb-state", "Recordings go to the USB disk"))
	awaitFiles(t, 0, h.DataDir(), blob.SpoolDir, "*")
	awaitFiles(t, 2, recordings, "[0-9a-f]*")
	auditBothWidths(t, p, "usb-active")
	streamed := time.Since(began).Seconds()
	stop()
	recorded := field[float64](s.awaitState(live.uuid, "replay"), "duration")
	if t.Logf("streamed %.1f s, recorded %.1f s", streamed, recorded); recorded < streamed-1.5 {
		t.Error("the running recording lost media when it moved")
	}
	if !bytes.Equal(s.replayFile(replay), original) {
		t.Error("the replay changed when it moved")
	}
	stored, err := os.ReadFile(filepath.Join(h.Root, "data/system/provision.json"))
	if !strings.Contains(string(stored), `"usbDisk": true`) {
		t.Errorf("the next boot would not mount the disk: %s (%v)", stored, err)
	}

	// A disk with recordings can be used again, but not erased.
	assert.NoError(t, unix.Unmount(recordings, unix.MNT_DETACH))
	p.Wait(waitTimeout, contains("#usb-disks", "Use this disk")+` && !document.querySelector('#usb-disks .danger')`)
	p.Click("#usb-disks button")
	p.Wait(waitTimeout, contains("#usb-state", "Recordings go to the USB disk"))
	if !bytes.Equal(s.replayFile(replay), original) {
		t.Error("the replay changed when its disk returned")
	}
}

func TestBucketFromBrowser(t *testing.T) {
	t.Parallel()
	const form = "#bucket-form"
	bucket := s3.Start(t)
	// With one copy, the node does not fetch a lost recording back.
	n := startProcess(t, []string{"PATH="}, "--recordings.copies", "1")
	s := setUpServer(t, n.URL(""), n.RTMP).site(t)
	replay := s.newReplay(s.root, "Opening", 4*time.Second)
	original := s.replayFile(replay)
	p := s.openAs(s.root, browser.Emulation{})
	p.Goto(s.URL + "/admin/storage")
	p.Wait(waitTimeout, visible("#bucket"))
	p.Click("#bucket summary")
	p.Wait(waitTimeout, visible("#bucket-form"))
	try := func(button string, values map[string]string, want string) {
		t.Helper()
		p.Do(fill(form, values))
		p.Click(button)
		p.Wait(waitTimeout, contains(form+" .outcome", want))
	}

	public := bucket.Proxy(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if r.Header.Get("Authorization") == "" {
			server = http.FileServer(http.Dir(filepath.Dir(bucket.Folder())))
		}
		server.ServeHTTP(w, r)
	})
	try("#bucket-save", map[string]string{"endpoint": public, "bucket": s3.Bucket, "accessKey": s3.AccessKey, "secretKey": "wrong"}, "Access was denied")
	auditBothWidths(t, p, "bucket-denied")
	try("#bucket-save", map[string]string{"secretKey": s3.SecretKey + " "}, "Anyone can read")
	try("#bucket-save", map[string]string{"endpoint": bucket.URL(), "bucket": "typo"}, "does not exist")
	try("#bucket-test", map[string]string{"bucket": s3.Bucket, "prefix": "first"}, "The test passed")
	s.root.get("/shoal/storage/bucket").expect(object{"endpoint": ""})
	awaitFiles(t, 0, bucket.Folder(), "first/backups/write-test*")

	stop := s.publish(s.root.newStream("Keynote", object{"saveReplay": false}))
	try("#bucket-save", map[string]string{}, "Saved.")
	p.Wait(waitTimeout, contains("#bucket-state", "when the live streams have ended"))
	auditBothWidths(t, p, "bucket-pending")
	stop()
	p.Wait(waitTimeout, contains("#bucket-state", "1 of 1"))

	// Another location gets its own copy. The stored keys are kept.
	p.Do(fill(form, map[string]string{"prefix": "second"}))
	clickAndConfirm(p, "#bucket-save")
	p.Wait(waitTimeout, formResult(form, "Saved."))
	awaitFiles(t, 1, bucket.Folder(), "second/recordings/*/manifest.json")
	s.root.await("/shoal/storage/bucket", "copied", 1)

	// The bucket cannot be left while it has the only copy.
	local, _ := filepath.Glob(filepath.Join(n.Data, "recordings/[0-9a-f]*"))
	for _, dir := range local {
		assert.NoError(t, os.RemoveAll(dir))
	}
	try("#bucket-remove", map[string]string{}, "such as: Opening")
	try("#bucket-save", map[string]string{"prefix": "third"}, "such as: Opening")
	if status := s.root.status(http.MethodPut, "/shoal/storage/bucket", object{}); status != http.StatusConflict {
		t.Errorf("removing the bucket without the test: status %d", status)
	}
	p.Do(fill(form, map[string]string{"prefix": "first"}))
	clickAndConfirm(p, "#bucket-save")
	p.Wait(waitTimeout, formResult(form, "Saved."))
	if !bytes.Equal(s.replayFile(replay), original) {
		t.Error("the replay differs when it comes from the bucket")
	}

	_, reply, err := s.root.send(http.MethodGet, "/shoal/storage/bucket", nil)
	for _, key := range []string{s3.AccessKey, s3.SecretKey} {
		if err != nil || strings.Contains(string(reply)+n.Log(), key) {
			t.Errorf("the reply or the log has %q (%v)", key, err)
		}
	}
	s.root.call(http.MethodDelete, "/videos/"+replay, nil)
	clickAndConfirm(p, "#bucket-remove")
	p.Wait(waitTimeout, contains("#bucket-state", "Keep a second copy"))
	awaitFiles(t, 0, n.Data, "bucket.json")
}

func TestBucketReachesEveryNode(t *testing.T) {
	t.Parallel()
	const path = "/shoal/storage/bucket"
	bucket := s3.Start(t)
	// Both nodes restart at once, so one needs a fixed port.
	hall := &member{Node: startProcess(t, []string{"PATH="}, "--cluster.listen", foreign.FreeAddress(t), "--cluster.timing", "wifi")}
	s := setUpServer(t, hall.URL(""), hall.RTMP).site(t)
	stage := startMember(t, "stage", "media", hall)
	s.newReplay(s.root, "Opening", 4*time.Second)
	s.root.put(path, object{"endpoint": bucket.URL(), "bucket": s3.Bucket, "accessKey": s3.AccessKey, "secretKey": s3.SecretKey, "pathStyle": true})
	for _, m := range []*member{hall, stage} {
		awaitFiles(t, 1, m.Data, "bucket.json")
	}
	// Requests fail until the restarted nodes have found each other.
	awaitReply := func(method, path string, body any, want string) {
		eventually(t, func() string {
			_, reply, err := s.root.send(method, path, body)
			if !strings.Contains(string(reply), want) {
				return fmt.Sprintf("%s: got %s (%v), want %s", path, reply, err, want)
			}
			return ""
		})
	}
	for _, node := range []string{"", stage.id} {
		awaitReply(http.MethodGet, path+"?node="+node, nil, `"copied":1`)
		awaitReply(http.MethodGet, "/shoal/storage?node="+node, nil, `"Opening"`)
		// One node keeps a copy, so either node may disconnect the bucket.
		awaitReply(http.MethodPost, path+"/test?node="+node, object{}, `{"leaves":true`)
	}
}
