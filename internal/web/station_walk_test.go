package web_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/testenv"
)

// albumFiles returns tagged tracks with cover art, for chooseFiles.
func albumFiles(t *testing.T, titles ...string) string {
	var files []string
	for i, title := range titles {
		song := clips.Encode(t, fmt.Sprintf("-f lavfi -i sine=d=40 -f lavfi -i mandelbrot=s=400x400:start_scale=0.0%d,hue=h=%d,trim=end_frame=1 "+
			"-map 0 -map 1 -c:v mjpeg -ac 2 -b:a 32k -metadata artist=Sinewave -metadata album=<b>Tides</b> -metadata title=%s song.mp3", 1+3*i, 110*i, title))
		files = append(files, fmt.Sprintf("['Music/%d.mp3', %s]", i, bytesInJS(song)))
	}
	return strings.Join(files, ",")
}

// TestNewStation counts the clicks from a new site's first page to music on its home page.
func TestNewStation(t *testing.T) {
	t.Parallel()
	const maxClicks = 6
	s := ownSite(t, "--icecast", "127.0.0.1:0", "--lives", "[]")
	s.root.changeSettings(object{"setUp": false})
	files := albumFiles(t, "Foghorn", "Undertow", "Driftwood")
	p := s.open(browser.Emulation{Width: 1366, Height: 900})
	p.AddInitScript(`addEventListener('click', (event) => {
		if (event.target.type === 'file') event.preventDefault();
		if (event.isTrusted) sessionStorage.clicks = Number(sessionStorage.clicks ?? 0) + 1;
	}, true)`)
	click := func(selector string) {
		t.Helper()
		p.Wait(waitTimeout, visible(selector))
		p.Click(selector)
	}
	p.Goto(s.URL)
	click("#none-do")
	p.Wait(waitTimeout, `document.readyState === 'complete' && `+visible("#login-form"))
	p.Do(fill("#login-form", map[string]string{"username": "root", "password": password}))
	click("#login-form [type=submit]")
	click("#purpose-radio")
	p.Do(fill("#setup-form", map[string]string{"instanceName": "Radio Été"}))
	click("#setup-form [type=submit]")
	click("#first-steps .strong")
	click("#choose-folder")
	auditPage(t, p, "new-station-upload")
	chooseFiles(p, "#upload-folder", files)
	// Only the first track is awaited: once it is on the air, a busy machine pauses the others.
	p.Wait(4*waitTimeout, visible("#aired")+` && (document.querySelector('#tracks').scrollIntoView(), document.querySelector('#tracks img'))`)
	if clicks := browser.Eval[int](p, `Number(sessionStorage.clicks)`); clicks > maxClicks {
		t.Errorf("going on the air took %d clicks, want at most %d", clicks, maxClicks)
	}
	auditLayouts(t, p, "new-station-library")

	click(`.tabs [href^="/station/on-air"]`)
	p.Wait(waitTimeout, visible(".playing-art img")+" && "+visible("#coming-tracks img")+" && "+contains("#listen", "/listen/radio-ete"))
	auditLayouts(t, p, "new-station-on-air")
	receiver := http.Client{Timeout: waitTimeout}
	audio, err := receiver.Get(s.server.base + "/listen/radio-ete")
	assert.NoError(t, err)
	_, err = io.CopyN(io.Discard, audio.Body, 2000)
	audio.Body.Close()
	if kind := audio.Header.Get("Content-Type"); err != nil || kind != "audio/mpeg" {
		t.Errorf("the stream URL sends %s: %v", kind, err)
	}

	guest := s.open(browser.Emulation{Width: 390, Height: 900})
	guest.Goto(s.URL)
	guest.Wait(waitTimeout, contains(".radio-artist", "Sinewave")+" && "+contains(".radio-album", "<b>Tides</b>"))
	guest.Wait(waitTimeout, `(({title, artist, artwork}, cover) => cover?.naturalWidth === 480 && artwork[0].src === cover.src &&
		artist === 'Sinewave' && title === document.querySelector('.radio-title').textContent
	)(navigator.mediaSession.metadata, document.querySelector('.radio-artwork img'))`)
	guest.Wait(waitTimeout, video+`.currentTime > 0 && !`+video+`.paused && document.querySelector('.radio-recent img')`)
	guest.Click(".begin")
	guest.Wait(waitTimeout, video+`.paused && document.activeElement.ariaLabel === 'Play'`)
	auditLayouts(t, guest, "new-station-home")

	owner := newSession(t, s.server.base, "root", password)
	api := "/shoal/lives/" + owner.get("/shoal/session").text("stations.0.uuid")
	key := owner.post(api+"/presenters", object{"name": "Night desk"}).text("password")
	music := owner.get(api + "/schedule").at("value.slots.0")
	show := object{"name": "Late jazz", "show": true, "days": []int{1, 2, 3, 4, 5, 6, 7}, "start": "00:00", "end": "00:00"}
	owner.put(api+"/schedule", object{"timeZone": "UTC", "includePrivate": true, "slots": []any{music, show}})
	desk := s.open(browser.Emulation{Width: 390, Height: 844})
	desk.Goto(s.URL + "/present#" + key)
	desk.Wait(waitTimeout, contains("#show", "Late jazz")+" && "+contains("#heard-title", "Sinewave"))
	// The show ends at midnight.
	desk.Wait(waitTimeout, `Math.abs(document.querySelector('#time-left').textContent.split(':').reduce((sum, n) => sum * 60 + +n, 0) -
		(86400 - Date.now() / 1000 % 86400)) < 5`)
	auditPage(t, desk, "presenter-desk")
	args := strings.Fields("-v error -re -f lavfi -i sine -ac 2 -c:a libmp3lame -f flv rtmp://" + s.rtmp + "/live/" + key)
	presenter := testenv.Command(t, "ffmpeg", args...)
	assert.NoError(t, presenter.Start())
	t.Cleanup(func() { _ = presenter.Wait() })
	desk.Wait(waitTimeout, textsAre("#heard", "You"))
	guest.Reload()
	guest.Wait(waitTimeout, contains(".radio-title", "Late jazz")+" && "+contains(".radio-artist", "Night desk")+" && "+contains(".radio-recent", "Sinewave"))
	guest.Wait(waitTimeout, visible(".radio-artwork svg")+" && "+visible("#program circle")+" && "+visible("#past-shows a"))
	auditPage(t, guest, "new-station-presenter")
	p.Wait(waitTimeout, contains("#playing-title", "Late jazz"))
	guest.Click("#past-shows a")
	guest.Wait(waitTimeout, textsAre("#above, h1", "Radio Été|Past shows")+" && "+visible("#artwork > *"))
	expectNoPageErrors(t, guest)
}
