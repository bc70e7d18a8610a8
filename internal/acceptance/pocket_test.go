//go:build linux

//shoal:test playback

package acceptance

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// phoneProbe records whether the page was ever frozen, the handlers of the lock screen's buttons,
// and the media elements that were started, including those outside the document.
const phoneProbe = `{
	window.probe = { frozen: false, buttons: {}, elements: new Set() };
	document.addEventListener("freeze", () => { probe.frozen = true; });
	const { setActionHandler } = MediaSession.prototype, { play } = HTMLMediaElement.prototype;
	MediaSession.prototype.setActionHandler = function (action, handler) {
		probe.buttons[action] = handler;
		setActionHandler.call(this, action, handler);
	};
	HTMLMediaElement.prototype.play = function () {
		probe.elements.add(this);
		return play.call(this);
	};
}`

const (
	allPaused       = `[...probe.elements].every((e) => e.paused)`
	playsScreenClip = `((v) => v && !v.paused && !v.muted && !v.loop && v.videoWidth > 0)(document.querySelector("body > video"))`
)

// interpretedEvent is a stream with a French channel.
type interpretedEvent struct {
	*site
	uuid, publishURL, languageKey string
}

func newInterpretedEvent(t *testing.T, fields map[string]any) interpretedEvent {
	h := newSite(t, node.Options{Args: withMoQ("--webrtc", "127.0.0.1:0", "--icecast", "127.0.0.1:0")})
	v, in := h.createLive("Opening keynote", fields)
	return interpretedEvent{site: h, uuid: v.UUID, publishURL: in.address(), languageKey: h.setLanguage(v.UUID, "fr")}
}

// goLive starts the encoder and the interpreter, who uses an Icecast client.
func (e interpretedEvent) goLive() {
	runPublisher(e.T, &encoder.Publisher{URL: e.publishURL, Source: clip(e.T, "25 small").Loop()})
	e.awaitPlayable(e.uuid)
	sendTone(e.T, e.node, e.languageKey, interpreterTone, "-c:a libopus -compression_level 0 -page_duration 20000 -f ogg")
	e.awaitInterpreter(e.uuid, "")
}

// androidPhones opens a site's pages by a plain HTTP address that is not localhost.
type androidPhones struct {
	*site
	chromium *browser.Browser
}

func newAndroidPhones(h *site, freezeAfter time.Duration) androidPhones {
	return androidPhones{site: h, chromium: browser.StartAndroid(h.T, freezeAfter,
		browser.WithoutMDNS, "no-proxy-server", "allow-loopback-in-peer-connection", "host-resolver-rules=MAP shoal.test 127.0.0.1")}
}

// open loads a page and taps the given elements.
func (a androidPhones) open(path string, taps ...string) *browser.Page {
	p := a.chromium.Open(a.T, browser.Emulation{Width: 390, Height: 844, Phone: true})
	p.IgnoreRequests()
	p.AddInitScript(phoneProbe)
	p.Goto(strings.Replace(a.node.URL(path), "127.0.0.1", "shoal.test", 1))
	p.Wait(waitTimeout, `!isSecureContext`)
	for _, selector := range taps {
		clickShown(p, selector)
	}
	return p
}

func wasFrozen(p *browser.Page) bool { return browser.Eval[bool](p, `probe.frozen`) }

// awaitUnmuted waits until the first element of a kind has played unmuted for a second.
func awaitUnmuted(p *browser.Page, tag string) {
	p.Do(`window.heard = { seconds: 0, at: 0 }`)
	p.Wait(waitTimeout, fmt.Sprintf(`((e) => {
		const step = e.currentTime - heard.at;
		heard.at = e.currentTime;
		if (!e.paused && !e.muted && step > 0) heard.seconds += Math.min(step, 0.25);
		return heard.seconds > 1;
	})(document.querySelector(%q))`, tag))
}

// TestPocketLateInterpreter locks two phones before the event starts, one on the room's page and
// one on the watch page. TestPocketAndroid is the long form.
func TestPocketLateInterpreter(t *testing.T) {
	parallelHeavy(t, 28*time.Second)
	e := newInterpretedEvent(t, map[string]any{"absenceTimeout": 900})
	phones := newAndroidPhones(e.site, 4*time.Second)
	guest := phones.open("/hall/"+e.uuid, "#channels [value=fr]")
	viewer := phones.open("/w/"+e.uuid, "#language-button", "#languages-choice [value=fr]")
	reader := phones.open("/captions/"+e.uuid, "#keep-screen")
	reader.Wait(waitTimeout, playsScreenClip)
	keepScreenshot(t, "pocket-captions.png", reader)
	keepScreenshot(t, "pocket-waiting.png", viewer)

	for _, p := range []*browser.Page{guest, viewer, reader} {
		p.SetHidden(true)
	}
	e.waitFor("the page without audio is frozen", func() bool { return wasFrozen(reader) })
	e.goLive()
	for name, p := range map[string]*browser.Page{"room's page": guest, "watch page": viewer} {
		if wasFrozen(p) {
			t.Fatalf("the %s was frozen", name)
		}
		awaitTone(p, true)
	}

	guest.Wait(waitTimeout, `navigator.mediaSession.metadata.title === "Français"`)
	guest.Do(`probe.buttons.pause()`)
	guest.Wait(waitTimeout, allPaused)
	guest.Do(`probe.buttons.play()`)
	awaitTone(guest, true)
	guest.Do(`probe.buttons.stop()`)
	guest.Wait(waitTimeout, allPaused+` && document.querySelector("#stop").hidden`)

	viewer.Wait(waitTimeout, `document.querySelector(".player.listening")`)
	viewer.SetHidden(false)
	viewer.Wait(waitTimeout, `document.querySelector("video").videoWidth > 0 && `+playsScreenClip)
	keepScreenshot(t, "pocket-watch.png", viewer)
	viewer.Goto("about:blank")

	e.checkQuietInBreak(phones.chromium)
}

