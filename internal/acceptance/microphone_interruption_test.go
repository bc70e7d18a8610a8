//go:build linux

//shoal:test studio

package acceptance

import (
	"net/http"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
)

// phoneCall does to the sender's track what a call does on an iPhone. The track stays silent after
// the call, so only a new track brings the audio back.
const phoneCall = `
	window.silenced = pc.getSenders().find((s) => s.track.kind === "audio").track;
	silenced.enabled = false;
	Object.defineProperty(silenced, "enabled", { get: () => false, set() {} });
	silenced.dispatchEvent(new Event("mute"));`

const (
	endCall       = `silenced.dispatchEvent(new Event("unmute"))`
	returnToPage  = `document.dispatchEvent(new Event("visibilitychange"))`
	sentTrack     = `pc.getSenders().find((s) => s.track.kind === "audio").track`
	trackReplaced = sentTrack + ` !== silenced && ` + sentTrack + `.readyState === "live"`
)

// refuseMicrophoneOnce makes the next attempt fail, as it does while another app holds the microphone.
const refuseMicrophoneOnce = `navigator.mediaDevices.getUserMedia = async () => {
	delete navigator.mediaDevices.getUserMedia;
	throw new DOMException("in use", "NotReadableError");
}`

// silenceOneSample makes the page's next look at its microphone find silence.
const silenceOneSample = `{
	const read = AnalyserNode.prototype.getFloatTimeDomainData;
	AnalyserNode.prototype.getFloatTimeDomainData = () => { AnalyserNode.prototype.getFloatTimeDomainData = read };
}`

// awaitDecodedSilence waits until the audio that awaitTone has tapped is silent.
func awaitDecodedSilence(p *browser.Page) {
	p.Wait(waitTimeout, `(() => {
		const samples = new Float32Array(tap.analyser.fftSize);
		tap.analyser.getFloatTimeDomainData(samples);
		return samples.every((sample) => Math.abs(sample) < 0.001);
	})()`)
}

func TestMicrophoneReturnsAfterCall(t *testing.T) {
	parallelHeavy(t, 25*time.Second)
	h := newSite(t, whepOptions())
	b := browser.Start(t, interpreterFlags(t)...)

	panel := h.openBrowserPanel(b, laptopWindow, h.node.URL(""), nil)
	panel.choose("source", 1)
	panel.Click("#browser-start")
	panel.awaitText("status", "You are live")
	panel.Do(phoneCall)
	panel.awaitText("interruption", "Nobody can hear you")
	panel.Do(endCall)
	panel.Wait(waitTimeout, trackReplaced+` && !document.querySelector("#browser-interruption").textContent`)
	panel.Wait(waitTimeout, `document.querySelector("#browser-level").value > 0.3`)
	panel.Click("#browser-stop")

	v, in := h.createLive("Keynote", map[string]any{"rehearsal": true})
	runPublisher(t, &encoder.Publisher{URL: in.address(), Source: clip(t, "25 small").Loop()})
	guest := panel.Page
	guest.Goto(h.node.URL("/studio/" + v.UUID))
	link := addLanguage(guest, "fr")
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/release", nil, nil)
	speaker := b.Open(t, laptopWindow)
	speaker.AddInitScript(watchPublisher)
	startInterpreting(speaker, link)
	guest.Goto(h.node.URL("/hall/" + v.UUID))
	clickShown(guest, "#channels [value=fr]")
	awaitTone(guest, true)

	for _, ending := range []string{endCall, returnToPage, refuseMicrophoneOnce + ";" + endCall} {
		speaker.Do(phoneCall)
		awaitVisibleText(speaker, "#status:not(.on-air)", "a call")
		awaitDecodedSilence(guest)
		speaker.Do(ending)
		awaitVisibleText(speaker, "#status.on-air", "Guests can hear you")
		awaitTone(guest, true)
	}

	// A microphone that works is not reopened, because that leaves a gap. It may be silent for a moment.
	speaker.Do(`window.working = ` + sentTrack + `;` + silenceOneSample + `;` + returnToPage)
	speaker.Do(`setTimeout(() => { window.hasListened = true }, 2000)`)
	speaker.Wait(waitTimeout, `window.hasListened && working.readyState === "live"`)

	// A microphone that stays silent is reopened, even if the system has reported no call.
	speaker.Do(`window.silenced = working; silenced.enabled = false`)
	awaitDecodedSilence(guest)
	speaker.Do(returnToPage)
	speaker.Wait(waitTimeout, trackReplaced)
	awaitTone(guest, true)

	// The user's own mute outlasts a call.
	speaker.Click("#mute")
	awaitVisibleText(speaker, "#status", "Muted.")
	speaker.Do(phoneCall + endCall)
	speaker.Wait(waitTimeout, trackReplaced+` && !`+sentTrack+`.enabled`)
	awaitVisibleText(speaker, "#status", "Muted.")
	speaker.Click("#mute")
	awaitTone(guest, true)
}
