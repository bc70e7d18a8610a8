//go:build linux

package acceptance

import (
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// turnOnCaptions chooses English in the player's menu.
func turnOnCaptions(p *browser.Page) {
	p.Wait(waitTimeout, `document.querySelector('#captions-choice option[value=en]')`)
	p.Do(`Object.assign(document.querySelector('#captions-choice'), {value: 'en'}).dispatchEvent(new Event('change'))`)
}

// awaitShownCaption waits for text in the player or on the text-only page.
func awaitShownCaption(p *browser.Page, text string) {
	p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector('.live-captions, #transcript')?.textContent.includes(%q)`, text))
}

// TestCaptionPages follows text from the studio's link and the typing page to the viewers of a stream
// with a password, and into the replay.
//
//shoal:test studio
func TestCaptionPages(t *testing.T) {
	testenv.SoakOnly(t)
	parallelHeavy(t, 40*time.Second)
	h := newSite(t, node.Options{Args: withMoQ()})
	v, in := h.createLive("Opening keynote", nil)
	laptop := browser.Emulation{Width: 1366, Height: 768}
	shoot := func(name string, p *browser.Page, prepare func()) {
		for _, look := range []browser.Emulation{{Width: 390, Height: 768}, laptop} {
			p.Emulate(look)
			prepare()
			keepScreenshot(t, fmt.Sprintf("captions-%s-%d.png", name, look.Width), p)
			if browser.Eval[bool](p, `document.documentElement.scrollWidth > innerWidth`) {
				t.Errorf("%s overflows at %d px", name, look.Width)
			}
		}
	}
	typist := h.openStudio(v.UUID, laptop)
	typist.Click("[aria-controls=pane-languages]")
	typist.Click("#panel-captions summary")
	typist.Wait(waitTimeout, `document.querySelector('#panel-captions form:not([hidden])')`)
	typist.Click("#panel-captions [type=submit]")
	typist.Wait(waitTimeout, `document.querySelector('#open-captioner')`)
	shoot("studio", typist, func() { typist.Do(`document.querySelector('#panel-captions').scrollIntoView()`) })
	typist.Goto(browser.Eval[string](typist, `document.querySelector('#open-captioner').href`))
	typist.Wait(waitTimeout, `document.querySelector('[data-state=off]')`)
	typist.Click("#caption-text")
	typist.Press("Testing\r")
	typist.Wait(waitTimeout, `document.querySelector('#sent .bad')`)
	var speaking atomic.Bool
	end := h.publishUntilEnd(v.UUID, in, withRecognizedSpeech(h.tinyClip("-vf fps=25 -bf 0 -g 25").Loop(), &speaking, func() string { return "" }))
	url := h.captionURL(v.UUID)
	typist.Wait(waitTimeout, `document.querySelector('[data-state=live]')`)

	guest := browser.Shared(t).Open(t, laptop)
	guest.Goto(h.node.URL("/w/" + v.UUID))
	guest.Wait(waitTimeout, playsAnything)
	turnOnCaptions(guest)
	speaking.Store(true)
	guest.Wait(waitTimeout, `document.querySelector('.live-captions').textContent === 'good morning and welcome to the hall'`)
	typist.Press("Hello <b>all</b>\r")
	awaitShownCaption(guest, "Hello <b>all</b>")
	shoot("watch", guest, func() {
		h.postCaption(url, "Good morning, and welcome to the first day of the conference.")
		awaitShownCaption(guest, "Good morning")
	})
	h.awaitRecorded(v.UUID, 8)
	guest.Wait(waitTimeout, `document.querySelector('.live-captions').textContent === ''`)
	guest.Press("j") // rewinds by 10 s
	awaitShownCaption(guest, "Good morning")

	clickLanguageOption(guest, "#read-captions")
	awaitShownCaption(guest, "Hello <b>all</b>")
	guest.Wait(waitTimeout, `document.querySelector('#transcript').textContent.startsWith('good morning and welcome to the hall Hello')`)
	h.postCaption(url+"&lang=fr", "Bonjour.")
	typist.Click("#each-word")
	typist.Click("#caption-text")
	typist.Press("Word by wo")
	awaitShownCaption(guest, "Word by")
	shoot("text", guest, func() {})
	shoot("typing", typist, func() {})

	h.mustCall(http.MethodPut, "/api/v1/videos/"+v.UUID, map[string]any{"privacy": 5, "videoPasswords": []string{streamPassword}}, nil)
	guest.Wait(waitTimeout, `document.querySelector('#gate-password')`)
	guest.Click("#gate-password")
	guest.Press(streamPassword + "\r")
	h.postCaption(url, "Members only.")
	awaitShownCaption(guest, "Members only.")
	guest.Click("#name")
	guest.Wait(waitTimeout, playsAnything)
	end()
	guest.Wait(waitTimeout, `[...document.querySelector('track[srclang=en]')?.track.cues ?? []].some(c => c.getCueAsHTML().textContent.includes('Hello <b>all</b>'))`)
	typist.Wait(waitTimeout, `document.querySelector('[data-state=revoked]')`)
}

// TestCaptionLatency measures the time from a post to the frame that shows it, on each transport and on
// the text-only page, while 300 other readers are connected.
//
//shoal:test playback
func TestCaptionLatency(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t)
	}
	parallelHeavy(t, time.Minute)
	h := newSite(t, node.Options{Args: withMoQ("--webrtc", "127.0.0.1:0")})
	v, in := h.createLive("Keynote", nil)
	url := h.captionURL(v.UUID)
	h.publishUntilEnd(v.UUID, in, h.tinyClip("-s 1280x720 -vf fps=30 -b:v 2M -g 60").Loop())
	var readers []*captionReader
	for range 300 {
		readers = append(readers, readCaptions(t, h.node, v.UUID, ""))
	}
	p, posts := pushBrowser(t).Open(t, smallWindow), 0
	for _, tt := range []struct{ name, transport string }{
		{"text page", ""}, {"HLS", "hls"}, {"WebSocket", "websocket"}, {"WebTransport", "webtransport"}, {"WebRTC", "whep"},
	} {
		if tt.transport == "" {
			p.Goto(h.node.URL("/captions/" + v.UUID))
		} else {
			openOver(t, p, h.node.URL("/w/"+v.UUID+"?transport="+tt.transport), tt.name)
			turnOnCaptions(p)
		}
		h.postCaption(url, tt.name+"\n")
		awaitShownCaption(p, tt.name)
		p.Do(`(node => new MutationObserver(() => {
			const last = node.textContent.match(/Line \d+/g)?.at(-1);
			requestAnimationFrame(() => window[last] ??= Date.now());
		}).observe(node, {subtree: true, childList: true}))(document.querySelector('.live-captions, #transcript'))`)
		var took []time.Duration
		for range 15 {
			h.sleep(200 * time.Millisecond)
			posts++
			text, began := fmt.Sprint("Line ", posts), time.Now()
			h.postCaption(url, text+".\n")
			shownAt := fmt.Sprintf("window[%q]", text)
			p.Wait(waitTimeout, shownAt)
			took = append(took, time.UnixMilli(browser.Eval[int64](p, shownAt)).Sub(began).Round(time.Millisecond))
		}
		slices.Sort(took)
		t.Logf("%s: median %v, slowest %v", tt.name, took[len(took)/2], slices.Max(took))
		testenv.Within(t, "the slowest caption on "+tt.name, slices.Max(took), 500*time.Millisecond)
	}
	for _, r := range readers {
		h.waitFor("every reader has every line", func() bool { return r.count("Line ") == posts })
	}
}
