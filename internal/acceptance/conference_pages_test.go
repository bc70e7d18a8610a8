//go:build linux

package acceptance

import (
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
)

// TestTalkPages imports a program, runs two talks while a guest follows, and moves the cut between them.
// A second room then opens, with captions and an interpreter.
func TestTalkPages(t *testing.T) {
	parallelHeavy(t, 70*time.Second)
	h := newSite(t, node.Options{Args: withMoQ("--webrtc", "127.0.0.1:0")})
	v, in := h.createLive("Main hall", nil)
	b := browser.Start(t, interpreterFlags(t)...)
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
	h.publishWaiting(v.UUID, 1) // the third talk is not to be recorded
	before := h.awaitTalks(v.UUID, title, second)[1]
	crew.moveCutEarlier(before.UUID)
	if after := h.awaitTalks(v.UUID, title, second)[1]; after.Duration <= before.Duration {
		t.Errorf("the second talk has %v s after the move, want more than %v s", after.Duration, before.Duration)
	}

	workshop, _ := h.createLive("Workshop", nil)
	guest.Emulate(smallWindow)
	checkGuestReadsAndListens(h, workshop, crew, guest)
	guest.Emulate(laptopWindow)
	checkRooms(h, v, workshop, crew, guest)
}

// checkRooms invites a crew member, who monitors two live rooms and switches between their watch pages.
func checkRooms(h *site, hall, workshop video, owner, crew adminTab) {
	owner.Goto(h.node.URL("/studio"))
	crew.Goto(h.node.URL(owner.addCrew()))
	crew.joinCrew("camera")
	crew.watchAllRooms(2)
	crew.Goto(h.node.URL("/w/" + workshop.UUID))
	crew.switchRoom(hall.UUID)
	crew.Goto("about:blank")

	h.createLive("Library", nil)
	owner.Goto(h.node.URL("/studio"))
	owner.press("#create-link")
	owner.awaitText("#create-limit", "stream number 4, but only 3")
}

// checkGuestReadsAndListens starts a stream, and follows a typed caption and an interpreter's voice
// to each of a guest's pages.
func checkGuestReadsAndListens(h *site, v video, crew, guest adminTab) {
	crew.Goto(h.node.URL("/studio/" + v.UUID))
	interpreterLink := addLanguage(crew.Page, "fr")
	crew.press("#panel-captions summary")
	crew.press("#panel-captions [type=submit]")
	crew.awaitText("#open-captioner", "")
	crew.Goto(browser.Eval[string](crew.Page, `document.querySelector("#open-captioner").href`))
	h.publishUntilEnd(v.UUID, h.ingestOf(v.UUID), h.tinyClip("-r 5 -g 5").Loop())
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
	guest.Goto("about:blank")
	crew.press("#toggle") // leaving the page would ask for confirmation
}
