//go:build linux

//shoal:test playback

package acceptance

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// interpreterTone is the frequency that the microphone of interpreterFlags picks up, in Hz.
const interpreterTone = 3000

// interpreterFlags returns the flags of a Chromium whose microphone picks up interpreterTone.
func interpreterFlags(t *testing.T) []string {
	return microphoneFlags(t, fmt.Sprintf("0.3*sin(2*PI*%d*t)", interpreterTone), 10)
}

// microphoneFlags returns the flags of a Chromium whose microphone loops an ffmpeg expression.
func microphoneFlags(t *testing.T, signal string, seconds float64) []string {
	file, source := filepath.Join(t.TempDir(), "microphone.wav"), fmt.Sprintf("aevalsrc='%s':s=48000:d=%v", signal, seconds)
	if out, err := exec.CommandContext(t.Context(), testenv.Program(t, "ffmpeg"), "-v", "error", "-f", "lavfi", "-i", source, file).CombinedOutput(); err != nil {
		t.Fatalf("ffmpeg: %v: %s", err, out)
	}
	return []string{
		browser.WithoutMDNS, "no-proxy-server", "allow-loopback-in-peer-connection",
		"use-fake-ui-for-media-stream", "use-fake-device-for-media-stream", "use-file-for-fake-audio-capture=" + file,
	}
}

func awaitVisibleText(p *browser.Page, selector, text string) {
	p.Wait(waitTimeout, fmt.Sprintf(`[...document.querySelectorAll(%q)].some((e) => e.checkVisibility() && e.textContent.includes(%q))`, selector, text))
}

func clickShown(p *browser.Page, selector string) {
	awaitVisibleText(p, selector, "")
	p.Click(selector)
}

