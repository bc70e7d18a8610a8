package app_test

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/network/control"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/s3"
)

// createStream creates a public one-time stream that saves a replay, and returns its UUID.
func (c adminClient) createStream() string {
	c.Helper()
	var reply struct{ Video struct{ UUID string } }
	c.must("POST", "/../videos/live", `{"name":"Concert","channelId":1,"privacy":1,"saveReplay":true}`, &reply)
	return reply.Video.UUID
}

// eventually allows for a busy node, which rests for up to a minute between two scans of its restrictions.
var eventually = assert.Poller{Timeout: 3 * time.Minute}

// recordReplay broadcasts five seconds, and returns the UUID of the public replay.
func (c adminClient) recordReplay(n *apptest.Node) string { return c.recordStream(n, c.createStream()) }

// recordStream is like recordReplay, for an existing stream.
func (c adminClient) recordStream(n *apptest.Node, uuid string) string {
	var live struct{ StreamKey string }
	c.must("GET", "/../videos/live/"+uuid, "", &live)
	clip, err := encoder.Demo()
	assert.NoError(c, err)
	ctx, stop := context.WithCancel(c.Context())
	defer stop()
	packets := 0
	publisher := encoder.Publisher{
		URL:    "rtmp://" + n.Addr("rtmp").String() + "/live/" + live.StreamKey,
		Source: clip.Loop(),
		Sent: func(encoder.Packet, time.Time) {
			packets++
			if packets == 400 {
				stop()
			}
		},
	}
	assert.NoError(c, publisher.Run(ctx))
	eventually.NoError(c, "the replay", func() error { return c.call("GET", "/videos/"+uuid+"/trim", "", nil) })
	return uuid
}

// hideAndAwaitList makes a video private, and waits until a list of restrictions in dir has its audience.
func (c adminClient) hideAndAwaitList(uuid, dir string) {
	c.Helper()
	c.must("PUT", "/../videos/"+uuid, `{"privacy":3}`, nil)
	eventually.NoError(c, "the list of restrictions", func() error {
		files, _ := filepath.Glob(filepath.Join(dir, "*.restrictions"))
		for _, file := range files {
			compressed, _ := os.ReadFile(file)
			r, err := gzip.NewReader(bytes.NewReader(compressed))
			if err != nil {
				return err
			}
			if text, _ := io.ReadAll(r); bytes.Contains(text, []byte(`"kind":"video","uuid":"`+uuid)) {
				return nil
			}
		}
		return errors.New("the video is not listed")
	})
}

func (c adminClient) wantGuestStatus(name, path string, want int) {
	c.Helper()
	if got := status(c.T, c.url+"/api/v1"+path); got != want {
		c.Errorf("%s: a guest got status %d, want %d", name, got, want)
	}
}

