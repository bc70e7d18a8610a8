package web_test

import (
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
	e.await(textsAre("h1", "Boat <Days>"), `document.querySelectorAll('.timetable-talk').length === 8`, `!document.querySelector('#rename-event')`)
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
