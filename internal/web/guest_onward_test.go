package web_test

import (
	"testing"
	"time"

	"shoal/internal/testkit/browser"
)

// These steps of TestGuestPages lead a guest from one page of an event to the next.

// expectSections checks the header's links, which are joined by "|".
func (e *guestEvent) expectSections(want string) {
	e.test.Helper()
	e.guest.Goto(e.URL + "/about")
	e.await(`[...document.querySelectorAll('.sections a')].filter((a) => a.offsetWidth).map((a) => a.text).join('|') === ` + quote(want))
}

// checkProgram imports a name for the event, and follows the header's link.
func (e *guestEvent) checkProgram() {
	room := e.rooms[0]
	rooms := []object{{"name": "Main hall", "stream": room.uuid, "talks": e.root.get(roomRoute(room, "talks")).at("talks")}}
	e.root.post("/shoal/video-channels/root_channel/program", object{"rooms": rooms, "save": true, "eventName": "Boat <Days>"})
	e.expectSections("Program")
	e.guest.Click(`.sections [href="/program"]`)
	e.await(textsAre("h1", "Boat <Days>"), `document.querySelectorAll('.timetable-talk').length === 8`,
		`!document.querySelector('#rename-event')`)
	e.audit("program")
}

// checkOtherTalks withdraws talks while a guest has another one's replay open.
func (e *guestEvent) checkOtherTalks() {
	e.anonymous.await("/shoal/collections", "data.0.total", 3)
	event := e.anonymous.get("/shoal/collections")
	uuid := func(i string) string { return event.text("data.0.videos." + i + ".uuid") }
	title := func(i string) string { return event.text("data.0.videos." + i + ".name") }
	e.expectSections("Program|Archive")
	e.guest.Goto(e.URL + "/w/" + uuid("1"))
	e.await(textsAre("#related h2", "More from Boat <Days>"), textsAre("#related .card-name", title("2")+"|"+title("0")))
	e.guest.Do(`document.querySelector('#related').scrollIntoView()`)
	e.audit("other-talks")

	e.root.put("/videos/"+uuid("2"), object{"privacy": 2})
	e.root.put("/videos/"+uuid("0"), object{"name": "A talk without names"})
	e.guest.Reload()
	e.await(textsAre("#related .card-name", "A talk without names"))
	// An unlisted talk's link does not show that it is part of the event.
	e.anonymous.get("/shoal/collections?video=" + uuid("2")).expect(object{"total": 0})
}

func (e *guestEvent) checkRename() {
	owner := *e
	owner.guest = e.openAs(e.root, guestPhone)
	owner.guest.Goto(browser.Eval[string](e.guest, `document.querySelector('#related header a').href`))
	owner.await(visible("#rename-event"))
	owner.guest.Click("#rename-event")
	owner.await(`document.querySelector('#event-name').value === 'Boat <Days>'`)
	auditPage(e.test, owner.guest, "guest-rename")
	owner.guest.Do(fill("#event-name-form", map[string]string{"name": "Harbour Days"}))
	owner.guest.Click("#event-name-form [type=submit]")
	owner.await(textsAre("h1", "Harbour Days"), `!document.querySelector('dialog[open]')`)
	e.guest.Goto(e.URL + "/program")
	e.await(textsAre("h1", "Harbour Days"))
}

// TestPastShows records a show's first episode.
func TestPastShows(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	owner := s.newUser(roleUser)
	station := owner.newStream("Valley FM", object{"permanentLive": true, "saveReplay": true})
	show := object{"name": "Monday Mix", "show": true, "days": []int{1, 2, 3, 4, 5, 6, 7}, "start": "00:00", "end": "00:00"}
	owner.put(roomRoute(station, "schedule"), object{"timeZone": "UTC", "slots": []object{show}})
	owner.put(roomRoute(station, "station"), object{"name": "valley", "codec": "aac", "publish": "shows"})
	sendAtOnce(t, s.rtmp, station.key, 8*time.Second)
	filter := "?stream=" + station.uuid + "&channel=" + owner.get("/videos/"+station.uuid).text("channel.name")
	episode := s.anonymous.await("/shoal/collections"+filter, "data.0.name", "Monday Mix").list("data.0.videos")[0]

	guest := s.open(guestPhone)
	guest.Goto(s.URL + "/archive" + filter)
	guest.Wait(waitTimeout, textsAre("#above, h1, .shelf h2, .card-name", "Valley FM|Past shows|Monday Mix|Monday Mix"))
	guest.Wait(waitTimeout, visible("#artwork > *")+" && "+visible(".shelf .artwork svg"))
	auditLayouts(t, guest, "past-shows")

	// The page writes the title's date in the reader's way, until a person edits the title.
	page := s.URL + "/w/" + episode.text("uuid")
	guest.Goto(page)
	guest.Wait(waitTimeout, textsAre("#name", "Monday Mix")+` && /\d:\d\d/.test(document.querySelector('#since').textContent)`)
	typed := "Last " + episode.text("name")
	owner.put("/videos/"+episode.text("uuid"), object{"name": typed})
	guest.Goto(page)
	guest.Wait(waitTimeout, textsAre("#name", typed))
	expectNoPageErrors(t, guest)
}
