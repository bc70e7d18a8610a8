//go:build linux

//shoal:test playback

package acceptance

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// iPhoneTraits adds what WebKitGTK lacks: a touch screen, and Safari's spelling of Opus.
const iPhoneTraits = `{
	const { matchMedia } = window, { isTypeSupported } = ManagedMediaSource, { addSourceBuffer } = ManagedMediaSource.prototype;
	window.matchMedia = (query) => matchMedia(query === "(pointer: coarse)" ? "all" : query);
	ManagedMediaSource.isTypeSupported = (type) => !type.includes("opus") && isTypeSupported(type.replace("Opus", "opus"));
	ManagedMediaSource.prototype.addSourceBuffer = function (type) {
		return addSourceBuffer.call(this, type.replace("Opus", "opus"));
	};
}`

const playsTone = `[...probe.elements].some((e) => e.loop && !e.paused && !e.muted && e.currentTime > 0)`

// webKitPhone is WebKitGTK on a hall's network, where a site has a private IP address.
type webKitPhone struct {
	*browser.Page
	lan    *testnet.LAN
	host   *testnet.Host
	origin string
}

func newWebKitPhone(h *site) webKitPhone {
	lan := testnet.NewLAN(h.T)
	listener, err := lan.Host("board").Listen(8080)
	assert.NoError(h.T, err)
	testnet.Forward(h.T, listener, h.node.HTTP)
	p := webKitPhone{lan: lan, host: lan.Host("phone"), origin: "http://" + listener.Addr().String()}
	assert.NoError(h.T, p.host.Do(func() { p.Page = browser.WebKit(h.T, phoneProbe, iPhoneTraits) }))
	if p.Page == nil {
		h.Fatal("WebKit did not start")
	}
	return p
}

func (p webKitPhone) open(path string) {
	p.Goto(p.origin + path)
	p.Wait(waitTimeout, `!isSecureContext && !window.MediaSource`)
}

func (p webKitPhone) tap(selector string) {
	awaitVisibleText(p.Page, selector, "")
	p.Do(fmt.Sprintf(`document.querySelector(%q).click()`, selector))
}

// TestPocketWebKit checks what an iPhone needs in order to stay awake. WebKitGTK itself neither
// suspends a page nor locks the screen.
func TestPocketWebKit(t *testing.T) {
	testenv.SoakOnly(t)
	e := newInterpretedEvent(t, nil)
	p := newWebKitPhone(e.site)

	t.Log("captions")
	p.open("/captions/" + e.uuid)
	p.tap("#keep-screen")
	p.Wait(waitTimeout, playsScreenClip)
	e.sleep(25 * time.Second) // longer than the clip
	p.Wait(waitTimeout, playsScreenClip)
	p.tap("#keep-screen")
	p.Wait(waitTimeout, allPaused)

	t.Log("a late interpreter")
	p.open("/hall/" + e.uuid)
	p.tap("#channels [value=fr]")
	p.SetHidden(true)
	e.sleep(15 * time.Second)
	p.Wait(waitTimeout, playsTone)
	e.goLive()
	awaitUnmuted(p.Page, "audio")

	t.Log("a break")
	route := "/api/v1/shoal/lives/" + e.uuid + "/break"
	e.mustCall(http.MethodPut, route, map[string]any{}, nil)
	e.sleep(15 * time.Second)
	p.Wait(waitTimeout, playsTone)
	e.mustCall(http.MethodDelete, route, nil, nil)
	awaitUnmuted(p.Page, "audio")

	t.Log("an outage")
	awaitVisibleText(p.Page, "#status", "listening live")
	p.Do(`(window.statuses = new Set(), setInterval(() => statuses.add(document.querySelector("#status").textContent), 50))`)
	p.lan.Isolate(p.host)
	e.sleep(20 * time.Second)
	p.Wait(waitTimeout, playsTone+` && /cannot be reached/.test([...statuses]) && !/Nobody/.test([...statuses])`)
	p.lan.Reconnect(p.host)
	awaitUnmuted(p.Page, "audio")
}

// TestPocketWebKitVideo plays a language in step with a video, and then pockets the video's own sound.
func TestPocketWebKitVideo(t *testing.T) {
	testenv.SoakOnly(t)
	e := newInterpretedEvent(t, map[string]any{"latencyMode": 2})
	e.goLive()
	p := newWebKitPhone(e.site)
	p.open("/w/" + e.uuid)
	p.tap("#language-button")
	p.tap("#languages-choice [value=fr]")
	awaitUnmuted(p.Page, "audio")
	const behind = `[...document.querySelectorAll("main :is(video, audio)")].map((e) => e.buffered.end(e.buffered.length - 1) - e.currentTime)`
	p.Wait(waitTimeout, `(([video, audio]) => video > 2 && Math.abs(video - audio) < 0.6)(window.behind = `+behind+`)`)
	t.Log("video and language behind the edge:", browser.Eval[[]float64](p.Page, `behind`))
	p.Wait(waitTimeout, playsScreenClip+` && document.querySelector("audio").playbackRate === 1`)

	t.Log("the video's sound")
	p.tap(`#languages-choice [value=""]`)
	p.Wait(waitTimeout, `!`+playsScreenClip)
	p.SetHidden(true)
	p.Wait(waitTimeout, playsTone+` && document.querySelector(".player.listening")`)
	awaitUnmuted(p.Page, "video")
	p.SetHidden(false)
	p.Wait(waitTimeout, `document.querySelector(".player.pictured") && document.querySelector("video").videoWidth > 0`)
}

func TestPhoneTestWebKit(t *testing.T) {
	testenv.SoakOnly(t)
	p := newWebKitPhone(newSite(t, node.Options{}))
	p.open("/phone-test")
	p.tap("#start")
	completePhoneTest(t, p.Page)
}
