//go:build linux

//shoal:test studio

package acceptance

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// watchPublisher keeps the page's latest sending connection in window.pc.
const watchPublisher = `{
	const add = RTCPeerConnection.prototype.addTransceiver;
	RTCPeerConnection.prototype.addTransceiver = function (track, init) {
		if (init?.direction === "sendonly") window.pc = this;
		return add.call(this, track, init);
	};
}`

// pulsingCamera replaces the devices with a flash and a beep in every second, both timed by the audio clock.
const pulsingCamera = `{
	const audio = new AudioContext(), tone = new OscillatorNode(audio, { frequency: 1000 }), gain = new GainNode(audio, { gain: 0 });
	const microphone = tone.connect(gain).connect(audio.createMediaStreamDestination());
	for (let s = 1; s < 600; s++) gain.gain.setValueAtTime(0.5, s).setValueAtTime(0, s + 0.2);
	tone.start();
	const canvas = Object.assign(document.createElement("canvas"), { width: 160, height: 90 }), pen = canvas.getContext("2d");
	setInterval(() => {
		pen.fillStyle = audio.currentTime >= 1 && audio.currentTime % 1 < 0.2 ? "white" : "black";
		pen.fillRect(0, 0, 160, 90);
	}, 20);
	navigator.mediaDevices.getUserMedia = async ({ video }) => (audio.resume(), video ? canvas.captureStream() : microphone.stream);
}`

// browserPanel is the studio's panel "Go live from this browser", with Chromium's fake devices.
type browserPanel struct {
	*browser.Page
	h      *site
	stream video
}

func startCaptureBrowser(t *testing.T, fps int) *browser.Browser {
	return browser.Start(t, browser.WithoutMDNS, "use-fake-ui-for-media-stream", "allow-loopback-in-peer-connection", "mute-audio",
		fmt.Sprintf("use-fake-device-for-media-stream=device-count=2,fps=%d", fps), "host-resolver-rules=MAP shoal.example 127.0.0.1", "no-proxy-server")
}

func (h *site) openBrowserPanel(b *browser.Browser, look browser.Emulation, origin string, settings map[string]any) browserPanel {
	h.Helper()
	p := b.Open(h.T, look)
	p.AddInitScript(watchPublisher)
	p.Goto(origin + "/studio")
	p.Wait(waitTimeout, `document.querySelector("#login-form button")`)
	p.Do(`document.querySelector("#username").value = "root"`)
	p.Click("#password")
	p.Press(node.RootPassword + "\r")
	p.Wait(waitTimeout, `location.pathname !== "/login"`)
	return h.showBrowserPanel(p, origin, settings)
}

// showBrowserPanel creates a stream, and opens its panel in a tab that is logged in.
func (h *site) showBrowserPanel(p *browser.Page, origin string, settings map[string]any) browserPanel {
	h.Helper()
	v, _ := h.createLive("From the browser", settings)
	p.Goto(origin + "/studio/" + v.UUID)
	p.Wait(waitTimeout, `document.querySelector("#source-browser")?.checkVisibility()`)
	p.Click("#source-browser")
	return browserPanel{p, h, v}
}