func selectOption(p *browser.Page, selector, value string) {
	p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector('%s option[value=%q]')`, selector, value))
	p.Do(fmt.Sprintf(`Object.assign(document.querySelector(%q), { value: %q }).dispatchEvent(new Event("change"))`, selector, value))
}

// addLanguage adds a language on a stream's studio page, and returns the interpreter's link.
func addLanguage(studio *browser.Page, code string) string {
	clickShown(studio, "#tab-languages")
	if !browser.Eval[bool](studio, `!!document.querySelector("#panel-languages")?.open`) {
		clickShown(studio, "#panel-languages > summary")
	}
	selectOption(studio, "#languages-code", code)
	studio.Click("#panel-languages [type=submit]")
	item := "#panel-languages [data-code=" + code + "]"
	clickShown(studio, item+" [aria-expanded=false]")
	return browser.Eval[string](studio, fmt.Sprintf(`document.querySelector("%s code").textContent`, item))
}

// startInterpreting opens an interpreter's link and connects the microphone.
func startInterpreting(p *browser.Page, link string) {
	p.Goto(link)
	clickShown(p, "#toggle")
	awaitVisibleText(p, "#status", "can hear you")
}

// clickLanguageOption clicks something in the watch page's control for language and captions.
func clickLanguageOption(p *browser.Page, selector string) {
	awaitVisibleText(p, "#language-button", "")
	if browser.Eval[bool](p, `document.querySelector("#language-panel").hidden`) {
		p.Click("#language-button")
	}
	clickShown(p, selector)
}

// listenInRoom goes from the watch page to the page for the room, and waits for the interpreter.
func listenInRoom(guest *browser.Page, code string) {
	clickLanguageOption(guest, "#languages-hall")
	clickShown(guest, "#channels [value="+code+"]")
	awaitTone(guest, true)
}

// watchInLanguage chooses a language on the watch page, and waits for it to replace the original.
func watchInLanguage(viewer *browser.Page, code string) {
	clickLanguageOption(viewer, "#languages-choice [value="+code+"]")
	awaitTone(viewer, true)
	viewer.Wait(waitTimeout, `document.querySelector("video").muted && !document.querySelector("video").paused`)
}

// awaitTone waits until the page's audio element plays interpreterTone, or some other sound.
func awaitTone(p *browser.Page, interpreter bool) {
	p.Wait(waitTimeout, fmt.Sprintf(`(() => {
		const audio = document.querySelector("audio"), source = audio.srcObject ?? audio.currentSrc;
		if (audio.paused || audio.muted || audio.readyState < 2) return false;
		window.tap ??= { context: new AudioContext() };
		if (tap.source !== source) {
			tap.input = tap.context.createMediaStreamSource(audio.srcObject ?? audio.captureStream());
			tap.analyser = tap.input.connect(tap.context.createAnalyser());
			tap.source = source;
		}
		const bins = new Float32Array(tap.analyser.frequencyBinCount);
		tap.analyser.getFloatFrequencyData(bins);
		const peak = Math.max(...bins), hz = bins.indexOf(peak) * tap.context.sampleRate / tap.analyser.fftSize;
		return peak > -70 && Math.abs(hz - %d) < 100 === %t;
	})()`, interpreterTone, interpreter))
}

// TestInterpretationPages plays an organizer, two interpreters, a guest in the room and a remote
// viewer of a stream with a password.
func TestInterpretationPages(t *testing.T) {
	testenv.SoakOnly(t)
	h := newSite(t, node.Options{Args: withMoQ("--webrtc", "127.0.0.1:0")})
	fields := privacyFields(privacyPassword)
	fields["rehearsal"], fields["latencyMode"] = true, 2
	v, in := h.createLive("Opening keynote", fields)
	route := "/api/v1/shoal/lives/" + v.UUID
	runPublisher(t, &encoder.Publisher{URL: in.address(), Source: clip(t, "25 small").Loop()})
	b := browser.Start(t, interpreterFlags(t)...)
	open := func() adminTab {
		p := adminTab{b.Open(t, laptopWindow), t}
		t.Cleanup(func() { t.Log("page errors:", p.Errors()) })
		return p
	}

	studio, first := open(), open()
	studio.Goto(h.node.URL("/login"))
	studio.logIn()
	studio.Goto(h.node.URL("/studio/" + v.UUID))
	addLanguage(studio.Page, "uk")
	link := addLanguage(studio.Page, "fr")
	startInterpreting(first.Page, link)
	awaitVisibleText(first.Page, "#status", "Only the crew")
	awaitVisibleText(studio.Page, "[data-code=fr] .badge", "Connected")
	studio.checkLayout("languages-studio")
	studio.Goto(h.node.URL("/hall/" + v.UUID + "?preview"))
	clickShown(studio.Page, "#channels [value=fr]")
	awaitTone(studio.Page, true)
	studio.Goto(h.node.URL("/poster/" + v.UUID))
	studio.Wait(waitTimeout, `document.querySelector("#poster-languages").textContent.includes("Room sound · Українська · Français")`)
	studio.Do(`document.querySelector(".poster-sheet").hidden = false`) // hidden on a loopback address
	studio.checkLayout("languages-poster")

	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/release", nil, nil)
	awaitVisibleText(first.Page, "#status", "Guests can hear you")
	first.checkLayout("languages-interpreter")

	var access struct{ Fragment string }
	h.mustCall(http.MethodGet, route+"/access-link", nil, &access)
	guest := open()
	guest.Goto(h.node.URL("/hall/" + v.UUID))
	awaitVisibleText(guest.Page, "#status", "not public")
	guest.Goto(h.node.URL("/w/"+v.UUID) + access.Fragment)
	watchInLanguage(guest.Page, "fr")
	const behind = `[...document.querySelectorAll("video, audio")].map((e) => e.buffered.end(e.buffered.length - 1) - e.currentTime)`
	guest.Wait(waitTimeout, `(([video, audio]) => video > 1 && Math.abs(video - audio) < 0.3)(`+behind+`)`)
	t.Log("video and language behind the edge:", browser.Eval[[]float64](guest.Page, behind))
	guest.checkLayout("languages-watch")
	guest.Press("m")
	guest.Wait(waitTimeout, `[...document.querySelectorAll("video, audio")].every((e) => e.muted)`)
	guest.Press("m")
	first.Click("#toggle")
	awaitVisibleText(guest.Page, "#languages-status", "you hear the original")
	guest.Wait(waitTimeout, `!document.querySelector("video").muted`)
	first.Click("#toggle")
	awaitTone(guest.Page, true)

	listenInRoom(guest.Page, "fr")
	guest.checkLayout("languages-hall")
	guest.Click("#channels [value=room]")
	awaitTone(guest.Page, false)
	guest.Click("#channels [value=uk]")
	awaitVisibleText(guest.Page, "#status", "Nobody is speaking")
	guest.Click("#channels [value=fr]")
	awaitTone(guest.Page, true)
	guest.Do(`window.session = document.querySelector("audio").srcObject`)

	h.mustCall(http.MethodPut, route+"/break", map[string]any{"message": "Back at two"}, nil)
	awaitVisibleText(guest.Page, "#message", "Back at two")
	awaitVisibleText(first.Page, "#status", "Break")
	second := studio
	startInterpreting(second.Page, link)
	awaitVisibleText(first.Page, "#problem", "took over")
	h.mustCall(http.MethodDelete, route+"/break", nil, nil)
	awaitVisibleText(guest.Page, "#status", "listening live")
	awaitTone(guest.Page, true)
	if !browser.Eval[bool](guest.Page, `!!session && session === document.querySelector("audio").srcObject`) {
		t.Error("the guest did not keep one WebRTC connection through the break and the handover")
	}

	// Browsers without WebRTC, and then without Media Source Extensions too.
	for _, api := range []string{"RTCPeerConnection", "MediaSource"} {
		guest.AddInitScript("delete window." + api)
		guest.Reload()
		clickShown(guest.Page, "#channels [value=fr]")
		awaitTone(guest.Page, true)
	}

	// A full server still admits a listener who comes from the interpreter's page.
	h.mustCall(http.MethodPut, "/api/v1/shoal/settings/uplink", map[string]any{"bitRate": 100_000}, nil)
	h.waitFor("the server is full", func() bool {
		var status struct{ Full bool }
		h.mustCall(http.MethodGet, "/api/v1/shoal/capacity", nil, &status)
		return status.Full
	})
	guest.Goto(browser.Eval[string](second.Page, `document.querySelector("#floor").href`))
	clickShown(guest.Page, "#channels [value=fr]")
	awaitTone(guest.Page, true)
	guest.Wait(waitTimeout, `document.querySelector("audio").src.includes("resume=1")`)

	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	awaitVisibleText(second.Page, "#problem", "no longer valid")
	awaitVisibleText(guest.Page, "#status", "has ended")
}
