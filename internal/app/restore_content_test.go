package app_test

import (
	"bytes"
	"cmp"
	"fmt"
	"image"
	"image/png"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/config"
	"shoal/internal/testkit/assert"
)

// restoreWithOldDisk starts a new card from the backup and the recordings disk of a stopped node.
func restoreWithOldDisk(t *testing.T, old *config.Config, backup []byte, flags ...string) (*apptest.Node, adminClient) {
	t.Helper()
	cfg := apptest.Config(t, flags...)
	assert.NoError(t, os.Rename(filepath.Join(old.Data, "recordings"), filepath.Join(cfg.Data, "recordings")))
	_, err := app.Restore(t.Context(), cfg, "test", bytes.NewReader(backup))
	assert.NoError(t, err)
	n := apptest.Start(t, cfg)
	return n, logInAsRoot(t, n)
}

// upload sends a request whose body is not JSON.
func (c adminClient) upload(method, path, contentType string, body []byte) {
	c.Helper()
	req, _ := http.NewRequestWithContext(c.Context(), method, c.url+"/api/v1"+path, bytes.NewReader(body))
	req.Header = http.Header{"Origin": {c.url}, "Content-Type": {contentType}}
	res, err := c.client.Do(req)
	assert.NoError(c, err)
	defer res.Body.Close()
	if res.StatusCode >= 400 {
		c.Fatalf("%s %s: status %d", method, path, res.StatusCode)
	}
}

func (c adminClient) read(path string) string {
	c.Helper()
	var reply []byte
	c.must("GET", path, "", &reply)
	return string(reply)
}

func programOf(talks ...string) string {
	for i, fields := range talks {
		talks[i] = fmt.Sprintf(`{"start":"2130-05-17T1%[1]d:00:00Z","end":"2130-05-17T1%[1]d:30:00Z",%[2]s}`, i, fields)
	}
	return `"talks":[` + strings.Join(talks, ",") + `]`
}

func TestRestoreKeepsContentWithdrawn(t *testing.T) {
	t.Parallel()
	cfg := apptest.Config(t)
	old, c := startOldMill(t, cfg)
	old.CheckWithdrawalsSurvive(t)
	var picture bytes.Buffer
	assert.NoError(t, png.Encode(&picture, image.NewGray(image.Rect(0, 0, 640, 360))))
	stream, room, held := c.createStream(), c.createStream(), c.createStream()
	const podcast = "/video-channels/root_channel/podcast"
	video, talks := "/../videos/"+stream, "/lives/"+room+"/talks"
	c.must("PUT", video, `{"description":"Call 555 0100","support":"Kept support text"}`, nil)
	for _, language := range []string{"fr", "de"} {
		c.upload("PUT", "/videos/"+stream+"/captions/"+language, "text/vtt", []byte("WEBVTT\n\n00:01.000 --> 00:02.000\nHello\n"))
	}
	var comment struct{ Comment struct{ ID int } }
	c.must("POST", video+"/comment-threads", `{"text":"Kept comment"}`, nil)
	c.must("POST", video+"/comment-threads", `{"text":"An insult"}`, &comment)
	c.upload("PUT", "/shoal/videos/"+stream+"/poster", "image/png", picture.Bytes())
	var thumbnail struct{ ThumbnailPath string }
	c.must("GET", video, "", &thumbnail)
	c.upload("PUT", "/shoal/settings/logo", "image/png", picture.Bytes())
	const part = "--b\r\nContent-Disposition: form-data; name=avatarfile; filename=me.png\r\n\r\n%s\r\n--b--\r\n"
	c.upload("POST", "/users/me/avatar/pick", "multipart/form-data; boundary=b", fmt.Appendf(nil, part, picture.Bytes()))
	c.must("PUT", podcast, `{"category":"Arts","ownerEmail":"home@example.org"}`, nil)
	c.must("PUT", "/../video-channels/root_channel", `{"description":"My home address"}`, nil)
	c.must("PUT", "/../users/me", `{"description":"My birthday"}`, nil)
	c.must("POST", "/videos/"+stream+"/links", `{"name":"party"}`, nil)
	var list struct{ VideoPlaylist struct{ UUID string } }
	var entry struct{ VideoPlaylistElement struct{ ID int } }
	c.must("POST", "/../video-playlists", `{"displayName":"Talks","description":"By Ada","privacy":1,"videoChannelId":1}`, &list)
	playlist := "/../video-playlists/" + list.VideoPlaylist.UUID
	c.must("POST", playlist+"/videos", fmt.Sprintf(`{"videoId":%q}`, stream), &entry)
	c.must("PUT", talks, "{"+programOf(`"id":"a","title":"Marked"`, `"id":"b","title":"Named","speakers":"Grace"`, `"id":"c","title":"Cancelled"`)+"}", nil)
	var backup []byte
	c.must("GET", stateBackup, "", &backup)

	program := `{"revision":1,` + programOf(`"id":"a","title":"Marked","doNotRecord":true`, `"id":"b","title":"Named"`, `"id":"d","title":"Added","doNotRecord":true`) + "}"
	cases := []struct {
		method, path, body string
		read               string // a route, if it is not path
		gone, shown        string // parts of its reply
	}{
		{method: "PUT", path: video, body: `{"description":"Call the office"}`, gone: "555 0100", shown: "Kept support text"},
		{method: "DELETE", path: video + "/captions/fr", read: video + "/captions", gone: `"fr"`, shown: `"de"`},
		{method: "DELETE", path: fmt.Sprint(video, "/comments/", comment.Comment.ID), read: video + "/comment-threads", gone: "An insult", shown: "Kept comment"},
		{method: "POSTER", read: video, gone: thumbnail.ThumbnailPath},
		{method: "DELETE", path: "/settings/logo", gone: ".png"},
		{method: "DELETE", path: "/../users/me/avatar", read: "/../users/me", gone: "/lazy-static/avatars/"},
		{method: "PUT", path: podcast, body: `{"category":"Arts","ownerEmail":""}`, gone: "home@example.org", shown: "Arts"},
		{method: "PUT", path: "/settings", body: strings.ReplaceAll(c.read("/settings"), "Old Mill", "New Barn"), gone: "Old Mill"},
		{method: "PUT", path: "/../video-channels/root_channel", body: `{"description":"The mill"}`, gone: "My home address", shown: "The mill"},
		{method: "PUT", path: "/../users/me", body: `{"description":"The miller"}`, gone: "My birthday"},
		{method: "DELETE", path: "/videos/" + stream + "/links/party", read: "/videos/" + stream + "/links", gone: "party"},
		{method: "PUT", path: playlist, body: `{"description":"By a guest"}`, gone: "By Ada"},
		{method: "DELETE", path: fmt.Sprint(playlist, "/videos/", entry.VideoPlaylistElement.ID), read: playlist + "/videos", gone: stream},
		{method: "POST", path: "/../server/blocklist/servers", body: `{"host":"spam.example"}`, shown: "spam.example"},
		{method: "PUT", path: talks, body: program, gone: "Grace", shown: "Added"},
		{path: talks, gone: "Cancelled"},
		{method: "PUT", path: talks + "/now", body: `{"talk":"a"}`, shown: `"doNotRecord":true`},
		{method: "PUT", path: "/../videos/live/" + held, body: `{"rehearsal":true}`, read: "/studio/" + held, shown: `"rehearsal":true`},
	}
	for _, tt := range cases {
		if reply := c.read(cmp.Or(tt.read, tt.path)); tt.method != "" && !strings.Contains(reply, tt.gone) {
			t.Fatalf("%s lacks %q before it is withdrawn: %s", cmp.Or(tt.read, tt.path), tt.gone, reply)
		}
		switch tt.method {
		case "":
		case "POSTER":
			c.upload("PUT", "/shoal/videos/"+stream+"/poster", "image/png", picture.Bytes())
		default:
			c.must(tt.method, tt.path, tt.body, nil)
		}
	}
	// The card fails right after the last reply, so the list must not change from here on.
	lost := apptest.Config(t)
	assert.NoError(t, os.CopyFS(filepath.Join(lost.Data, "recordings"), os.DirFS(filepath.Join(cfg.Data, "recordings"))))
	old.Stop()

	_, c = restoreWithOldDisk(t, lost, backup)
	for _, tt := range cases {
		reply := c.read(cmp.Or(tt.read, tt.path))
		if tt.gone != "" && strings.Contains(reply, tt.gone) || !strings.Contains(reply, tt.shown) {
			t.Errorf("%s: want %q and not %q in %s", cmp.Or(tt.read, tt.path), tt.shown, tt.gone, reply)
		}
	}
}

