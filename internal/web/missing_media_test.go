package web_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/network/control"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

// TestMediaMissingAfterRestore restores a backup without recordings, and later returns the old recordings.
func TestMediaMissingAfterRestore(t *testing.T) {
	t.Parallel()
	oldData, cfg := t.TempDir(), apptest.Config(t)
	old := ownSite(t, "--data", oldData)
	video := old.newReplay(old.root, "Opening night", 8*time.Second)
	playlist := old.root.post("/video-playlists", object{"displayName": "Season", "privacy": public, "videoChannelId": old.root.channelID}).text("videoPlaylist.uuid")
	old.root.post("/video-playlists/"+playlist+"/videos", object{"videoId": video})
	var backup bytes.Buffer
	assert.NoError(t, control.Dial(oldData).Backup(t.Context(), &backup, false))
	_, err := app.Restore(t.Context(), cfg, "test", &backup)
	assert.NoError(t, err)

	s := ownSite(t, "--data", cfg.Data)
	s.root.post("/shoal/access/confirm", object{"ids": []string{"video-" + video}})
	s.anonymous.get("/videos/" + video).expect(object{"mediaMissing": true})
	p := s.openAs(s.root, browser.Emulation{Width: 360, Height: 740, Phone: true})
	for _, page := range []struct{ name, path, condition string }{
		{"backup", "/admin/backup", visible("#backup-omitted") + " && " + contains("#backup-omitted", "music")},
		{"home", "/", contains("main", "Media missing")},
		{"videos", "/my/videos", contains("#videos", "Media missing")},
		{"playlist", "/w/p/" + playlist, contains("#videos", "Media missing") + ` && document.querySelector('#play').hidden`},
		{"watch", "/w/" + video, contains("#player", "files are missing") + ` && !document.querySelector('#download')`},
	} {
		p.Goto(s.URL + page.path)
		p.Wait(waitTimeout, page.condition)
		auditPage(t, p, "missing-"+page.name)
	}
	inFeed := func(name string) bool {
		return strings.Contains(browser.Eval[string](p, `fetch('/feeds/`+name+`').then((r) => r.text())`), "Opening night")
	}
	if inFeed("videos.xml") || inFeed("podcast/videos.xml?videoChannelName=root_channel") {
		t.Error("a feed lists the video without its media")
	}

	assert.NoError(t, os.CopyFS(filepath.Join(cfg.Data, "recordings"), os.DirFS(filepath.Join(oldData, "recordings"))))
	p.Wait(waitTimeout, `document.querySelector('video').currentTime > 0 && !!document.querySelector('#download')`)
	if !inFeed("videos.atom") { // the other feeds are still cached
		t.Error("the feed omits the video after its media returned")
	}
}