// checkQuietInBreak checks that a language's own socket stops its pings during a break.
func (e interpretedEvent) checkQuietInBreak(b *browser.Browser) {
	p := b.Open(e.T, browser.Emulation{Width: 390, Height: 700})
	p.AddInitScript(countSockets + `; delete window.RTCPeerConnection`)
	p.Goto(e.node.URL("/hall/" + e.uuid))
	clickShown(p, "#channels [value=fr]")
	awaitUnmuted(p, "audio")
	p.Wait(waitTimeout, `socketMessages > 0`)

	e.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+e.uuid+"/break", map[string]any{"message": "Coffee"}, nil)
	e.waitFor("the socket is quiet", func() bool {
		p.Do(`socketMessages = 0`)
		e.sleep(2 * time.Second)
		return browser.Eval[bool](p, `socketMessages === 0`)
	})
	e.resume(e.uuid)
	awaitUnmuted(p, "audio")
}

// TestPocketAndroid keeps phones locked through a late start and a break. Each is longer
// than Android lets a silent page run.
func TestPocketAndroid(t *testing.T) {
	testenv.SoakOnly(t)
	e := newInterpretedEvent(t, nil)
	station, in := e.createLive("Harbour Radio", nil)
	sendTone(t, e.node, in.Key, 400, "-b:a 64k -f mp3")
	e.awaitPlayable(station.UUID)
	phones := newAndroidPhones(e.site, time.Minute)
	listeners := []struct {
		name, element string
		page          *browser.Page
	}{
		{"language in the room", "audio", phones.open("/hall/"+e.uuid, "#channels [value=fr]")},
		{"language with video", "audio", phones.open("/w/"+e.uuid, "#language-button", "#languages-choice [value=fr]")},
		{"video's sound", "video", phones.open("/w/"+e.uuid, "#listen-locked")},
		{"radio", "video", phones.open("/w/"+station.UUID, ".radio .begin")},
	}
	checkListeners := func(after string) {
		for _, l := range listeners {
			t.Logf("%s, after %s", l.name, after)
			if wasFrozen(l.page) {
				t.Fatal("the page was frozen")
			}
			awaitUnmuted(l.page, l.element)
		}
	}
	for _, l := range listeners {
		l.page.SetHidden(true)
	}
	idle := phones.open("/w/"+e.uuid, "#name")
	idle.SetHidden(true)
	e.sleep(time.Minute)
	e.waitFor("the page of a guest who does not listen is frozen", func() bool { return wasFrozen(idle) })
	e.goLive()
	checkListeners("a late start")

	for _, id := range []string{e.uuid, station.UUID} {
		e.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+id+"/break", map[string]any{}, nil)
	}
	e.sleep(150 * time.Second)
	for _, id := range []string{e.uuid, station.UUID} {
		e.mustCall(http.MethodDelete, "/api/v1/shoal/lives/"+id+"/break", nil, nil)
	}
	checkListeners("a break")

	for _, l := range listeners {
		l.page.Do(`probe.buttons.pause()`)
		l.page.Wait(waitTimeout, allPaused)
		l.page.Do(`probe.buttons.play()`)
	}
	checkListeners("Pause and Play")
}

// TestPhoneTestAndroid follows "Test this phone" on a phone that works, and on one that mutes the
// inaudible tone and is therefore frozen.
func TestPhoneTestAndroid(t *testing.T) {
	testenv.SoakOnly(t)
	phones := newAndroidPhones(newSite(t, node.Options{}), time.Minute)
	good := phones.open("/phone-test", "#start")
	bad := phones.open("/phone-test", "#start")
	awaitVisibleText(bad, "#step", "do not touch")
	keepScreenshot(t, "pocket-test-untouched.png", bad)
	bad.SetHidden(true)
	bad.SetHidden(false)
	awaitVisibleText(bad, "#step", "Lock the phone")
	bad.Do(`probe.elements.forEach((e) => { e.muted = e.loop; })`)
	bad.SetHidden(true)

	completePhoneTest(t, good)
	keepScreenshot(t, "pocket-test-passed.png", good)
	bad.SetHidden(false)
	awaitVisibleText(bad, "#report", "screen: failed")
	awaitVisibleText(bad, "#report", "the page was stopped")
	keepScreenshot(t, "pocket-test-failed.png", bad)
}

// completePhoneTest follows the instructions of a phone test that has been started.
func completePhoneTest(t *testing.T, p *browser.Page) {
	const report = `document.querySelector("#report").textContent`
	p.Wait(time.Minute+waitTimeout, report+`.includes("screen:")`)
	p.SetHidden(true)
	time.Sleep(100 * time.Second)
	if wasFrozen(p) {
		t.Fatal("the page was frozen")
	}
	p.Wait(waitTimeout, report+`.includes("locked:")`)
	p.Do(`probe.buttons.pause()`)
	p.SetHidden(false)
	awaitVisibleText(p, "#step", "finished")
	p.Wait(waitTimeout, allPaused)
	text := browser.Eval[string](p, report)
	t.Log(text)
	if n := strings.Count(text, ": passed"); n != 5 {
		t.Errorf("%d checks passed, want 5", n)
	}
}
