package web_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
)

var guestPhone = browser.Emulation{Width: 390, Height: 844, Phone: true}

// guestEvent is a conference with three rooms, and a guest's phone.
type guestEvent struct {
	*site
	test  *testing.T
	guest *browser.Page
	rooms []stream
	stops map[stream]func()
}

const guestRoomOrder = "Main hall|Workshop|Library"

// TestGuestPages follows a guest through a conference, until its talks are published.
func TestGuestPages(t *testing.T) {
	t.Parallel()
	e := &guestEvent{site: ownSite(t), test: t, stops: map[stream]func(){}}
	e.root.changeSettings(object{"name": "Harbour Conf", "short": "A day of talks about boats, maps and small computers"})
	e.guest = e.open(guestPhone)
	e.expectSections("")
	e.addRoom("Main hall", "Opening keynote", "Charting the estuary with a depth sounder and a small computer", "Closing panel")
	e.addRoom("Workshop", "What <video> can do", "Incident review", "Soldering at sea")
	e.addRoom("Library", "A history of tide tables", "Lightning talks")
	for _, i := range []int{1, 2, 0} {
		room := e.rooms[i]
		e.root.put(roomRoute(room, "talks/now"), object{"talk": "0"})
		e.stops[room] = e.publish(room)
	}
	e.checkHome()
	e.checkProgram()
	e.checkRememberedLanguage()
	e.checkAllRooms()
	e.checkPoster()
	e.checkLostSource()
	e.checkAfterwards()
	e.checkOtherTalks()
	e.checkRename()
}

func roomRoute(room stream, name string) string { return "/shoal/lives/" + room.uuid + "/" + name }