func (p browserPanel) awaitText(id, text string) {
	p.h.Helper()
	p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector("#browser-%s").textContent.includes(%q)`, id, text))
}

func (p browserPanel) choose(id string, index int) {
	p.Do(fmt.Sprintf(`{ const s = document.querySelector("#browser-%s"); s.selectedIndex = %d; s.dispatchEvent(new Event("change")); }`, id, index))
}

// awaitRecorded waits until the recording has grown by the given time.
func (p browserPanel) awaitRecorded(seconds float64) {
	p.h.Helper()
	seconds += p.h.studioOf(p.stream.UUID).Recording.Seconds
	p.h.waitFor("the recording grows", func() bool { return p.h.studioOf(p.stream.UUID).Recording.Seconds >= seconds })
}

// finish ends the broadcast and returns the URL of its replay, whose codecs must match a pattern.
func (p browserPanel) finish(codecs string) string {
	h := p.h
	h.Helper()
	p.Click("#browser-stop")
	v, _ := h.awaitVideo(p.stream.UUID, "a replay", func(v video) bool { return isReplay(v) && len(v.StreamingPlaylists[0].Files) > 0 })
	url := v.StreamingPlaylists[0].Files[0].Download
	got := h.mediaTool("ffprobe", "-show_entries stream=codec_name,width,duration -of csv=p=0", url)
	if h.Logf("replay: %q", got); !regexp.MustCompile(codecs).Match(got) {
		h.Errorf("want %s", codecs)
	}
	h.mediaTool("ffmpeg", "-xerror -t 10 -i "+url+" -enc_time_base -1 -f null", "-")
	return url
}

// TestGoLiveFromBrowser sends one stream from the studio's panel, and another with simulcast.
func TestGoLiveFromBrowser(t *testing.T) {
	parallelHeavy(t, 25*time.Second)
	h := newSite(t, whepOptions())
	p := h.openBrowserPanel(startCaptureBrowser(t, testenv.Scale(10, 30)), browser.Emulation{}, h.node.URL(""), nil)
	p.Click("#browser-start")
	p.awaitText("status", "You are live")
	p.awaitRecorded(1)

	// Watch page must not replace the page that sends the stream.
	p.Wait(waitTimeout, `["#watch", "#edit"].every((link) => document.querySelector(link).target === "_blank")`)

	p.Click("#browser-mute")
	keepScreenshot(t, "browser-live.png", p.Page)
	p.Wait(waitTimeout, `pc.getSenders().some((s) => s.track.kind === "audio" && !s.track.enabled)`)
	p.Do(`window.first = pc, pc.close()`)
	p.Wait(waitTimeout, `pc !== first && pc.connectionState === "connected"`)
	p.awaitRecorded(1)
	if n := len(h.sessions(p.stream.UUID)); n != 1 {
		t.Errorf("the reconnect left %d broadcasts", n)
	}
	p.finish(`^h264,.*\nopus,`)
	p.Wait(waitTimeout, `!document.querySelector(".browser-preview").srcObject`)

	checkSimulcast(h, p.Page)
}

func TestBrowserSources(t *testing.T) {
	testenv.SoakOnly(t)
	parallelHeavy(t, time.Minute)
	n, b := node.Start(t, whepOptions()), startCaptureBrowser(t, 15)
	run := func(name string, look browser.Emulation, origin string, settings map[string]any, test func(browserPanel)) {
		t.Run(name, func(t *testing.T) { test(logInAsRoot(t, n).openBrowserPanel(b, look, origin, settings)) })
	}
	phone, origin := browser.Emulation{Width: 360, Height: 740, Phone: true, Language: "fr"}, n.URL("")

	run("microphone", browser.Emulation{}, origin, nil, func(p browserPanel) {
		p.choose("source", 1)
		p.Click("#browser-start")
		p.Wait(waitTimeout, `document.querySelector("#browser-level").value > 0.3`)
		p.awaitRecorded(2)
		p.finish(`^opus,[\d.]+\n$`)
	})
	run("phone changes its camera", phone, origin, nil, func(p browserPanel) {
		p.Click("#browser-preview")
		p.Wait(waitTimeout, `document.querySelector("#browser-camera").length === 2 && document.querySelector(".browser-preview").videoWidth`)
		p.Click("#browser-start")
		p.awaitRecorded(2)
		p.choose("camera", 1)
		p.Wait(waitTimeout, `pc.getSenders().some((s) => s.track.label === "fake_device_1")`)
		p.awaitRecorded(2)
		p.Wait(waitTimeout, `document.documentElement.scrollWidth <= 360`)
		keepScreenshot(p.h.T, "browser-phone.png", p.Page)
		p.finish(`^h264,.*\nopus,`)
	})
	run("screen replaces the camera", browser.Emulation{}, origin, nil, func(p browserPanel) {
		p.Click("#browser-start")
		p.awaitRecorded(2)
		p.choose("source", 2)
		p.Wait(waitTimeout, `pc.getSenders().some((s) => s.track.getSettings().displaySurface)`)
		p.awaitRecorded(3)
		p.finish(`^h264,.*\nopus,`)
	})
	run("audio and video are in sync", browser.Emulation{}, origin, nil, func(p browserPanel) {
		p.Do(pulsingCamera)
		p.Click("#browser-start")
		p.awaitRecorded(10)
		// A timer paints the flashes, so load delays some of them. An offset would show in all.
		checkPulses(p.h.T, p.finish(`^h264,.*\nopus,`), false, 8, 4)
	})
	run("level meter follows the preview's transport", browser.Emulation{}, origin, nil, func(p browserPanel) {
		const video, level = `document.querySelector("#player video")`, `Number(document.querySelector("#level-meter").ariaValueNow)`
		p.Do(pulsingCamera)
		p.Click("#browser-start")
		p.Wait(waitTimeout, video+`?.srcObject && `+video+`.getVideoPlaybackQuality().totalVideoFrames > 30 && `+level+` > -40`)
		p.Wait(waitTimeout, `Number(document.querySelector("#seek").max) > 0`) // rewinding leaves WebRTC
		p.Do(`{ const seek = document.querySelector("#seek"); seek.value = 0; for (const type of ["input", "change"]) seek.dispatchEvent(new Event(type)); }`)
		// The meter has let go of its last peak by then.
		p.Wait(waitTimeout, `!`+video+`.srcObject && `+video+`.played.length && `+video+`.currentTime - `+video+`.played.start(0) > 4 && `+level+` > -40`)
		p.finish(`^h264,.*\nopus,`)
	})
	run("AV1", browser.Emulation{}, origin, nil, func(p browserPanel) {
		p.Do(withoutCodecs("H26"))
		p.Click("#browser-start")
		p.awaitRecorded(2)
		p.finish(`^av1,.*\nopus,`)
	})
	run("bit rate ramps up", browser.Emulation{}, origin, nil, func(p browserPanel) {
		p.Click("#browser-start")
		p.awaitText("status", "You are live")
		p.Do(`setInterval(async () => (await pc.getStats()).forEach((s) => { if (s.availableOutgoingBitrate) window.available = s.availableOutgoingBitrate; }), 200)`)
		p.Wait(waitTimeout, `window.available > 2.2e6`)
		p.finish(`^h264,1280,`)
	})
	run("no reconnect after the server ends it", browser.Emulation{}, origin, map[string]any{"permanentLive": true}, func(p browserPanel) {
		p.Click("#browser-start")
		p.awaitRecorded(1)
		p.h.mustCall("POST", "/api/v1/shoal/studio/"+p.stream.UUID+"/end", nil, nil)
		p.awaitText("problem", "The server ended this broadcast")
	})
	run("no usable codec", browser.Emulation{}, origin, nil, func(p browserPanel) {
		p.Do(withoutCodecs("H26|AV1"))
		p.Click("#browser-start")
		p.awaitText("problem", "cannot encode H.264")
	})
	run("insecure origin", browser.Emulation{}, strings.Replace(origin, "127.0.0.1", "shoal.example", 1), nil, func(p browserPanel) {
		p.awaitText("setup", "This page reopens over HTTPS")
	})
	t.Run("permission denied", func(t *testing.T) {
		b := browser.Start(t, browser.WithoutMDNS, "use-fake-device-for-media-stream", "use-fake-ui-for-media-stream=deny")
		p := logInAsRoot(t, n).openBrowserPanel(b, browser.Emulation{Width: 360, Height: 740, Phone: true}, origin, nil)
		p.Click("#browser-start")
		p.awaitText("problem", "was denied")
		keepScreenshot(t, "browser-denied.png", p.Page)
	})
}

// withoutCodecs makes the browser report no encoder for the codecs that match a pattern.
func withoutCodecs(pattern string) string {
	return `{ const all = RTCRtpSender.getCapabilities("video");
		RTCRtpSender.getCapabilities = () => ({ codecs: all.codecs.filter((c) => !/` + pattern + `/.test(c.mimeType)) }); }`
}