func TestRestoreKeepsLaterRestrictions(t *testing.T) {
	t.Parallel()
	cfg := apptest.Config(t, "--broadcast.grace", "1s")
	old, c := startOldMill(t, cfg)
	const (
		protect = `{"privacy":5,"videoPasswords":["first password"]}`
		private = `"privacy":{"id":3`
	)
	cases := []struct {
		name, uuid         string
		before             string // a change before the backup
		method, path, body string // a change after it
		read, want         string // a route, and a part of its reply after the restore
	}{
		{name: "untouched", method: "GET", want: `"privacy":{"id":1`},
		{name: "unlisted", body: `{"privacy":2}`, want: `"privacy":{"id":2`},
		{name: "password", body: protect, want: `"privacy":{"id":5`},
		{name: "same password", before: protect, method: "GET", want: `"privacy":{"id":5`},
		{name: "new password", before: protect, body: `{"privacy":5,"videoPasswords":["second password"]}`, want: private},
		{name: "widened", before: `{"privacy":3}`, body: `{"privacy":2}`, want: private},
		{name: "no download", body: `{"downloadEnabled":false}`, want: `"downloadEnabled":false`},
		{name: "deleted", method: "DELETE", want: private},
		{name: "trimmed", uuid: c.recordReplay(old), path: "/videos/%s/trim", body: `{"start":1000,"end":0}`, want: private},
		{
			name: "next replay", path: "/../videos/live/%s", body: `{"saveReplay":true,"replaySettings":{"privacy":3}}`,
			read: "/../videos/live/", want: `"replaySettings":{"privacy":3`,
		},
	}
	for i := range cases {
		tt := &cases[i]
		if tt.uuid == "" {
			tt.uuid = c.createStream()
		}
		if tt.before != "" {
			c.must("PUT", "/../videos/"+tt.uuid, tt.before, nil)
		}
	}
	hidden := c.createStream()
	var created struct{ VideoPlaylist struct{ UUID string } }
	c.must("POST", "/../video-playlists", `{"displayName":"Talks","privacy":1,"videoChannelId":1}`, &created)
	playlist := "/video-playlists/" + created.VideoPlaylist.UUID
	c.must("POST", "/backups", "", nil)

	for _, tt := range cases {
		c.must(cmp.Or(tt.method, "PUT"), fmt.Sprintf(cmp.Or(tt.path, "/../videos/%s"), tt.uuid), tt.body, nil)
	}
	c.wantGuestStatus("public playlist", playlist, http.StatusOK)
	c.must("PUT", "/.."+playlist, `{"privacy":3}`, nil)
	c.hideAndAwaitList(hidden, filepath.Join(cfg.Data, "recordings", ".backups"))
	old.Stop()

	moveDiskToNewCard := func() {
		disk := filepath.Join(cfg.Data, "recordings")
		cfg = apptest.Config(t)
		assert.NoError(t, os.Rename(disk, filepath.Join(cfg.Data, "recordings")))
	}
	moveDiskToNewCard()
	n := apptest.Start(t, cfg)
	c = logInAsRoot(t, n)
	c.restart("POST", c.restorePath(), "")
	c.wantGuestStatus("private video", "/videos/"+hidden, http.StatusUnauthorized)
	c.wantGuestStatus("private playlist", playlist, http.StatusNotFound)
	c = logInAsRoot(t, n)
	for _, tt := range cases {
		var reply []byte
		c.must("GET", cmp.Or(tt.read, "/../videos/")+tt.uuid, "", &reply)
		if !bytes.Contains(reply, []byte(tt.want)) {
			t.Errorf("%s: the reply lacks %s", tt.name, tt.want)
		}
	}

	// The first card's list stays on the disk, and must not overrule a later choice.
	c.must("PUT", "/../videos/"+hidden, `{"privacy":1}`, nil)
	n.Stop()
	n = apptest.Start(t, cfg)
	var download []byte
	logInAsRoot(t, n).must("GET", stateBackup, "", &download)
	n.Stop()
	moveDiskToNewCard()
	_, err := app.Restore(t.Context(), cfg, "test", bytes.NewReader(download))
	assert.NoError(t, err)
	c.url = apptest.Start(t, cfg).URL
	c.wantGuestStatus("published again", "/videos/"+hidden, http.StatusOK)
}

func bucketFlags(endpoint string) []string {
	return []string{
		"--s3.endpoint", endpoint, "--s3.bucket", s3.Bucket, "--s3.region", s3.Region,
		"--s3.access-key", s3.AccessKey, "--s3.secret-key", s3.SecretKey, "--s3.path-style",
	}
}

