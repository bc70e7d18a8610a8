//go:build linux

//shoal:test studio

package acceptance

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestEvening takes an event from its announcement to its replay, in the browsers of its organizer
// and of a viewer, whose page follows from the countdown to the replay without a reload.
//
//shoal:test quick
func TestEvening(t *testing.T) {
	parallelHeavy(t, 40*time.Second)
	for name, look := range map[string]browser.Emulation{"phone": {Width: 360, Height: 720, Phone: true}, "desktop": {}} {
		t.Run(name, func(t *testing.T) {
			if !look.Phone {
				testenv.SoakOnly(t)
			}
			b := browser.Shared(t)
			e := &evening{site: newSite(t, node.Options{}), width: name, organizer: b.Open(t, look), viewer: b.Open(t, look)}
			e.announce()
			e.share()
			e.soundCheck()
			e.goLive()
			e.takeBreak()
			e.end()
			e.trim()
			e.checkConsoles()
		})
	}
}

const eveningTitle = `Spring concert; <b>brass</b>, "strings"`

type evening struct {
	*site
	width             string
	organizer, viewer *browser.Page
	stream            video
	in                ingestEndpoint
	encoder           *program
	start, releasedAt time.Time
}

// checkLayout checks that a page fits its window, and keeps a screenshot.
func (e *evening) checkLayout(p *browser.Page, name string) {
	e.Helper()
	if wide := browser.Eval[int](p, `document.documentElement.scrollWidth - document.documentElement.clientWidth`); wide > 0 {
		e.Errorf("%s is %d pixels too wide", name, wide)
	}
	keepScreenshot(e.T, "evening-"+e.width+"-"+name+".png", p)
}

func hasText(selector, text string) string {
	return fmt.Sprintf(`document.querySelector(%q)?.checkVisibility() && document.querySelector(%[1]q).innerText.includes(%q)`, selector, text)
}

// isPlaying is true of a page whose player shows moving video.
const isPlaying = `document.querySelector("#player").dataset.phase === "playing" && document.querySelector("#player video").currentTime > 0`

func (e *evening) confirm(button string) {
	e.organizer.Wait(waitTimeout, hasText(button, ""))
	e.organizer.Click(button)
	e.organizer.Wait(waitTimeout, `document.querySelector("dialog[open] .danger")`)
	e.organizer.Click("dialog[open] .danger")
}

func (e *evening) startEncoder() {
	var err error
	e.encoder, err = startFFmpeg(e.T, "25", e.in.address())
	assert.NoError(e.T, err)
}

func (e *evening) announce() {
	e.mustCall(http.MethodPut, "/api/v1/shoal/setup", map[string]any{
		"instanceName": "The Old Mill", "replays": true, "channel": map[string]any{"name": "mill", "displayName": "Evenings at the mill"},
	}, nil)
	p := e.organizer
	p.Goto(e.node.URL("/studio"))
	p.Wait(waitTimeout, `document.querySelector("#login-form button")`)
	p.Click("#username")
	p.Press("root\t" + node.RootPassword + "\r")
	p.Wait(waitTimeout, hasText("#create-more", ""))
	p.Click(`#live-privacy [value="1"]`)
	p.Click("#when-date")
	p.Wait(waitTimeout, hasText("#live-start-hint", "Time zone"))
	p.Click("#live-name")
	p.Press(eveningTitle)
	start := time.Now().Add(2 * time.Hour).Truncate(time.Minute)
	p.Do(fmt.Sprintf(`document.querySelector("#live-start").valueAsNumber = %d - new Date(%[1]d).getTimezoneOffset() * 60000`, start.UnixMilli()))
	p.Do(`document.querySelector("#live-event").scrollIntoView()`)
	e.checkLayout(p, "01-create")
	p.Click("#create-form button[type=submit]")
	p.Wait(waitTimeout, hasText("#event-text", "sound check"))
	e.stream = e.video(path.Base(browser.Eval[string](p, `location.pathname`)))
	e.in = e.ingestOf(e.stream.UUID)
	e.checkLayout(p, "02-studio")
	e.start = start
}

// share creates a short link, with which the viewer reaches the countdown.
func (e *evening) share() {
	p := e.organizer
	p.Click("#tab-share")
	p.Wait(waitTimeout, hasText("#share-name", ""))
	p.Click("#share-name")
	p.Press("spring\r")
	p.Wait(waitTimeout, `document.querySelector("#share-links code")?.textContent === "/s/spring"`)
	e.checkLayout(p, "02-share")
	p.Do(`scrollTo(0, 0)`)

	p = e.viewer
	for _, page := range []string{"/c/mill", "/"} {
		p.Goto(e.node.URL(page))
		p.Wait(waitTimeout, hasText("#upcoming", eveningTitle)+" && "+hasText("#upcoming", "Starts "))
		p.Do(`document.querySelector("#upcoming").scrollIntoView()`)
		e.checkLayout(p, "03-upcoming"+strings.ReplaceAll(page, "/", "-"))
	}
	for _, page := range []string{"/videos/embed/" + e.stream.UUID, "/s/spring"} {
		p.Goto(e.node.URL(page))
		p.Wait(waitTimeout, `/^1:5\d:\d\d$/.test(document.querySelector(".countdown-time")?.innerText)`)
	}
	e.checkLayout(p, "04-countdown")
	calendar := e.mustGet(waitContext(e.T), browser.Eval[string](p, `document.querySelector(".countdown-calendar").href`))
	if want := e.start.UTC().Format("DTSTART:20060102T150405Z"); !strings.Contains(string(calendar), want) {
		e.Errorf("the calendar file lacks %s:\n%s", want, calendar)
	}
}

