package web_test

import (
	"fmt"
	"net/http"

	"shoal/internal/testkit/browser"
)

const (
	refusalMark = "May contain a Do not record talk"
	// restsOnFrame is true once the review's player has stopped, and has the frame at its position.
	restsOnFrame = `((video) => video?.paused && video.readyState >= 2 && !video.seeking)(document.querySelector("#look-video"))`
	// pixelsOf is a function that returns the frame that a video element shows.
	pixelsOf = `((video) => {
		const canvas = Object.assign(document.createElement("canvas"), { width: video.videoWidth, height: video.videoHeight });
		canvas.getContext("2d").drawImage(video, 0, 0);
		return canvas.toDataURL();
	})`
)

func (r *endedRoom) expectPrivate(replays ...string) {
	r.Helper()
	for _, uuid := range replays {
		if r.site.anonymous.status(http.MethodGet, "/videos/"+uuid, nil) == http.StatusOK {
			r.Fatalf("a guest can load %s, which nobody has published", uuid)
		}
	}
}

// findMarks visits the pages that show the two replays beside the refused talk.
func (r *endedRoom) findMarks() {
	p := r.page
	p.Wait(waitTimeout, contains("#waiting-count", "2 replays")+" && "+contains("#talk-replays", refusalMark))
	r.audit("waiting")
	r.expectPrivate(r.opening, r.closing)
	p.Click("#download-all")
	p.Wait(waitTimeout, contains("#archive-dialog", closingTitle)+` && !document.querySelector("#archive-link")`)
	p.Click("#archive-marked")
	p.Wait(waitTimeout, contains("#archive-dialog", "2 videos"))
	r.audit("zip-marked")
	r.download("#archive-link")

	tab := r.site.openAs(r.owner, browser.Emulation{Width: 1366, Height: 900})
	for path, place := range map[string]string{
		"/my/videos":                      `[data-uuid="` + r.opening + `"]`,
		"/my/videos/" + r.opening:         "#marked",
		"/my/event-report":                "#report-talks",
		"/studio/" + r.uuid + "/timeline": "#parts",
		"/w/" + r.opening:                 "#marked",
	} {
		tab.Goto(r.site.URL + path)
		tab.Wait(waitTimeout, visible(place)+" && "+contains(place, refusalMark))
	}
}

// review keeps the first replay private, and publishes the middle of the second, on a phone.
func (r *endedRoom) review() {
	p := r.page
	p.Emulate(browser.Emulation{Width: 390, Height: 844})
	p.Goto(r.site.URL + "/my/monitor")
	p.Wait(waitTimeout, contains("#waiting-reviews", closingTitle))
	r.audit("rooms")
	p.Emulate(browser.Emulation{Width: 390, Height: 844})
	p.Click("#look-" + r.opening)
	p.Wait(waitTimeout, contains("#look-form", "The end may show a Do not record talk: Closed session · Night watch"))
	p.Wait(waitTimeout, restsOnFrame+` && `+visible("#look-publish")+
		` && ((video) => video.played.length > 0 && !video.muted)(document.querySelector("#look-video"))`)
	p.Click("#look-keep")
	p.Wait(waitTimeout, contains("#look-outcome", "stays private"))
	r.expectPrivate(r.opening)

	p.Click("#look-onward")
	p.Wait(waitTimeout, contains("#look-form", "The start may show")+" && "+visible("#look-publish"))
	r.owner.put("/shoal/videos/"+r.closing+"/trim", object{"start": 0, "end": 6500}) // someone else is faster
	// A replay that may have the refused talk anywhere would need a second broadcast.
	r.site.rewrite("/api/v1/shoal/reviews", func(list object) {
		for _, review := range list["reviews"].([]any) {
			review.(object)["edge"] = "anywhere"
		}
	})
	p.Click("#look-publish")
	p.Wait(waitTimeout, contains("#look-dialog", "has changed meanwhile")+" && "+contains("#look-next", "Check the end")+
		" && "+visible("#look-on-timeline")+" && !"+visible("#look-publish"))
	r.site.restore()
	r.audit("anywhere")
	p.Click("#look-next")
	p.Wait(waitTimeout, visible("#look-publish"))
	last := r.moveCut("#look-earlier")
	p.Do(`document.querySelector("#look-video").currentTime += 0.3`)
	p.Wait(waitTimeout, visible("#look-excluded"))
	r.audit("review")
	p.Click("#look-at-start")
	first := r.moveCut("#look-later")
	r.expectPrivate(r.closing)
	p.Click("#look-publish")
	p.Wait(waitTimeout, contains("#look-outcome", "is published"))
	r.audit("reviewed")
	r.site.anonymous.get("/videos/" + r.closing).expect(object{"privacy.id": public})
	r.expectFrame(r.closing, "0", first)
	r.expectFrame(r.closing, "video.duration", last)
	p.Click("#look-onward")
	p.Wait(waitTimeout, `document.querySelector("#waiting-reviews").textContent === ""`)
}

// moveCut presses a button of the review, and returns the frame that the player then shows.
func (r *endedRoom) moveCut(button string) string {
	r.Helper()
	before := browser.Eval[string](r.page, `document.querySelector("#look-summary").textContent`)
	r.page.Click(button)
	r.page.Wait(waitTimeout, "!"+contains("#look-summary", before)+" && "+restsOnFrame)
	return browser.Eval[string](r.page, pixelsOf+`(document.querySelector("#look-video"))`)
}

// expectFrame compares a frame with the one that a replay has at a position, which is a JavaScript expression.
func (r *endedRoom) expectFrame(replay, position, want string) {
	r.Helper()
	got := browser.Eval[string](r.page, fmt.Sprintf(`new Promise((resolve, reject) => {
		const video = document.createElement("video");
		video.onerror = () => reject(video.error.message);
		video.onloadeddata = () => (video.currentTime = %s);
		video.onseeked = () => resolve(%s(video));
		video.src = "/api/v1/shoal/videos/%s/download";
	})`, position, pixelsOf, replay))
	if got != want {
		r.Errorf("the replay's frame at %s is not the one that the review showed", position)
	}
}

// publishMarked publishes the replay that was kept private, at the second attempt.
func (r *endedRoom) publishMarked() {
	p := r.page
	p.Goto(r.site.URL + "/my/videos/" + r.opening)
	p.Wait(waitTimeout, visible("#marked"))
	r.choose("#video-privacy", fmt.Sprint(public))
	submit(p, "#video-form")
	p.Wait(waitTimeout, contains("#confirm-text", openingTitle))
	r.audit("ask")
	p.Click("#confirm-no")
	p.Wait(waitTimeout, contains("#video-form .outcome.bad", "stays private"))
	r.expectPrivate(r.opening)
	submit(p, "#video-form")
	p.Click("#confirm-yes")
	p.Wait(waitTimeout, visible("#video-form .outcome.good")+" && !"+visible("#marked"))
	r.site.anonymous.get("/videos/" + r.opening).expect(object{"privacy.id": public})
}