func TestRestrictionsFromLateBucket(t *testing.T) {
	t.Parallel()
	server := s3.Start(t)
	var refusing atomic.Bool
	flags := bucketFlags(server.Proxy(func(w http.ResponseWriter, r *http.Request, bucket http.Handler) {
		if refusing.Load() {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		bucket.ServeHTTP(w, r)
	}))
	old, c := startOldMill(t, apptest.Config(t, flags...))
	hidden, untouched := c.createStream(), c.createStream()
	var download []byte
	c.must("GET", stateBackup, "", &download)
	c.hideAndAwaitList(hidden, filepath.Join(server.Folder(), "backups"))
	old.Stop()

	refusing.Store(true)
	n := apptest.Start(t, apptest.Config(t, flags...))
	logInAsRoot(t, n).restart("PUT", "/backup", string(download))
	c = logInAsRoot(t, n)
	c.wantGuestStatus("without the bucket", "/videos/"+hidden, http.StatusUnauthorized)
	seen := c.waitingGrants()["video"]
	refusing.Store(false)
	eventually.NoError(c, "the restriction", func() error {
		if waiting := c.waitingGrants()["video"]; len(waiting) != 1 {
			return fmt.Errorf("the videos %v wait", waiting)
		}
		return nil
	})
	c.must("POST", "/access/confirm", encodeJSON(t, map[string]any{"ids": seen}), nil)
	c.wantGuestStatus("restricted in the bucket's list", "/videos/"+hidden, http.StatusUnauthorized)
	c.wantGuestStatus("untouched", "/videos/"+untouched, http.StatusOK)
}

func TestPromotionKeepsMissedRestrictions(t *testing.T) {
	t.Parallel()
	server := s3.Start(t)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	voter := startRolloutNode(t, client, "voter", nil, bucketFlags(server.URL())...)
	standby := startRolloutNode(t, client, "standby", nil, bucketFlags(server.URL())...)
	standby.join(voter)
	c := logInAsRoot(t, &apptest.Node{URL: voter.url("")})
	const owner = `{"username":"owner","password":"a long password","email":"owner@example.org","role":0}`
	c.must("POST", "/../users", owner, nil)
	public, hidden := c.createStream(), c.createStream()
	c.must("POST", "/backups", "", nil)
	guest := adminClient{t, standby.url(""), client}
	eventually.NoError(c, "replication", func() error { return guest.call("GET", "/../videos/"+hidden, "", nil) })
	standby.stop()
	c.hideAndAwaitList(hidden, filepath.Join(server.Folder(), "backups"))
	c.must("DELETE", "/../users/2", "", nil) // as a thief could
	c.hideAndAwaitList(c.createStream(), filepath.Join(server.Folder(), "backups"))
	voter.stop()

	standby.start()
	eventually.NoError(c, "the promotion", func() error { return control.Dial(standby.cfg.Data).PromoteAlone(t.Context()) })
	standby.stop()
	standby.start()
	guest.url = standby.url("")
	guest.wantGuestStatus("private video", "/videos/"+hidden, http.StatusUnauthorized)
	guest.wantGuestStatus("public video", "/videos/"+public, http.StatusOK)
	guest.must("POST", "/session", `{"username":"owner","password":"a long password"}`, nil)
}

// TestRestoreOfShellBackupKeepsLaterRestrictions restores a backup that is older than any automatic one.
func TestRestoreOfShellBackupKeepsLaterRestrictions(t *testing.T) {
	t.Parallel()
	oldCard := apptest.Config(t)
	old := apptest.Start(t, oldCard)
	c := logInAsRoot(t, old)
	hidden, untouched := c.createStream(), c.createStream()
	var saved bytes.Buffer
	const withRecordings = false
	assert.NoError(t, control.Dial(oldCard.Data).Backup(t.Context(), &saved, withRecordings))
	c.must("PUT", "/../videos/"+hidden, `{"privacy":3}`, nil)
	old.Stop()

	newCard := apptest.Config(t)
	assert.NoError(t, os.Rename(filepath.Join(oldCard.Data, "recordings"), filepath.Join(newCard.Data, "recordings")))
	_, err := app.Restore(t.Context(), newCard, "test", &saved)
	assert.NoError(t, err)
	c = logInAsRoot(t, apptest.Start(t, newCard))
	c.wantGuestStatus("private stream", "/videos/"+hidden, http.StatusUnauthorized)
	c.wantGuestStatus("public stream", "/videos/"+untouched, http.StatusOK)
}
