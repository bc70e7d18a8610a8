//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"testing"
	"time"

	"shoal/internal/live/capacity"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

const presenterTone = 1000 // Hz

// TestHomeLineStation is TestHomeLineAudience for a station. Halfway through the arrivals, a presenter
// goes on the air from behind a firewall that blocks UDP.
func TestHomeLineStation(t *testing.T) {
	if !testenv.Bench() && !testenv.Soak() {
		t.Skip("runs in make bench and make soak; TestHomeLineAudience is the short form")
	}
	a := openHomeAudience(t)
	a.isStation, a.pushHoldBack, a.meshHoldBack = true, 600*time.Millisecond, 2625*time.Millisecond
	a.source.track = homeAudioTrack
	admin := logInAsRoot(t, a.board)
	station := a.startStation()
	var bea struct{ Password string }
	admin.mustCall(http.MethodPost, station.api+"/presenters", map[string]any{"name": "Bea"}, &bea)

	office := a.network.NAT(t, "presenter")
	office.AllowOnlyHTTPS(t)
	microphone := microphoneFlags(t, fmt.Sprintf("0.3*sin(2*PI*%d*t)", presenterTone), 10)
	presenter := a.startBrowser(office, a.outside.Host.Addr.String(), microphone...).Open(t, smallWindow)
	presenter.Goto(homePublicOrigin + "/present#" + bea.Password)
	awaitVisibleText(presenter, "#status", "Off air")
	presenter.Click("#browser-music")
	a.halfway = func() { presenter.Click("#toggle") }

	a.run(chooseAudience(), station.uuid, func() {})
	awaitVisibleText(presenter, "#status", "can hear you")
}

// fillLine starts a station that the line is too slow for, and returns its UUID once a listener was refused.
func (h *homeLine) fillLine() string {
	station := h.startStation()
	station.mustCall(http.MethodPut, "/api/v1/shoal/settings/uplink", capacity.Uplink{BitRate: 100_000, InternetOnly: true}, nil)
	// An idle line admits one listener, so each request leaves no room for the next.
	playlist := homePublicOrigin + "/static/streaming-playlists/hls/" + station.uuid + "/master.m3u8"
	h.expect(h.visitor(), playlist, http.StatusServiceUnavailable)
	return station.uuid
}

// offerOutside returns what a guest on the Internet is told about sharing a stream.
func (h *homeLine) offerOutside(stream string) (offer lineOffer) {
	status := h.expect(h.visitor(), homePublicOrigin+"/api/v1/shoal/lives/"+stream, http.StatusOK)
	assert.NoError(h.T, json.Unmarshal([]byte(status), &offer))
	return offer
}

// clockScript samples a page's playback position, in seconds.
const clockScript = `{
	window.clock = [];
	setInterval(() => {
		const media = document.querySelector("video");
		if (media?.played.length > 0) clock.push([Date.now(), media.currentTime]);
	}, 100);
}`

// toneScript returns the loudest frequency of the audio that a page is decoding, in Hz.
const toneScript = `(async () => {
	const context = new AudioContext(), analyser = new AnalyserNode(context, {fftSize: 4096});
	context.createMediaStreamSource(document.querySelector("video").captureStream()).connect(analyser);
	await new Promise((resolve) => setTimeout(resolve, 1500));
	const levels = new Float32Array(analyser.frequencyBinCount);
	analyser.getFloatFrequencyData(levels);
	return levels.indexOf(Math.max(...levels)) * context.sampleRate / analyser.fftSize;
})()`

// expectPresenter checks that a page plays the presenter's voice.
func (b *browserViewer) expectPresenter() {
	b.eventually(b.host.Name+" hears the presenter", func() error {
		if tone := browser.Eval[float64](b.Page, toneScript); math.Abs(tone-presenterTone) > 50 {
			return fmt.Errorf("it hears %.0f Hz", tone)
		}
		return nil
	})
}

// readAudio judges playback by the media clock, which stops when no decoded audio is left. That
// clock's origin depends on the transport, so it gives no delays.
func (b *browserViewer) readAudio(arrived, end time.Time) (e experience) {
	const minFreeze = 150 * time.Millisecond
	samples := browser.Eval[[][2]float64](b.Page, "clock")
	var movedAt time.Time
	for i, sample := range samples {
		at, position := time.UnixMilli(int64(sample[0])), sample[1]
		if at.After(end) {
			break
		}
		if i == 0 {
			e.wait, e.watched, movedAt = at.Sub(arrived), end.Sub(at), at
			continue
		}
		progress := time.Duration(max(position-samples[i-1][1], 0) * float64(time.Second))
		if position == samples[i-1][1] {
			continue
		}
		if progress > at.Sub(movedAt)+minFreeze {
			progress = 0 // a jump
		}
		if lost := at.Sub(movedAt) - progress; lost >= minFreeze {
			e.frozen += lost
		}
		movedAt = at
	}
	if lost := end.Sub(movedAt); e.watched > 0 && lost >= 2*minFreeze {
		e.frozen += lost
	}
	return e
}