// The board's list is older than the backup by its log index, but has changes that the server never saw.
func TestJoinKeepsOfflineWithdrawals(t *testing.T) {
	t.Parallel()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	server, board := startRolloutNode(t, client, "server", nil), startRolloutNode(t, client, "board", nil)
	board.join(server)
	c := logInAsRoot(t, &apptest.Node{URL: server.url("")})
	eventually.NoError(c, "the voter", func() error {
		return c.call("PUT", "/cluster/voter", fmt.Sprintf(`{"node":%q}`, server.node.ClusterID()), nil)
	})
	kept, deleted := c.createStream(), c.createStream()
	crew := logInAsRoot(t, &apptest.Node{URL: board.url("")})
	eventually.NoError(crew, "replication", func() error { return crew.call("GET", "/../videos/"+deleted, "", nil) })
	board.stop()
	for range 5 {
		c.createStream()
	}
	var backup []byte
	c.must("GET", stateBackup, "", &backup)
	server.stop()

	board.start()
	crew = logInAsRoot(t, &apptest.Node{URL: board.url("")})
	eventually.NoError(crew, "the deletion", func() error { return crew.call("DELETE", "/../videos/"+deleted, "", nil) })
	board.stop()

	server.cfg.Data = t.TempDir()
	_, err := app.Restore(t.Context(), server.cfg, "test", bytes.NewReader(backup))
	assert.NoError(t, err)
	server.start()
	c = logInAsRoot(t, &apptest.Node{URL: server.url("")})
	c.confirmReview()
	c.wantGuestStatus("before the join", "/videos/"+deleted, http.StatusOK)
	disk := filepath.Join(board.cfg.Data, "recordings")
	board.cfg.Data = t.TempDir()
	assert.NoError(board.t, os.Rename(disk, filepath.Join(board.cfg.Data, "recordings")))
	board.start()
	board.join(server)
	c.wantGuestStatus("deleted on the board", "/videos/"+deleted, http.StatusUnauthorized)
	c.wantGuestStatus("untouched", "/videos/"+kept, http.StatusOK)
}
