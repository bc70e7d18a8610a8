//go:build linux

//shoal:test playback

package acceptance

import (
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

// TestPlaysInWebKit plays a stream under an iPhone's restrictions, and lets the buffer run dry.
func TestPlaysInWebKit(t *testing.T) {
	testenv.SoakOnly(t)
	const video, phase = `document.querySelector('video')`, `document.querySelector('.player').dataset.phase`
	for transport, name := range map[string]string{"websocket": "WebSocket", "hls": "HLS"} {
		t.Run(transport, func(t *testing.T) {
			h := newSite(t, moqOptions())
			publisher := &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip(t, "25 small").Loop(), Abort: true}
			drop := runPublisher(t, publisher)
			id := h.node.ID("stage")
			h.awaitPlayable(id)
			p := browser.WebKit(t)
			p.Goto(h.node.URL("/w/stage?transport=" + transport))
			// Evaluating a script would permit sound, so wait until the page reports that it plays.
			awaitMetric(h, "shoal_audience_viewers", func(n float64) bool { return n > 0 })
			p.Wait(waitTimeout, playsAnything+` && `+video+`.muted && !window.MediaSource && !!window.ManagedMediaSource`)
			if !browser.Eval[bool](p, playsOver(name)) {
				openOver(t, p, h.node.URL("/w/stage?transport="+transport), name)
			}
			p.Do(`document.querySelector('.sound-on').click()`)
			awaitProgress(p, 5)
			p.Wait(waitTimeout, playsAnything+` && !`+video+`.muted && `+video+`.duration === Infinity`)
			t.Log(browser.Eval[string](p, `(`+playsOver(name)+`, document.querySelector('#player-panel dl').textContent)`))

			p.Do(`(window.phases = new Set(), setInterval(() => phases.add(` + phase + `), 20))`)
			drop()
			p.Wait(waitTimeout, phase+` === 'interrupted'`)
			h.sleep(2 * time.Second)
			runPublisher(t, publisher)
			p.Wait(waitTimeout, playsAnything)
			awaitFrames(p, 2*paintedFrameRate)
			if browser.Eval[bool](p, `phases.has('ended')`) {
				t.Error("the page said that the stream had ended")
			}
		})
	}
}
