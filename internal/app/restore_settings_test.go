package app_test

import (
	"bytes"
	"errors"
	"fmt"
	"mime/multipart"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"shoal/cluster/backup"
	"shoal/internal/admin/netconfig"
	"shoal/internal/admin/netconfig/internet"
	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/sys/damage"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/foreign"
)

// uploadFile uploads a public video, and returns its UUID once it is processed.
func (c adminClient) uploadFile(name string, file []byte) string {
	c.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	err := errors.Join(form.WriteField("name", name), form.WriteField("channelId", "1"), form.WriteField("privacy", "1"))
	part, partErr := form.CreateFormFile("videofile", "file.mkv")
	assert.NoError(c, errors.Join(err, partErr))
	_, _ = part.Write(file) // a buffer cannot fail
	_ = form.Close()
	c.upload("POST", "/videos/upload", form.FormDataContentType(), body.Bytes())
	var list struct{ Data []struct{ UUID, Name string } }
	eventually.NoError(c, "the upload", func() error {
		c.must("GET", "/../videos?sort=-createdAt", "", &list)
		if len(list.Data) == 0 || list.Data[0].Name != name {
			return errors.New("it is not published")
		}
		return nil
	})
	return list.Data[0].UUID
}

func (c adminClient) download(uuid string) string {
	c.Helper()
	return c.read("/videos/" + uuid + "/trim/original.mp4")
}

// TestDefaultBackupHasMusic restores a station without its old disk. One of its files has two audio tracks.
func TestDefaultBackupHasMusic(t *testing.T) {
	t.Parallel()
	const tone = "-f lavfi -i sine=d=1 "
	twoTracks := clips.Encode(t, tone+"-map 0 -map 0 -c:a flac -f matroska -")
	video := clips.Encode(t, tone+"-f lavfi -i color=s=64x64:d=1 -c:v libx264 -preset ultrafast -c:a aac -f matroska -")
	_, c := startOldMill(t, apptest.Config(t))
	song, film := c.uploadFile("Song", twoTracks), c.uploadFile("Film", video)
	if got := c.read("/../users/me/notifications?typeOneOf=107"); !strings.Contains(got, song) || strings.Contains(got, film) {
		t.Errorf("notifications of lost tracks: %s", got)
	}

	included := map[string]int{}
	for _, query := range []string{"?noMusic=true", "", "?recordings=true"} {
		summary, err := backup.Check(t.Context(), strings.NewReader(c.read("/backup"+query)))
		assert.NoError(t, err)
		included[query] = summary.Included
	}
	if included["?noMusic=true"] != 0 || included[""] == 0 || included[""] >= included["?recordings=true"] {
		t.Errorf("files in the backups: %v", included)
	}
	cfg := apptest.Config(t)
	_, err := app.Restore(t.Context(), cfg, "test", strings.NewReader(c.read("/backup")))
	assert.NoError(t, err)
	if restored := logInAsRoot(t, apptest.Start(t, cfg)); restored.download(song) != c.download(song) {
		t.Error("the restored music differs")
	}
}

func TestRestoreOnlyOffersNetworkSettings(t *testing.T) {
	t.Parallel()
	old := apptest.Config(t)
	_, port, _ := net.SplitHostPort(foreign.FreeAddress(t))
	settings := `{"settings":{"ports":{"icecast":` + port + `},"noFederation":true}}`
	assert.NoError(t, damage.WriteFile(filepath.Join(old.Data, "network.json"), []byte(settings+"\n")))
	n, c := startOldMill(t, old)
	c.must("PUT", "/network/internet", `{"name":"mill.example","updateUrl":"https://dns.example/?ip={ip}"}`, nil)
	file := c.read("/backup")
	n.Stop()

	cfg := apptest.Config(t)
	_, err := app.Restore(t.Context(), cfg, "test", strings.NewReader(file))
	assert.NoError(t, err)
	n = apptest.Start(t, cfg)
	c = logInAsRoot(t, n)
	var network netconfig.State
	c.must("GET", "/network", "", &network)
	if r := network.Restored; r == nil || r.Federation || fmt.Sprint(r.Protocols) != "[{icecast "+port+"}]" {
		t.Errorf("offered %+v", r)
	}
	for _, p := range network.Protocols {
		if p.On {
			t.Errorf("the restore has turned on %s", p.Name)
		}
	}
	var names internet.State
	c.must("GET", "/network/internet", "", &names)
	if names.Public.Name != "mill.example" || names.Provider != "url" || names.Public.On {
		t.Errorf("Internet settings: %+v", names)
	}

	c.must("PUT", "/network/internet", `{"name":""}`, nil)
	n.Stop()
	logInAsRoot(t, apptest.Start(t, cfg)).must("GET", "/network/internet", "", &names)
	if names.Public.Name != "" {
		t.Error("a restart has brought back the removed name")
	}
}
