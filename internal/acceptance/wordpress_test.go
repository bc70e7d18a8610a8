//go:build linux

package acceptance

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"shoal/internal/testkit/browser"
)

// wordPressWindow has room for the player's default size.
var wordPressWindow = browser.Emulation{Width: 600, Height: 360}

// hasPlayedFrames is true once a video has run, with more frames than a paused one decodes.
const hasPlayedFrames = `(v => v.played.length > 0 && v.getVideoPlaybackQuality().totalVideoFrames >= 10)(document.querySelector('video'))`

// embedAsWordPress replaces the oEmbed reply that a tab shows with its frame. Like WordPress for an
// unknown provider, it keeps few of the frame's attributes, and adds its own sandbox.
const embedAsWordPress = `new Promise((loaded) => {
	const reply = JSON.parse(document.querySelector('pre').textContent);
	const offered = new DOMParser().parseFromString(reply.html, 'text/html').querySelector('iframe');
	const frame = document.createElement('iframe');
	for (const name of ['src', 'width', 'height', 'title', 'frameborder']) frame.setAttribute(name, offered.getAttribute(name) ?? '');
	frame.src += '#?secret=abc';
	frame.sandbox = 'allow-scripts';
	frame.onload = () => loaded();
	document.body.replaceChildren(frame);
})`

// pasteIntoWordPress embeds a watch link, and returns the sandboxed frame. It needs no other server,
// so it also works in a network namespace. The tab must belong to a browser that Page.Frame supports.
func pasteIntoWordPress(tab *browser.Page, link string) *browser.Page {
	origin, _, _ := strings.Cut(link, "/w/")
	tab.Goto(origin + "/services/oembed?format=json&dnt=1&url=" + url.QueryEscape(link))
	tab.Do(embedAsWordPress)
	frame := tab.Frame()
	frame.Wait(waitTimeout, `origin === 'null' && document.querySelector('.player')`)
	return frame
}

// playInWordPress is like pasteIntoWordPress, but also presses Play and waits for decoded video.
func playInWordPress(tab *browser.Page, link string) *browser.Page {
	frame := pasteIntoWordPress(tab, link)
	frame.Click(".begin")
	frame.Wait(waitTimeout, hasPlayedFrames)
	return frame
}

// checkWordPressStream follows a stream in WordPress's frame: its captions, its audience count, its
// replay, and the restrictions that are added after the link was pasted.
func checkWordPressStream(t *testing.T, h *site) {
	v, in := h.createLive("Keynote", nil)
	captions := h.captionURL(v.UUID)
	end := h.publishUntilEnd(v.UUID, in, h.tinyClip("-vf fps=10 -bf 0 -g 10").Loop())
	link := h.node.URL("/w/" + v.UUID)
	tab := browser.Shared(t).Open(t, wordPressWindow)

	frame := playInWordPress(tab, link)
	turnOnCaptions(frame)
	h.postCaption(captions, "Good morning.\n")
	awaitShownCaption(frame, "Good morning.")
	h.waitFor("the viewer is counted", func() bool {
		var status struct{ Viewers int }
		h.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+v.UUID, nil, &status)
		return status.Viewers == 1
	})
	frame.Wait(waitTimeout, `document.querySelector('[aria-label="Full screen"]').hidden`)
	for _, problem := range frame.Errors() {
		if !strings.Contains(problem, "favicon.ico") {
			t.Errorf("page error: %s", problem)
		}
	}

	// The player reloads the page like this if one of its scripts fails to load.
	frame.Do(`dispatchEvent(new Event('shoal:reload'))`)
	frame.Wait(waitTimeout, `performance.getEntriesByType('navigation')[0].type === 'reload'`)

	h.awaitRecorded(v.UUID, 4)
	end()
	h.savedCaptions(v.UUID)
	h.awaitVideo(v.UUID, "a replay", isReplay)
	playReplay := func() {
		frame.Click(".begin")
		frame.Wait(waitTimeout, hasPlayedFrames)
		turnOnCaptions(frame)
		frame.Wait(waitTimeout, `document.querySelector('track').track.cues.length > 0`)
		frame.Do(`{
			const track = document.querySelector('track');
			track.parentElement.pause();
			track.parentElement.currentTime = track.track.cues[0].startTime + 0.1;
		}`)
		frame.Wait(waitTimeout, `[...document.querySelector('track').track.activeCues].some(c => c.text.includes('Good morning.'))`)
	}
	frame = pasteIntoWordPress(tab, link)
	playReplay()

	restrict := func(fields map[string]any) {
		h.mustCall(http.MethodPut, "/api/v1/videos/"+v.UUID, fields, nil)
		frame.Do(`setTimeout(() => location.reload())`)
	}
	restrict(map[string]any{"privacy": 5, "videoPasswords": []string{streamPassword}})
	frame.Click("#gate-password")
	keepScreenshot(t, "wordpress-password.png", frame)
	frame.Press("wrong\r")
	frame.Wait(waitTimeout, `document.querySelector('#gate').innerText.includes('Incorrect password.')`)
	frame.Do(`document.querySelector('#gate-password').select()`)
	frame.Press(streamPassword)
	frame.Click("#gate [type=submit]")
	playReplay()

	restrict(map[string]any{"privacy": 3})
	frame.Wait(waitTimeout, fmt.Sprintf(`document.querySelector('#gate-url')?.innerText === %q`, link))
	keepScreenshot(t, "wordpress-private.png", frame)

	// The frame gets nothing from a login in the same browser.
	source := browser.Eval[string](tab, `document.querySelector('iframe').outerHTML`)
	owner := adminTab{tab, t}
	owner.Goto(h.node.URL("/login"))
	owner.logIn()
	status := fmt.Sprintf(`fetch('/api/v1/shoal/lives/%s', {credentials: 'include'}).then(r => r.ok, () => false)`, v.UUID)
	tab.Wait(waitTimeout, status)
	tab.Do(fmt.Sprintf(`new Promise((loaded) => {
		document.body.innerHTML = %q;
		document.querySelector('iframe').onload = loaded;
	})`, source))
	frame = tab.Frame()
	frame.Wait(waitTimeout, `document.querySelector('#gate-url')`)
	if browser.Eval[bool](frame, status) {
		t.Error("the frame can read a private video's status with the owner's cookie")
	}
}
