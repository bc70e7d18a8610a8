package web_test

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/clips"
)

// chooseFiles fills a file input. The files are a JavaScript list of [path, content].
func chooseFiles(p *browser.Page, selector, files string) {
	p.Do(`{
		const chosen = new DataTransfer(), input = document.querySelector(` + quote(selector) + `);
		for (const [path, data] of [` + files + `]) {
			const file = new File([data], path.split('/').pop(), {lastModified: 1});
			chosen.items.add(Object.defineProperty(file, 'webkitRelativePath', {value: path}));
		}
		input.files = chosen.files;
		input.dispatchEvent(new Event('change'));
	}`)
}

// acceptImport answers all questions about an imported file with "Import as shown".
func acceptImport(p *browser.Page) {
	p.Do(`for (const box of document.querySelectorAll('[data-control^=accept]:not(:checked)')) box.click()`)
}

// TestImportSpreadsheet reads the template, a grid, a file whose dates the organizer has to complete,
// and one whose rows and columns need corrections.
func TestImportSpreadsheet(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	me := s.newUser(roleUser)
	room := me.newStream("Main hall", object{})
	p := s.openAs(me, browser.Emulation{Width: 390, Height: 900, Phone: true})
	p.Goto(s.URL + "/studio/" + room.uuid)
	for _, button := range []string{"#tab-talks", "#import-talks"} {
		p.Wait(waitTimeout, visible(button))
		p.Click(button)
	}
	const form = "#import-form"
	p.Wait(waitTimeout, visible(form))
	chooseFiles(p, form+" [name=file]", `['a.csv', decodeURIComponent(document.querySelector('#import-form [download]').href.split(',')[1])]`)
	p.Wait(waitTimeout, contains(form, "Organizing team"))

	const eventName = `document.querySelector('[name=eventName]').value`
	chooseFiles(p, form+" [name=file]",
		`['a.ics', 'BEGIN:VCALENDAR\nNAME:Boat Days\nBEGIN:VEVENT\nSUMMARY:Tides\nDTSTART:20310403T120000Z\nEND:VEVENT\nEND:VCALENDAR']`)
	p.Wait(waitTimeout, eventName+` === 'Boat Days'`)
	p.Do(eventName + ` = 'Sea Days'; document.querySelector('[name=eventName]').dispatchEvent(new Event('input'))`)

	chooseFiles(p, form+" [name=file]", `['a.csv', 'Time,Hall,Annex\nSaturday\n11:00,Opening,Knots\n12:15,Lunch,\n1:30,Maps,Clay']`)
	p.Wait(waitTimeout, contains(form, "Maps")+" && "+visible(form+" [name=titleColumn]")+" && "+visible(form+` [aria-label^="Break: Lunch"]:checked`))
	auditLayouts(t, p, "import-grid")
	p.Emulate(browser.Emulation{Width: 390, Height: 900, Phone: true})
	p.Click(form + " [name=afternoon]")
	p.Wait(waitTimeout, contains(form, "before 6 in the morning"))
	p.Do(`Object.assign(document.querySelector('[name=titleColumn]'), {value: '2'}).dispatchEvent(new Event('change'))`)
	p.Wait(waitTimeout, contains(form, "Maps")+" && !("+contains(form, "Annex (")+")")

	chooseFiles(p, form+" [name=file]", `['a.csv', 'Title;Date;Time\n"<i>&lt;b&gt;Tides&lt;/b&gt;</i>";03/04;12:00Z']`)
	p.Wait(waitTimeout, contains(form, "<b>Tides</b>")+" && "+contains(form, "could be swapped"))
	auditPage(t, p, "import-spreadsheet")
	p.Do(`document.querySelector('#import-form [name=date]').value = '2031-04-01'; document.querySelector('[name=monthFirst]').checked = true`)
	p.Click(form + " [name=monthFirst]")
	p.Wait(waitTimeout, visible(form+" [type=submit]:enabled"))
	p.Click(form + " [type=submit]")
	p.Wait(waitTimeout, contains("#talk-program", "<b>Tides</b>"))
	me.get("/shoal/lives/" + room.uuid + "/talks").expect(object{"talks.0.start": "2031-04-03T12:00:00Z"})
	me.get("/shoal/upcoming?account=" + me.get("/users/me").text("username")).expect(object{"lives.0.lineup.event": "Sea Days"})

	correctImport(t, p)
	p.Wait(waitTimeout, contains("#talk-program", "Soldering"))
	nextYear := strconv.Itoa(time.Now().Year() + 1)
	me.get("/shoal/lives/" + room.uuid + "/talks").expect(object{
		"talks.0.speakers":    "Sailing club",
		"talks.0.start":       nextYear + "-05-17T09:00:00Z",
		"talks.1.doNotRecord": false,
		"talks.2.title":       "Soldering",
		"talks.3.start":       nextYear + "-05-18T09:00:00Z",
	})
}

