//go:build linux

package acceptance

import (
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
)

// TestTalkPages imports a program, runs two talks while a guest follows, and moves the cut between them.
func TestTalkPages(t *testing.T) {
	parallel(t, 35*time.Second)
	h := newSite(t, node.Options{})
	v, in := h.createLive("Main hall", nil)
	b := browser.Start(t)
	crew, guest := adminTab{b.Open(t, laptopWindow), t}, adminTab{b.Open(t, laptopWindow), t}
	crew.Goto(h.node.URL("/login"))
	crew.logIn()
	crew.Goto(h.node.URL("/studio/" + v.UUID))
	crew.enterProgram()
	const title, second = "Opening & welcome", "What the <video> element can do"
	crew.press("#next-talk")
	crew.awaitText("#talk-bar .talk-now", title)
	h.publishUntilEnd(v.UUID, in, h.tinyClip("-r 5 -g 5").Loop())
	h.awaitRecorded(v.UUID, 1)
	guest.Goto(h.node.URL("/w/" + v.UUID))
	guest.awaitText("#name", title)
	guest.awaitText("#talks .talk-next", second)
	guest.Goto("about:blank")
	h.awaitRecorded(v.UUID, 6)
	crew.press("#next-talk")
	crew.awaitText("#talk-bar .talk-now", second)
	h.awaitTalks(v.UUID, title)
	h.awaitRecorded(v.UUID, 1)
	crew.press("#finish-talk")
	before := h.awaitTalks(v.UUID, title, second)[1]
	crew.moveCutEarlier(before.UUID)
	if after := h.awaitTalks(v.UUID, title, second)[1]; after.Duration <= before.Duration {
		t.Errorf("the second talk has %v s after the move, want more than %v s", after.Duration, before.Duration)
	}
}

// TestRoomPages invites a crew member, who monitors two rooms and switches between their watch pages.
func TestRoomPages(t *testing.T) {
	parallelHeavy(t, 25*time.Second)
	h := newSite(t, node.Options{})
	hall, hallIngest := h.createLive("Main hall", nil)
	workshop, workshopIngest := h.createLive("Workshop", nil)
	b := browser.StartLowCPU(t)
	owner, crew := adminTab{b.Open(t, laptopWindow), t}, adminTab{b.Open(t, laptopWindow), t}
	owner.Goto(h.node.URL("/login"))
	owner.logIn()
	owner.Goto(h.node.URL("/studio"))
	crew.Goto(h.node.URL(owner.addCrew()))
	crew.joinCrew("camera")
	source := h.tinyClip("-r 5 -g 5")
	h.publishUntilEnd(hall.UUID, hallIngest, source.Loop())
	h.publishUntilEnd(workshop.UUID, workshopIngest, source.Loop())
	crew.watchAllRooms(2)
	crew.Goto(h.node.URL("/w/" + workshop.UUID))
	crew.switchRoom(hall.UUID)
	crew.Goto("about:blank")

	h.createLive("Library", nil)
	owner.Goto(h.node.URL("/studio"))
	owner.press("#create-link")
	owner.awaitText("#create-limit", "stream number 4, but only 3")
}

// TestGuestReadsAndListens follows a typed caption and an interpreter's voice to each of a guest's pages.
func TestGuestReadsAndListens(t *testing.T) {
	parallelHeavy(t, 30*time.Second)
	h := newSite(t, node.Options{Args: withMoQ("--webrtc", "127.0.0.1:0")})
	v, in := h.createLive("Main hall", nil)
	b := browser.Start(t, interpreterFlags(t)...)
	crew, guest := adminTab{b.Open(t, laptopWindow), t}, adminTab{b.Open(t, smallWindow), t}
	crew.Goto(h.node.URL("/login"))
	crew.logIn()
	crew.Goto(h.node.URL("/studio/" + v.UUID))
	interpreterLink := addLanguage(crew.Page, "fr")
	crew.press("#panel-captions summary")
	crew.press("#panel-captions [type=submit]")
	crew.awaitText("#open-captioner", "")
	crew.Goto(browser.Eval[string](crew.Page, `document.querySelector("#open-captioner").href`))
	h.publishUntilEnd(v.UUID, in, h.tinyClip("-r 5 -g 5").Loop())
	crew.Wait(waitTimeout, `document.querySelector("[data-state=live]")`)

	guest.Goto(h.node.URL("/w/" + v.UUID))
	guest.Wait(waitTimeout, playsAnything)
	turnOnCaptions(guest.Page)
	const caption = "Hello <b>all</b>"
	crew.Click("#caption-text")
	crew.Press(caption + "\r")
	awaitShownCaption(guest.Page, caption)
	clickLanguageOption(guest.Page, "#read-captions")
	guest.awaitText("#transcript", caption)

	startInterpreting(crew.Page, interpreterLink)
	guest.Goto(h.node.URL("/w/" + v.UUID))
	watchInLanguage(guest.Page, "fr")
	guest.Reload()
	guest.awaitText("#language-button", "Français")
	guest.Click("#name") // a browser may need any tap before it plays the remembered language
	awaitTone(guest.Page, true)
	listenInRoom(guest.Page, "fr")
	guest.awaitText("#status", "listening live")
}