// textsAre is true if the texts of the selected elements, joined by "|", equal want.
func textsAre(selector, want string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%q)].map((e) => e.textContent).join('|') === %q`, selector, want)
}

func (e *guestEvent) addRoom(name string, titles ...string) {
	room := e.root.newStream(name, object{"permanentLive": true, "saveReplay": true})
	e.root.put("/videos/live/"+room.uuid, object{"absenceTimeout": 900})
	var talks []object
	for i, title := range titles {
		start := time.Now().Truncate(time.Hour).Add(time.Duration(i-3) * time.Hour)
		talks = append(talks, object{
			"id":          strconv.Itoa(i),
			"title":       title,
			"speakers":    fmt.Sprintf("Speaker %c", 'A'+3*len(e.rooms)+i),
			"start":       start,
			"end":         start.Add(time.Hour),
			"doNotRecord": title == "Incident review",
		})
	}
	talks[0]["abstract"] = "What we learned in a year on the water."
	e.root.put(roomRoute(room, "talks"), object{"talks": talks})
	e.rooms = append(e.rooms, room)
}

func (e *guestEvent) await(conditions ...string) {
	e.test.Helper()
	e.guest.Wait(waitTimeout, strings.Join(conditions, " && "))
}

// audit checks the page on both screens, in both themes and in all languages.
func (e *guestEvent) audit(name string) {
	for _, look := range []struct {
		language string
		width    int
		dark     bool
	}{{"it", 1366, false}, {"es", 1366, true}, {"pt", 390, false}, {"fr", 390, false}, {"de", 390, true}, {"en", 390, false}} {
		e.guest.Emulate(browser.Emulation{Width: look.width, Height: max(844, *height), Phone: look.width == guestPhone.Width, Dark: look.dark})
		e.guest.Do(`Object.assign(document.querySelector('#language'), { value: ` + quote(look.language) + ` }).dispatchEvent(new Event('change'))`)
		e.await(`document.documentElement.lang === ` + quote(look.language))
		auditPage(e.test, e.guest, "guest-"+name+"-"+look.language)
	}
}

func (e *guestEvent) checkHome() {
	e.guest.Goto(e.URL)
	e.await(textsAre("#live .card-name", guestRoomOrder), contains("#live li:nth-child(2) .talk-next", "Not recorded"),
		textsAre("#live .talk-now strong", "Opening keynote|What <video> can do|A history of tide tables"))
	e.guest.Do(`document.querySelector('#timetable').scrollIntoView()`)
	e.await(`document.querySelectorAll('.timetable-talk').length === 8`, `document.querySelectorAll('.timetable-talk[aria-current] a').length === 3`)
	e.await(textsAre(".timetable > :first-child .timetable-rooms a", guestRoomOrder), contains(".timetable-facts", "1 hr"), contains("#dates", "20"))
	e.guest.Do(`const start = Date.now() - 3 * 3600_000; Date.now = () => start`)
	e.await(`document.querySelector('.timetable-now')`)
	e.guest.Do(`scrollTo(0, 0)`)
	e.audit("home")
}

// checkRememberedLanguage returns from a room that has neither the guest's language nor captions in it.
func (e *guestEvent) checkRememberedLanguage() {
	for i, code := range []string{"fr", "de"} {
		e.root.put(roomRoute(e.rooms[i], "languages"), object{"languages": []object{{"code": code}}})
		e.root.put(roomRoute(e.rooms[i], "captions"), object{"language": code})
	}
	e.guest.Goto(e.URL + "/w/" + e.rooms[0].uuid)
	e.await(textsAre("#name, #speakers, #room-name", "Opening keynote|Speaker A|Main hall"), contains("#languages-choice", "Français"),
		textsAre("#rooms li:nth-last-child(-n+3) a > :first-child", guestRoomOrder), playing)
	e.audit("room")
	e.guest.Click("#language-button")
	e.guest.Click("#languages-choice [value=fr]")
	e.guest.Click("#caption-buttons [value=fr]")
	e.audit("languages")

	e.guest.Goto(e.URL + "/w/" + e.rooms[1].uuid)
	e.await(contains("#languages-choice", "Deutsch"), textsAre("#language-panel [aria-pressed=true]", "Original|Captions off"))
	e.guest.Goto(e.URL + "/w/" + e.rooms[0].uuid)
	e.await(textsAre("#language-button", "Français · Captions on"))
	e.guest.Goto("about:blank")
}

func (e *guestEvent) checkAllRooms() {
	crew := *e
	crew.guest = e.openAs(e.root, guestPhone)
	crew.guest.Goto(e.URL + "/my/monitor")
	workshop := `.monitor-room:has([href$="` + e.rooms[1].uuid + `"]) `
	crew.await(contains(workshop+".talk-now", "What <video> can do"), textsAre(".monitor-room:has(.talk) h2", guestRoomOrder))
	crew.guest.Click("#monitor-active")
	crew.guest.Do(`for (const _ of ['double', 'click']) document.querySelector(` + quote(workshop+".next-talk") + `).click()`)
	crew.await(contains(workshop+".talk-now", "Not recorded"))
	e.root.get(roomRoute(e.rooms[1], "talks/now")).expect(object{"now.title": "Incident review"})
	e.stops[e.rooms[2]]()
	crew.await(contains(".monitor-room:last-child", "No source"))
	crew.audit("monitor")
	crew.guest.Goto("about:blank")
}

// checkPoster prints the event's poster as its owner, whose lists include an internal room.
func (e *guestEvent) checkPoster() {
	staff := e.root.newStream("Staff meeting", object{"permanentLive": true, "privacy": 4})
	talk := object{"title": "Budget", "start": time.Now(), "end": time.Now().Add(time.Hour)}
	e.root.put(roomRoute(staff, "talks"), object{"talks": []object{talk}})
	owner := *e
	owner.guest = e.openAs(e.root, guestPhone)
	owner.guest.Goto(e.URL + "/poster")
	owner.await(textsAre("#poster-name, #poster-rooms", "Harbour Conf|Main hall · Workshop · Library"), contains("#poster-time", "20"))
	owner.audit("poster")
	owner.guest.Goto("about:blank")
}

func (e *guestEvent) checkLostSource() {
	e.guest.Goto(e.URL + "/w/" + e.rooms[2].uuid)
	e.await(textsAre("#badge", "Interrupted"), status("Stream interrupted"))
	e.root.put(roomRoute(e.rooms[2], "break"), object{"message": "Lunch"})
	e.await(textsAre("#badge", "On a break"), contains(".status", "Lunch"))
}

func (e *guestEvent) checkAfterwards() {
	beforeEnd := time.Now().Truncate(time.Second)
	for _, room := range e.rooms {
		e.stops[room]()
		e.root.post("/shoal/studio/"+room.uuid+"/end", nil)
	}
	ended, err := time.Parse(time.RFC3339, e.awaitState(e.rooms[0].uuid, "ended").text("endedAt"))
	if err != nil || ended.Before(beforeEnd) {
		e.test.Errorf("the room was last live at %v (%v), want %v or later", ended, err, beforeEnd)
	}
	e.anonymous.await("/videos?isLive=false&search=keynote", "total", 1)
	// The workshop's first talk is next to the unrecorded one.
	waiting := e.root.await("/shoal/reviews", "reviews.0.video.name", "What <video> can do").list("reviews")[0]
	e.root.post("/shoal/videos/"+waiting.text("video.uuid")+"/review", object{"version": waiting.text("version"), "publish": true})
	e.guest.Goto(e.URL + "/w/" + e.rooms[0].uuid)
	e.await(contains("#since", "Last live"), contains("#talks a", "Watch replay"), "!"+visible("#language-button"))
	e.audit("ended")

	e.guest.Goto(e.URL)
	e.await(`document.querySelector('.hero ~ section:not([hidden])')?.id === 'replays'`, contains("#replays", "Speaker A"),
		textsAre("#later .card-name", guestRoomOrder), textsAre("#later .card-picture .badge", "Ended|Ended|Ended"))
	e.guest.Do(`document.querySelector('#timetable').scrollIntoView()`)
	const keynote = `[...document.querySelectorAll('.timetable-talk a')].find((a) => a.text === 'Opening keynote')`
	e.await(keynote)
	e.guest.Do(`scrollTo(0, 0)`)
	e.audit("after")

	e.guest.Goto(browser.Eval[string](e.guest, keynote+".href"))
	e.await(textsAre("#name, #speakers, #room-name, #description", "Opening keynote|Speaker A|Main hall|What we learned in a year on the water."))
	e.audit("replay")

	e.guest.Goto(e.URL + "/archive")
	e.await(contains(".shelf.event", "Opening keynote"))
	e.audit("archive")
	e.guest.Goto(browser.Eval[string](e.guest, `document.querySelector('.shelf.event header a').href`))
	e.await(contains("#videos", "Opening keynote"), "!"+contains("#videos", "Incident review"))
}