// correctImport answers the questions about a file, corrects a column and two rows, and saves it.
func correctImport(t *testing.T, p *browser.Page) {
	const program = `Time,Title,Puhuja,Time zone
17 May 2001,,,
9:00,Knots,Sailing club,UTC
10:00,Summer break,,UTC
TBA,Soldering,,UTC
Toinen päivä,,,
9:00,Maps,Library,UTC`
	const save = "#import-form [type=submit]"
	open := func() {
		p.Wait(waitTimeout, `!document.querySelector('#import-dialog[open]')`)
		p.Click("#import-talks")
		p.Wait(waitTimeout, visible("#import-form"))
		chooseFiles(p, "#import-form [name=file]", `['a.csv', `+quote(program)+`]`)
		p.Wait(waitTimeout, visible(save+":enabled"))
	}
	// The corrections must also win over the guesses that an earlier import has stored.
	open()
	p.Click(save)
	p.Wait(waitTimeout, visible("#import-questions [aria-invalid]:focus"))
	acceptImport(p)
	p.Click(save)
	p.Wait(waitTimeout, contains("#talk-program", "Summer break"))
	open()
	p.Wait(waitTimeout, contains("#import-questions", "2001")+" && "+contains("#import-rows", "No start time"))
	p.Wait(waitTimeout, contains("#import-questions", "were not recognized")+" && "+visible(`#import-questions [aria-label="Puhuja"]`))
	p.Click("#import-columns summary")
	auditLayouts(t, p, "import-review")
	p.Emulate(browser.Emulation{Width: 390, Height: 900, Phone: true})

	answer := func(control, value string) {
		selector := `#import-form [data-control="` + control + `"]`
		p.Wait(waitTimeout, visible(selector)+" && "+visible(save+":enabled"))
		p.Do(`{
			const control = document.querySelector(` + quote(selector) + `);
			Object.assign(control, {value: ` + quote(value) + `, checked: true});
			for (const name of ['change', 'blur']) control.dispatchEvent(new Event(name));
		}`)
	}
	answer("kind 4", "talk")
	answer("day 7", "on")
	answer("year", strconv.Itoa(time.Now().Year()+1))
	answer("column 3", "speakers")
	answer("kind 5", "talk")
	answer("start 5", "11:00")
	p.Wait(waitTimeout, visible(save+":enabled")+" && "+contains("#import-rows", "Rows of the file: 7 (left out: 0)"))
	auditPage(t, p, "import-corrected")
	acceptImport(p)
	p.Click(save)
}

// TestImportPlaylist uploads a folder with a playlist from Windows and a cover twice.
func TestImportPlaylist(t *testing.T) {
	t.Parallel()
	s := ownSite(t) // the tracks would hold up other tests' uploads
	me := s.newUser(roleUser)
	files := `['Music/Album/.AppleDouble/Alpha.mp3', 'Attributes'],
		['Music/Morning.m3u', '#EXTM3U\r\nAlbum\\Charlie.mp3\r\n<i>Lost</i>.mp3\r\nAlbum\\Alpha.mp3\r\n']`
	for name, args := range map[string]string{
		"Alpha.mp3":   "-f lavfi -i sine=d=3 -ac 2 song.mp3",
		"Charlie.mp3": "-f lavfi -i sine=d=3 -f lavfi -i color=blue:s=64x64,trim=end_frame=1 -map 0 -map 1 -c:v mjpeg -ac 2 song.mp3",
		"Folder.jpg":  "-f lavfi -i color=red:s=64x64 -frames:v 1 cover.jpg",
	} {
		files += fmt.Sprintf(", ['Music/Album/%s', %s]", name, bytesInJS(clips.Encode(t, args)))
	}
	p := s.openAs(me, browser.Emulation{Width: 390, Height: 900, Phone: true})
	for range 2 {
		p.Goto(s.URL + "/my/library?upload")
		p.Wait(waitTimeout, visible("#choose-folder"))
		chooseFiles(p, "#upload-folder", files)
		p.Wait(3*waitTimeout, contains("#batch-status", "Uploaded: 2 of 2.")+" && "+visible("#batch-done"))
		p.Wait(waitTimeout, contains("#batch-files", "“Morning”. Tracks: 2.")+" && "+contains("#batch-files", "<i>Lost</i>.mp3"))
	}
	auditPage(t, p, "import-playlist")
	playlist := me.get("/accounts/" + me.name + "/video-playlists?search=Morning").text("data.0.uuid")
	tracks := me.get("/video-playlists/" + playlist + "/videos")
	tracks.expect(object{"total": 2, "data.0.video.name": "Charlie", "data.1.video.name": "Alpha"})

	// A track's own cover takes precedence over the folder's.
	p.Wait(3*waitTimeout, contains("#batch-status", "Ready: 2."))
	for i, want := range []string{"0,0,1", "1,0,0"} {
		cover := me.get("/videos/" + tracks.text(fmt.Sprintf("data.%d.video.uuid", i))).text("previewPath")
		got := browser.Eval[string](p, `fetch(`+quote(cover)+`).then(r => r.blob()).then(createImageBitmap).then(image => {
			const pen = new OffscreenCanvas(1, 1).getContext('2d');
			pen.drawImage(image, -image.width / 2, -image.height / 2);
			return [...pen.getImageData(0, 0, 1, 1).data.slice(0, 3)].map(value => Math.round(value / 255)).join();
		})`)
		if got != want {
			t.Errorf("the cover of track %d has the color %s, want %s", i, got, want)
		}
	}
}
