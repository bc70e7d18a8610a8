package web_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/testenv"
)

// TestLibraryShowsUnfinishedUploads returns to the library after an upload. The files have no audio, so
// they never become tracks. Their stages are simulated, because a test cannot keep a node busy.
func TestLibraryShowsUnfinishedUploads(t *testing.T) {
	testenv.Needs(t, "ffmpeg")
	t.Parallel()
	s := sharedSite(t)
	me := s.newUser(roleUser)
	p := s.openAs(me, browser.Emulation{Width: 390, Height: 800, Phone: true})
	p.Goto(s.URL + "/my/library")
	p.Wait(waitTimeout, visible("#choose-files"))
	p.Do(`{
		const chosen = new DataTransfer(), input = document.querySelector('#upload-file');
		for (const name of ['Morning.mp3', 'Night.mp3']) chosen.items.add(new File(['ID3' + name.repeat(100)], name));
		input.files = chosen.files;
		input.dispatchEvent(new Event('change'));
	}`)
	p.Wait(waitTimeout, contains("#batch-status", "Uploaded: 2 of 2.")+" && "+visible("#batch-done"))
	list := me.get("/shoal/tracks")
	simulate := func(upload string, progress object) {
		s.intercept("/api/v1/videos/"+upload+"/transcoding", func(w http.ResponseWriter, _ *http.Request) { writeProgress(w, progress) })
	}
	first, second := list.text("unfinished.0.uuid"), list.text("unfinished.1.uuid")
	simulate(first, object{"stage": "resting"})
	simulate(second, object{"stage": "waiting"})
	p.Reload()
	shows := func(text string) string { return contains("#unfinished", text) }
	p.Wait(waitTimeout, visible("#unfinished")+" && "+shows("Morning")+" && "+shows("Night"))
	p.Wait(waitTimeout, shows("the server is busy")+" && "+shows("Queued for processing"))

	simulate(second, object{"stage": "failed", "reason": "The file contains no playable media."})
	p.Wait(waitTimeout, shows("Processing failed: The file contains no playable media."))
	auditPage(t, p, "library-unfinished")

	me.call("DELETE", "/videos/"+first, nil)
	s.restore()
	p.Wait(waitTimeout, `document.querySelectorAll('#unfinished li').length === 1 && `+shows("Processing failed"))
}

// TestLibraryPage uploads a folder twice, and then searches, edits, plays and deletes its tracks.
func TestLibraryPage(t *testing.T) {
	testenv.SoakOnly(t) // processing can take minutes on a busy machine
	t.Parallel()
	s := sharedSite(t)
	me := s.newUser(roleUser)
	p := s.openAs(me, browser.Emulation{Width: 1200, Height: 800})
	p.Goto(s.URL + "/my/library")
	p.Wait(waitTimeout, visible("#choose-folder"))
	auditPage(t, p, "library-empty")

	files := `['cover.jpg', 'An image'], ['._1.mp3', 'Attributes']`
	for i, tags := range [][2]string{{"Trio", "Morning"}, {"Élodie", "Été"}, {"Trio", "<b>Night</b>"}} {
		file := clips.Encode(t, fmt.Sprintf("-f lavfi -i sine=d=3 -ac 2 -metadata artist=%s -metadata title=%s -metadata album=Tides song.mp3", tags[0], tags[1]))
		files += fmt.Sprintf(", ['%d.mp3', %s]", i+9, bytesInJS(file))
	}
	expectTitles := func(want string) {
		t.Helper()
		p.Wait(waitTimeout, `!document.querySelector('dialog') && [...document.querySelectorAll('#tracks td:nth-child(3) bdi')].map(e => e.textContent).join() === `+quote(want))
	}
	for range 2 {
		p.Do(`{
			const chosen = new DataTransfer(), input = document.querySelector('#upload-folder');
			for (const [name, data] of [` + files + `]) chosen.items.add(new File([data], name, {lastModified: 1}));
			input.files = chosen.files;
			input.dispatchEvent(new Event('change'));
		}`)
		p.Wait(5*waitTimeout, contains("#batch-status", "Uploaded: 3 of 3. Ready: 3. Failed: 0.")+" && "+visible("#batch-done"))
		expectTitles("Été,Morning,<b>Night</b>")
		saveScreenshot(t, p, "library-uploaded")
		p.Reload()
		expectTitles("Été,Morning,<b>Night</b>")
	}
	me.get("/accounts/" + me.name + "/video-playlists?search=Music").expect(object{"total": 1, "data.0.videosLength": 3})

	p.Click("#tracks [id^=play]")
	p.Wait(waitTimeout, `document.querySelector('#track-preview').currentTime > 0 && Math.round(document.querySelector('#track-preview').duration) === 3`)
	p.Click("#tracks [id^=edit]")
	p.Do(fill("#track-dialog", map[string]string{"title": "Hiver", "isrc": "123"}))
	p.Press(kb.Enter)
	p.Wait(waitTimeout, contains("#track-dialog", "12 letters and digits"))
	auditPage(t, p, "library-edit")
	p.Do(fill("#track-dialog", map[string]string{"isrc": "ZZ-A1B-26-00001"}))
	p.Press(kb.Enter)
	expectTitles("Hiver,Morning,<b>Night</b>")
	p.Click("#tracks [data-sort=artist] button")
	expectTitles("<b>Night</b>,Morning,Hiver")
	p.Do(fill("#library-filter", map[string]string{"search": "tri"}))
	expectTitles("<b>Night</b>,Morning")

	// act applies a bulk action to all tracks that the filter finds.
	act := func(button string, values map[string]string) {
		t.Helper()
		p.Click("#tracks tbody input")
		p.Click("#select-all")
		p.Wait(waitTimeout, contains("#selected", "2 tracks selected"))
		auditPage(t, p, "library-"+button)
		p.Click("#bulk-" + button)
		p.Do(fill("#track-dialog", values))
		submit(p, "#track-dialog")
		p.Wait(waitTimeout, contains("#library-outcome", "Saved"))
	}
	act("edit", map[string]string{"album": "Waves"})
	me.get("/shoal/tracks?search=trio+waves").expect(object{"total": 2})
	act("add", map[string]string{"playlist": "Nights"})
	p.Emulate(browser.Emulation{Width: 360, Height: 800, Phone: true})
	p.Goto(s.URL + "/my/library?playlist=" + me.get("/accounts/"+me.name+"/video-playlists?search=Nights").text("data.0.uuid"))
	expectTitles("Morning,<b>Night</b>")
	act("remove", map[string]string{})
	expectTitles("")
	p.Goto(s.URL + "/my/library?search=waves")
	expectTitles("Morning,<b>Night</b>")
	act("delete", map[string]string{})
	me.get("/shoal/tracks").expect(object{"total": 1, "data.0.isrc": "ZZA1B2600001"})
	p.Goto(s.URL + "/my/videos")
	p.Wait(waitTimeout, visible("#library-link")+" && "+visible("#videos-none"))
}
