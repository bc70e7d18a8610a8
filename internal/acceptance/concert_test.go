//go:build linux

//shoal:test studio

package acceptance

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
)

// jargon matches the words that a new organizer and the guests must not meet.
var jargon = regexp.MustCompile(`(?i).*\b(instances?|handles?|root|rtmps?)\b.*`)

// visibleQuestions lists the labels of a page's fields and of its groups of choices.
const visibleQuestions = `[...document.querySelectorAll("main :is(input, select, textarea, fieldset button)")]
	.filter((e) => e.checkVisibility() && !e.closest("#player, #login-form"))
	.map((e) => (e.matches("[type=radio], button") ? e.closest("fieldset").querySelector("legend") : e.labels[0]).textContent)`

// firstUse counts what a new user has to do. Forms are sent by a click, never by Enter. Moving to a
// text field does not count as a click.
type firstUse struct {
	adminTab
	clicks    int
	questions map[string]bool
}

// read checks the words of a page, and notes its questions.
func (u *firstUse) read(name string) {
	u.t.Helper()
	expectNoJargon(u.adminTab)
	for _, question := range browser.Eval[[]string](u.Page, visibleQuestions) {
		u.questions[question] = true
	}
	if *keep != "" {
		u.checkLayout("concert-" + name)
	}
}

func (u *firstUse) click(selector string) {
	u.t.Helper()
	u.awaitText(selector, "")
	u.clicks++
	u.read(fmt.Sprint(u.clicks))
	u.Click(selector)
}

func expectNoJargon(p adminTab) {
	p.t.Helper()
	text := browser.Eval[string](p.Page, `document.title + "\n" + document.body.innerText`)
	for _, line := range jargon.FindAllString(text, -1) {
		p.t.Errorf("%s says %q", browser.Eval[string](p.Page, "location.pathname"), line)
	}
}

// TestConcertInAHurry goes from a new node's home page to a guest who watches the laptop's camera. The
// node is on a LAN, with WebRTC and HTTPS off. The browser's own prompts are not counted.
func TestConcertInAHurry(t *testing.T) {
	v := newVenueLAN(t)
	origin, printed := v.startNew("school")
	u := firstUse{adminTab: adminTab{v.chromium.Open(t, laptopWindow), t}, questions: map[string]bool{}}
	u.AddInitScript(`if (navigator.mediaDevices) {
		const open = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
		navigator.mediaDevices.getUserMedia = (c) => open(c).then((s) => (window.microphone = s.getAudioTracks()[0] ?? window.microphone, s));
		navigator.clipboard.writeText = async (text) => { window.copied = text };
	}`)
	u.Goto(origin)
	u.click("#none-do")
	u.awaitText("#login-first", "")
	u.Press(printed)
	u.click("#login-form [type=submit]")
	u.awaitText("#purposes", "")
	u.enter("#instance-name", "Hillside School")
	u.enter("#new-password", node.RootPassword)
	u.click("#setup-form [type=submit]")
	u.enter("#live-name", "Spring concert")
	u.click("#create-form [type=submit]")
	u.awaitText("#browser-music:checked", "")
	u.click("#browser-prepare")
	u.awaitText("#state", "Rehearsal")
	u.Wait(waitTimeout, `["echoCancellation", "noiseSuppression", "autoGainControl"].every((f) => microphone.getSettings()[f] === false)`)
	u.click("#step-link button")
	u.Wait(waitTimeout, "window.copied")
	link := browser.Eval[string](u.Page, "copied")
	if !strings.HasPrefix(link, origin+"/s/") || strings.Contains(link, "concert") {
		t.Errorf("the link is %s, want a short one over plain HTTP that cannot be guessed", link)
	}
	guest := adminTab{v.chromium.Open(t, smallWindow), t}
	guest.Goto(link)
	u.click("#go-live")
	guest.Wait(restartPatience, isPlaying)
	expectNoJargon(guest)
	u.awaitText("#state", "Live")
	u.read("live")
	u.press("#browser-stop")

	// The studio has moved to HTTPS, whose local certificate a script would reject.
	u.press("#tab-settings")
	u.press("#panel-control > summary")
	u.press("#panel-control [type=submit]")
	u.awaitText("#panel-control code", origin+"/api/v1/shoal/control/")

	// Every question on the way is a decision, except two whose answer the pages already show.
	t.Logf("%d clicks; questions: %q", u.clicks, slices.Sorted(maps.Keys(u.questions)))
	delete(u.questions, "What is this server for?")
	delete(u.questions, "Choose a source")
	if u.clicks > 7 || len(u.questions) > 5 {
		t.Errorf("%d clicks and %d decisions, want at most 7 and 5", u.clicks, len(u.questions))
	}
	for _, page := range []string{"/", "/c/hillside_school", "/a/root"} {
		guest.Goto(origin + page)
		guest.awaitText("h1", "Hillside School")
		expectNoJargon(guest)
	}
	channels := browser.Eval[string](guest.Page, `fetch("/api/v1/video-channels").then((r) => r.json()).then(({ data }) => data.map((c) => c.displayName).join())`)
	if channels != "Hillside School" {
		t.Errorf("the site's channels are %q", channels)
	}
}
