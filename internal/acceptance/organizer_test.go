//go:build linux

//shoal:test studio

package acceptance

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
)

// TestOrganizer runs an event in Chromium: setup, creating a stream in the studio, a misconfigured
// encoder, a viewer who rewinds, the end, and the replay on the viewer's open page.
func TestOrganizer(t *testing.T) {
	parallelHeavy(t, 35*time.Second)
	clip(t, "30 10s")
	h := newSite(t, node.Options{Args: withMoQ()})
	b := browser.Shared(t)
	p := b.Open(t, browser.Emulation{})
	press := func(selector, text string) {
		t.Helper()
		p.Click(selector)
		p.Do(`document.querySelector("` + selector + `").select?.()`)
		p.Press(text)
	}

	p.Goto(h.node.URL("/studio"))
	p.Wait(waitTimeout, `location.pathname === "/login" && document.querySelector("#login-form button")`)
	press("#username", "root")
	press("#password", "not-the-password\r")
	p.Wait(waitTimeout, `[...document.querySelectorAll("#login-form [role=alert], #login-form .outcome")].some((e) => e.textContent.trim() !== "")`)
	press("#password", node.RootPassword+"\r")
	p.Wait(waitTimeout, `location.pathname === "/setup" && !document.querySelector("#content").hidden`)
	press("#instance-name", "The Old Mill")
	keepScreenshot(t, "setup.png", p)
	p.Click("#setup-form button[type=submit]")
	p.Wait(waitTimeout, `location.pathname === "/studio" && !document.querySelector("#content").hidden`)
	press("#live-name", "Spring concert")
	p.Wait(waitTimeout, `document.querySelector("#live-channel").selectedOptions[0].textContent === "The Old Mill"`)
	p.Click(`#live-privacy [value="1"]`)
	p.Click("#create-more summary")
	p.Click("#live-rehearsal") // TestEvening rehearses
	keepScreenshot(t, "studio.png", p)
	p.Click("#create-form button[type=submit]")
	p.Wait(waitTimeout, `location.pathname.startsWith("/studio/") && document.querySelector("#name").textContent === "Spring concert"`)
	v := h.video(path.Base(browser.Eval[string](p, `location.pathname`)))
	in := h.ingestOf(v.UUID)
	p.Click("#source-encoder")
	p.Wait(waitTimeout, `[...document.querySelectorAll("#encoder-fields input, #encoder-fields code, #encoder-fields output")].some((e) => (e.value ?? e.textContent).startsWith("rtmp://"))`)
	if text := browser.Eval[string](p, `document.body.innerText`); strings.Contains(text, in.Key) {
		t.Error("the stream key is visible by default")
	}

	encoder, err := startFFmpeg(t, "30 10s", in.address())
	assert.NoError(t, err)
	p.Wait(waitTimeout, `document.querySelector("#preview video")?.currentTime > 0.5`)
	p.Wait(waitTimeout, `document.querySelector('#findings [data-code="keyframe_distance"], #findings [data-code="no_keyframe"]')`)
	t.Logf("the studio says: %s", browser.Eval[string](p, `document.querySelector("#findings").innerText.replaceAll("\n", " ")`))
	p.Wait(waitTimeout, `document.querySelector("#charts svg, #charts canvas")`)
	keepScreenshot(t, "live.png", p)

	phone := b.Open(t, browser.Emulation{Width: 360, Height: 720, Phone: true})
	phone.Goto(h.node.URL("/w/" + v.ShortUUID))
	phone.Wait(waitTimeout, `document.querySelector("#player video")?.currentTime > 0.5`)
	h.awaitVideo(v.UUID, "seen by a viewer", func(v video) bool { return v.Viewers >= 1 })
	phone.Wait(waitTimeout, `document.querySelector("#seek") && Number(document.querySelector("#seek").max) - Number(document.querySelector("#seek").min) > 15`)
	back := func(p *browser.Page, to float64, what string) {
		t.Helper()
		p.Do(fmt.Sprintf(`(() => {
			const seek = document.querySelector("#seek");
			seek.value = String(Number(seek.min) + (Number(seek.max) - Number(seek.min)) * %v);
			seek.dispatchEvent(new Event("input", { bubbles: true }));
			seek.dispatchEvent(new Event("change", { bubbles: true }));
		})()`, to))
		p.Wait(waitTimeout, `(() => { const v = document.querySelector("#player video"); return v.readyState > 2 && !v.seeking && !v.paused; })()`)
		keepScreenshot(t, what+".png", p)
	}
	back(phone, 0.1, "gone-back")
	// The player redraws the bar on a timer, so it can lag behind the video.
	phone.Wait(waitTimeout, `Number(document.querySelector("#seek").max) - Number(document.querySelector("#seek").value) >= 5`)
	phone.Click(".edge")
	phone.Wait(waitTimeout, `Number(document.querySelector("#seek").max) - Number(document.querySelector("#seek").value) < 5`)
	phone.Wait(waitTimeout, playerPhaseIs("playing")) // a connection that overlaps the end is refused

	// The organizer ends the stream from the studio.
	p.Click("#end")
	p.Wait(waitTimeout, `document.querySelector("dialog[open] .danger, dialog[open] button[value]")`)
	p.Click("dialog[open] .danger")
	replay, _ := h.awaitVideo(v.UUID, "a replay", isReplay)
	select {
	case <-encoder.ended:
	case <-time.After(waitTimeout):
		_ = encoder.stop(syscall.SIGKILL)
		t.Error("the encoder was not disconnected")
	}
	// The viewer's page switches to the replay, or offers it.
	phone.Wait(waitTimeout, `document.querySelector("#badge")?.textContent.match(/replay/i) || !document.querySelector("#next").hidden`)
	phone.Goto(h.node.URL("/w/" + v.UUID))
	phone.Wait(waitTimeout, fmt.Sprintf(`Math.abs(document.querySelector("#player video")?.duration - %d) < 2`, replay.Duration))
	phone.Do(`document.querySelector("#player video").muted = true, document.querySelector("#player video").play()`)
	back(phone, 0.6, "replay")
	at := browser.Eval[float64](phone, `document.querySelector("#player video").currentTime`)
	if want := 0.6 * float64(replay.Duration); at < want-2 || at > want+8 {
		t.Errorf("after the jump to %.1f s the replay is at %.1f s", want, at)
	}

	// The organizer gets a notification. Following its link marks it as read.
	p.Goto(h.node.URL("/studio"))
	p.Wait(waitTimeout, `document.querySelector("#bell")?.getAttribute("aria-label") === "Notifications: 1 unread"`)
	p.Click("#bell")
	p.Wait(waitTimeout, `document.querySelector("#notifications a")?.textContent === "“Spring concert” is ready"`)
	keepScreenshot(t, "notifications.png", p)
	p.Click("#notifications a")
	p.Wait(waitTimeout, `location.pathname === "/w/`+v.UUID+`" && document.querySelector("#bell")?.getAttribute("aria-label") === "Notifications"`)

	p.Goto(h.node.URL("/my/videos/" + v.UUID))
	p.Wait(waitTimeout, `document.querySelector("#video-name")?.value === "Spring concert"`)
	press("#video-name", "Spring concert, recorded")
	p.Click("#video-form button[type=submit]")
	h.awaitVideo(v.UUID, "renamed", func(v video) bool { return v.Name == "Spring concert, recorded" })
	for _, page := range []string{"/", "/my/videos", "/my/account", "/admin/users", "/admin/limits", "/admin/storage", "/admin/instance", "/about", "/c/the_old_mill", "/a/root"} {
		p.Goto(h.node.URL(page))
		p.Wait(waitTimeout, `document.querySelector("#main") && !document.querySelector("#content")?.hidden`)
		if wide := browser.Eval[int](p, `document.documentElement.scrollWidth - document.documentElement.clientWidth`); wide > 0 {
			t.Errorf("%s is %d pixels too wide", page, wide)
		}
		keepScreenshot(t, "page"+strings.ReplaceAll(page, "/", "-")+".png", p)
	}
	h.mustCall(http.MethodDelete, "/api/v1/videos/"+v.UUID, nil, nil)
	h.expectStatus(h.Account, http.StatusNotFound, http.MethodGet, "/api/v1/videos/"+v.UUID, nil)
	phone.Goto(h.node.URL("/w/" + v.UUID))
	phone.Wait(waitTimeout, `document.title !== ""`)
	for who, page := range map[string]*browser.Page{"organizer": p, "viewer": phone} {
		for _, c := range page.Errors() {
			if !strings.Contains(c, "401") && !strings.Contains(c, "404") {
				t.Errorf("error in the %s's browser: %s", who, c)
			}
		}
	}
}