func (e *evening) soundCheck() {
	e.startEncoder()
	e.organizer.Wait(waitTimeout, hasText("#state", "Rehearsal")+" && "+isPlaying)
	e.checkLayout(e.organizer, "05-rehearsal")
	e.stopEncoder(e.encoder)
	e.organizer.Wait(waitTimeout, hasText("#state", "Waiting"))

	e.startEncoder() // with the same key
	e.organizer.Wait(waitTimeout, hasText("#state", "Rehearsal")+" && "+isPlaying)
	e.viewer.Wait(waitTimeout, hasText(".countdown-time", ":"))
	if sessions := e.sessions(e.stream.UUID); len(sessions) > 0 {
		e.Errorf("the sound check was broadcast: %+v", sessions)
	}
}

func (e *evening) goLive() {
	e.releasedAt = time.Now()
	e.organizer.Click("#go-live")
	e.viewer.Wait(waitTimeout, hasText("#badge", "Live")+" && "+isPlaying)
	e.organizer.Wait(waitTimeout, hasText("#state", "Live")+" && "+hasText("#recording-state", "Recording:")+" && "+isPlaying)
	e.awaitEvent(e.stream.UUID, "four seconds are recorded", func(s eventState) bool { return s.Recording.Seconds >= 4 })
	e.awaitVideo(e.stream.UUID, "watched", func(v video) bool { return v.Viewers > 0 })
	e.organizer.Wait(waitTimeout, isPlaying)
	e.checkLayout(e.organizer, "06-live")
	e.checkLayout(e.viewer, "07-watching")
}

func (e *evening) takeBreak() {
	e.stopEncoder(e.encoder)
	e.viewer.Wait(waitTimeout, hasText(".status", "Stream interrupted"))
	e.organizer.Wait(waitTimeout, hasText("#event-text", "viewers see that the stream is interrupted"))
	e.checkLayout(e.viewer, "08-break")
	e.checkLayout(e.organizer, "09-break")
	before := e.awaitEvent(e.stream.UUID, "a break", isOnBreak).Recording.Seconds
	e.startEncoder()
	e.viewer.Wait(waitTimeout, hasText("#badge", "Live")+" && "+isPlaying)
	e.awaitEvent(e.stream.UUID, "the recording continues", func(s eventState) bool { return s.Recording.Seconds >= before+2 })
}

func (e *evening) end() {
	e.confirm("#end")
	e.organizer.Wait(waitTimeout, hasText("#replay", "Watch the replay"))
	e.organizer.Wait(waitTimeout, `!document.querySelector("#reopen").hidden`)
	e.checkLayout(e.organizer, "10-ended")
	polls := len(e.organizer.Requests())
	replay, _ := e.awaitVideo(e.stream.UUID, "a replay", isReplay)
	var all struct{ Total int }
	e.mustCall(http.MethodGet, "/api/v1/users/me/videos", nil, &all)
	length, warnings, err := mediacheck.Duration(waitContext(e.T), replay.StreamingPlaylists[0].Files[0].Download)
	if most := time.Since(e.releasedAt); err != nil || all.Total != 1 || length < 6*time.Second || length > most {
		e.Errorf("%d videos, and a replay of %v (%v %s); want one of 6s to %v", all.Total, length, err, warnings, most)
	}
	e.viewer.Wait(waitTimeout, hasText("#badge", "Replay"))
	e.checkLayout(e.viewer, "11-replay")

	e.sleep(3 * time.Second) // two polling intervals
	for _, url := range e.organizer.Requests()[polls:] {
		if strings.Contains(url, "/shoal/studio/") {
			e.Errorf("the studio requests %s after the end", url)
		}
	}
}

// trim looks at the audience, and removes the replay's first two seconds.
func (e *evening) trim() {
	p, before := e.organizer, e.video(e.stream.UUID).Duration
	e.waitFor("the audience is saved", func() bool {
		var audience struct{ Peak int }
		e.mustCall(http.MethodGet, "/api/v1/shoal/videos/"+e.stream.UUID+"/audience", nil, &audience)
		return audience.Peak > 0
	})
	p.Click("#edit")
	p.Wait(waitTimeout, hasText("#audience-panel", "Peak: "))
	p.Reveal("#audience")
	p.Do(`document.querySelector("#audience").scrollIntoView()`)
	e.checkLayout(p, "12-audience")
	p.Click("#trim-editor summary")
	p.Wait(waitTimeout, hasText("#trim-summary", "Selected"))
	p.Click("#trim-start")
	p.Do(`document.querySelector("#trim-start").select()`)
	p.Press("0:02\t")
	p.Click("#video-form [type=submit]")
	p.Wait(waitTimeout, hasText("#video-form", "Saved."))
	e.checkLayout(p, "13-trim")
	e.viewer.Goto(e.node.URL("/s/spring"))
	e.viewer.Wait(waitTimeout, fmt.Sprintf(`Math.abs(document.querySelector("#player video")?.duration - %d) < 1`, before-2))
}

func (e *evening) checkConsoles() {
	for _, c := range append(e.organizer.Errors(), e.viewer.Errors()...) {
		if !strings.Contains(c, "401") && !strings.Contains(c, "404") {
			e.Errorf("browser console: %s", c)
		}
	}
}
