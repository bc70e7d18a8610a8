package web_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/clips"
)

// TestStationPages sets a station up on a phone: its music, name, schedule and presenters.
func TestStationPages(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	me := s.newUser(roleUser)
	live := me.newStream("Harbor Radio", object{"permanentLive": true})
	api := "/shoal/lives/" + live.uuid
	me.put(api+"/station", object{})
	p := s.openAs(me, browser.Emulation{Width: 360, Height: 800, Phone: true})

	// Processing can take minutes on a busy machine, so it is not awaited.
	movie := clips.Encode(t, clipSource+"-t 1 -s 160x90 movie.mp4")
	p.Goto(s.URL + "/my/upload?station")
	p.Wait(waitTimeout, `document.querySelector('#upload-privacy')?.value === '3'`)
	p.Do(`{
		const files = new DataTransfer();
		files.items.add(new File(['These are notes about the music, and no music.'.repeat(99)], 'notes.mp3'));
		files.items.add(new File([], 'empty.mp3'));
		files.items.add(new File([` + bytesInJS(movie) + `], 'high_tide.mp4'));
		document.querySelector('#upload-file').files = files.files;
	}`)
	p.Do(fill("#upload-form", map[string]string{"playlist": "Mornings"}))
	auditPage(t, p, "station-upload-form")
	submit(p, "#upload-form")
	p.Wait(waitTimeout, visible("#batch-done")+` && `+contains("#batch-status", "Uploaded: 1 of 3.")+` && `+contains("#batch-files", "damaged or in an unsupported format"))
	p.Wait(waitTimeout, contains("#batch-files", "The file is empty."))
	auditPage(t, p, "station-upload")
	me.get("/users/me/videos?isLive=false").expect(object{"total": 1, "data.0.name": "high tide"})
	empty := me.post("/video-playlists", object{"displayName": "Empty", "privacy": 3}).text("videoPlaylist.uuid")
	var mornings string
	for _, list := range me.get("/accounts/" + me.name + "/video-playlists").list("data") {
		if list.text("displayName") == "Mornings" {
			mornings = list.text("uuid")
			list.expect(object{"videosLength": 1})
		}
	}
	me.post("/video-playlists/"+mornings+"/videos", object{"videoId": s.newReplay(me, "Low tide", 2*time.Second)})

	p.Goto(s.URL + "/studio/" + live.uuid + "#station")
	p.Wait(waitTimeout, visible("#panel-station form"))
	p.Click(`#panel-station a[href^="/station/settings"]`)
	p.Wait(waitTimeout, `document.querySelector(".station-settings #panel-station form:not([hidden])")`)
	p.Reveal("#panel-station form")
	name := "harbor-" + me.name
	p.Do(fill("#panel-station form", map[string]string{"name": "/" + name + ".mp3"}))
	submit(p, "#panel-station form")
	p.Wait(waitTimeout, contains("#panel-station .field-text", "/listen/"+name))
	p.Do(fill("#settings-form", map[string]string{"replayPrivacy": "3", "latencyMode": "2"}))
	p.Click("#settings-form [type=submit]")
	p.Wait(waitTimeout, formResult("#settings-form", "Saved."))
	me.get("/shoal/studio/" + live.uuid).expect(object{"replayPrivacy": 3, "live.latencyMode": 2, "permanent": true})
	p.Wait(waitTimeout, `!document.querySelector("main").textContent.includes("OBS")`)
	auditPage(t, p, "station-settings")

	open := func(page, selector string) {
		p.Goto(s.URL + "/station/" + page)
		p.Wait(waitTimeout, `document.querySelector(`+quote(selector)+`)`)
	}
	open("presenters", "#presenters form")
	p.Do(fill("#presenters form", map[string]string{"name": "Anna"}))
	submit(p, "#presenters form")
	p.Wait(waitTimeout, contains(".presenters", "Password for Anna"))
	p.Click(".presenters [aria-expanded]")
	p.Wait(waitTimeout, contains(".presenters code", "/present#"+me.get(api+"/presenters").text("presenters.0.password")))
	auditPage(t, p, "station-presenters")

	const editor = "#slot-editor form"
	toggle := func(selector string) { p.Do(`document.querySelector(` + quote(editor+" "+selector) + `).click()`) }
	refused := func(field, text string) {
		t.Helper()
		submit(p, editor)
		p.Wait(waitTimeout, contains(editor, text)+` && document.activeElement.name === `+quote(field))
	}
	focused := func(name string) string {
		return `document.activeElement.matches('.week-entry') && document.activeElement.textContent.includes(` + quote(name) + `)`
	}
	saved := func(name string) {
		t.Helper()
		submit(p, editor)
		p.Wait(waitTimeout, focused(name))
	}
	open("schedule", "#all-week")
	p.Click("#all-week")
	p.Do(fill(editor, map[string]string{"name": "<b>Breakfast</b>", "playlist": empty}))
	refused("playlist", "Choose a playlist with at least one track")
	p.Do(fill(editor, map[string]string{"playlist": mornings}))
	saved("<b>Breakfast</b>")
	me.await(api+"/plays", "plays.0.source", "schedule")
	p.Click("#schedule-settings summary")
	p.Wait(waitTimeout, `!document.querySelector("#schedule-settings").textContent.includes("Watch later")`)
	p.Do(fill("#schedule-settings form", map[string]string{"jingles.playlist": mornings}))
	submit(p, "#schedule-settings form")
	p.Wait(waitTimeout, formResult("#schedule-settings form", "Saved."))
	me.get(api + "/schedule").expect(object{"value.jingles.every": 4})
	p.Do(fill("#schedule-settings form", map[string]string{"timeZone": "Pacific/Auckland", "jingles.playlist": ""}))
	submit(p, "#schedule-settings form")
	p.Wait(waitTimeout, formResult("#schedule-settings form", "Saved."))

	day := (int(time.Now().Weekday())+2)%7 + 1 // in three days, so that the show is never on the air
	p.Do(fmt.Sprintf(`document.querySelectorAll('.week-head button')[%d].click()`, day-1))
	p.Do(fill(editor, map[string]string{"name": "Jazz", "playlist": mornings}))
	toggle("[name=show]")
	refused("start", "This entry overlaps another.")
	toggle("[name=show]")
	toggle("[name=presenters]")
	auditPage(t, p, "station-entry")
	p.Do(fill(editor, map[string]string{"url": "ftp://127.0.0.1/live"}))
	refused("url", "Enter the http or https URL")
	p.Do(fill(editor, map[string]string{"url": ""}))
	saved("Jazz")
	me.get(api + "/schedule").expect(object{"value.slots.0.shuffle": true, "value.slots.1.days.0": day, "value.slots.1.presenters.0": "Anna"})
	p.Press(kb.ArrowUp)
	p.Wait(waitTimeout, focused("Breakfast"))
	p.Do(fmt.Sprintf(`document.querySelectorAll('.week-head button')[%d].click()`, day-1))
	p.Do(fill(editor, map[string]string{"name": "Book club", "repeat": "monthly", "start": "20:00", "end": "21:00"}))
	auditPage(t, p, "station-monthly")
	submit(p, editor)
	p.Wait(waitTimeout, contains("#other-entries", "Book club · Every 1st"))
	auditPage(t, p, "station-schedule")

	open("on-air", "#stop:not([hidden])")
	clickAndConfirm(p, "#stop")
	p.Wait(waitTimeout, visible("#start-playout"))
	p.Click("#start-playout")
	p.Wait(waitTimeout, visible("#skip")+` && document.querySelector('#coming-tracks li')`)
	p.Wait(waitTimeout, contains("#playing-source", "<b>Breakfast</b>")+` && `+contains("#listen", "/listen/"+name))
	auditPage(t, p, "station-on-air")
	open("reports", ".plays tbody tr")
	auditPage(t, p, "station-reports")
	open("presenters", ".presenters li")
	clickAndConfirm(p, ".presenters li > .button")
	p.Wait(waitTimeout, `!document.querySelector('.presenters li')`)

	p.Goto(s.URL + "/w/" + live.uuid)
	p.Wait(waitTimeout, contains("#program", "<b>Breakfast</b>")+` && `+contains("#program", "Pacific/Auckland")+` && `+contains("#program .badge", "Now"))
	p.Wait(waitTimeout, contains(".radio-links", "/listen/"+name))
	auditPage(t, p, "station-page")

	me.call(http.MethodDelete, "/video-playlists/"+mornings, nil)
	open("schedule", "#week")
	p.Wait(waitTimeout, contains("#schedule-problem .bad", " to play"))
	// Both entries have lost their playlist, so neither can be corrected alone.
	p.Do(`document.querySelector('.week-entry:not(.show)').click()`)
	clickAndConfirm(p, editor+" .danger")
	p.Wait(waitTimeout, contains(editor, "Your change is not saved yet"))
	p.Do(fill(editor, map[string]string{"playlist": ""}))
	saved("Jazz")
	me.get(api + "/schedule").expect(object{"value.slots.0.name": "Jazz"})
	me.post("/shoal/studio/"+live.uuid+"/end", nil)

	// A stream that becomes a station has published replays that are not shows.
	older := me.newStream("Older Radio", object{"permanentLive": true, "saveReplay": true})
	api = "/shoal/lives/" + older.uuid
	sendAtOnce(t, s.rtmp, older.key, 2*time.Second)
	me.await(api+"/music-replays", "published", 1)
	me.put(api+"/station", object{})
	open("on-air?station="+older.uuid, ".music-warning .strong")
	auditPage(t, p, "station-warning")
	p.Click(".music-warning .strong")
	p.Wait(waitTimeout, contains(".music-warning", "Only shows are published now."))
	me.get(api + "/music-replays").expect(object{"published": 0})
	p.Wait(waitTimeout, contains("#recordings", "Days of music kept: 0"))
}
