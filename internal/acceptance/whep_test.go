//go:build linux

//shoal:test playback

package acceptance

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

const (
	playsAnything = `(document.querySelector('.player[data-phase=playing]') && !document.querySelector('video').paused)`
	playsWHEP     = playsAnything + ` && !!document.querySelector('video').srcObject`
	playsHLS      = playsAnything + ` && !document.querySelector('video').srcObject`
	fallbackLimit = 3 * time.Second
)

func whepOptions(args ...string) node.Options {
	return node.Options{Lives: []string{"stage"}, Replay: true, Args: append(args, "--webrtc", "127.0.0.1:0")}
}

// runPublisher publishes until the test ends or stop is called.
func runPublisher(t *testing.T, p *encoder.Publisher) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := p.Run(ctx); err != nil {
			t.Logf("publish: %v", err)
		}
	})
	t.Cleanup(running.Wait)
	return func() { cancel(); running.Wait() }
}

// openWHEP loads a page until it plays over WebRTC.
func openWHEP(t *testing.T, p *browser.Page, url string) {
	t.Helper()
	openUntil(t, p, url, "WHEP", `!!(`+playsWHEP+`)`)
}

func awaitFrames(p *browser.Page, n int) {
	const frames = `document.querySelector('video').getVideoPlaybackQuality().totalVideoFrames`
	p.Wait(waitTimeout, fmt.Sprint(frames, " >= ", browser.Eval[int](p, frames)+n))
}

func awaitMetric(h *site, name string, cond func(float64) bool) {
	h.Helper()
	h.waitFor(name, func() bool {
		v, err := h.node.Metric(waitContext(h.T), name)
		return err == nil && cond(v)
	})
}

func awaitDelivery(h *site, id string, hls, whep int) {
	h.Helper()
	h.waitFor("viewers are counted by transport", func() bool {
		var studio struct{ Delivery struct{ HLS, WHEP int } }
		h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+id, nil, &studio)
		return studio.Delivery.HLS == hls && studio.Delivery.WHEP == whep
	})
}

// TestWHEPFallback plays the watch page on a plain-HTTP origin over a worsening network.
func TestWHEPFallback(t *testing.T) {
	parallelHeavy(t, 15*time.Second)
	h := newSite(t, whepOptions())
	runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip(t, "25 small").Loop()})
	firewall := newICEFirewall(t, h.node)
	url := "http://shoal.test" + firewall.url[len("http://127.0.0.1"):] + "/w/stage"
	p := browser.Start(t, browser.WithoutMDNS, "no-proxy-server", "host-resolver-rules=MAP shoal.test 127.0.0.1").Open(t, smallWindow)

	firewall.blockTCP.Store(true)
	firewall.dropEvery.Store(20)
	openWHEP(t, p, url)
	awaitMetric(h, "shoal_whep_retransmitted_packets_total", func(n float64) bool { return n > 0 })
	awaitFrames(p, paintedFrameRate)

	firewall.blockUDP.Store(true)
	began := time.Now()
	p.Wait(waitTimeout, playsHLS)
	testenv.Within(t, "falling back during playback", time.Since(began), fallbackLimit)

	p.Goto(url)
	began = time.Now()
	p.Wait(waitTimeout, playsHLS)
	testenv.Within(t, "falling back with UDP and TCP blocked", time.Since(began), fallbackLimit)

	firewall.blockTCP.Store(false)
	openWHEP(t, p, url)
}

// TestWHEPControls uses the player's controls and the studio while the encoder comes and goes.
func TestWHEPControls(t *testing.T) {
	testenv.SoakOnly(t)
	h := newSite(t, whepOptions())
	id, reordered := h.node.ID("stage"), clip(t, "24 B")
	publisher := &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip(t, "25").Loop(), Abort: true}
	drop := runPublisher(t, publisher)
	p := browser.Start(t, browser.WithoutMDNS).Open(t, browser.Emulation{Width: 800, Height: 700})
	openWHEP(t, p, h.node.URL("/w/stage"))
	awaitDelivery(h, id, 0, 1)
	p.Do(`{
		const audio = new AudioContext(), analyser = audio.createAnalyser(), samples = new Float32Array(2048);
		audio.createMediaStreamSource(document.querySelector('video').srcObject).connect(analyser);
		window.audible = () => (analyser.getFloatTimeDomainData(samples), Math.max(...samples) > 0.01);
	}`)
	p.Wait(waitTimeout, `audible()`)
	press := func(key, then string) {
		t.Helper()
		p.Do(`document.querySelector('.player').focus()`)
		p.Press(key)
		p.Wait(waitTimeout, then)
	}
	press("i", `['WebRTC', 'Target latency'].every(s => document.querySelector('#player-panel').textContent.includes(s))`)
	awaitFrames(p, 2*paintedFrameRate)
	keepScreenshot(t, "whep-stats.png", p)

	const paused = `document.querySelector('video').paused`
	press("k", paused)
	press("k", playsWHEP)
	press("k", paused)
	awaitMetric(h, "shoal_whep_sessions", func(n float64) bool { return n == 0 })
	press("k", playsWHEP)
	awaitFrames(p, paintedFrameRate)
	press("a", playsHLS+` && document.querySelector('video').videoWidth === 0`)
	press("a", playsWHEP+` && !document.querySelector('.seek').hidden`)
	press("j", playsHLS+` && document.querySelector('#player-panel').textContent.includes('DVR')`)
	press("l", playsWHEP)

	drop()
	p.Wait(waitTimeout, `document.querySelector('.player[data-phase=interrupted]')`)
	h.sleep(3 * time.Second)
	drop = runPublisher(t, publisher)
	p.Wait(waitTimeout, playsWHEP)
	awaitFrames(p, paintedFrameRate)
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+id+"/end", nil, nil)
	p.Wait(waitTimeout, `document.querySelector('.player[data-phase=ended], .player[data-phase=waiting]')`)
	drop()
	h.waitFor("a new broadcast is accepted", func() bool {
		drop = runPublisher(t, publisher)
		h.sleep(time.Second)
		return onAir(h.video(id))
	})
	p.Wait(waitTimeout, playsWHEP)

	drop()
	runPublisher(t, &encoder.Publisher{URL: publisher.URL, Source: reordered.Loop()})
	p.Wait(waitTimeout, playsHLS)
	awaitDelivery(h, id, 1, 0)

	p.Goto(h.node.URL("/login"))
	p.Wait(waitTimeout, `document.querySelector('#login-form button')`)
	p.Click("#username")
	p.Press("root")
	p.Click("#password")
	p.Press(node.RootPassword + "\r")
	p.Wait(waitTimeout, `location.pathname !== '/login'`)
	p.Goto(h.node.URL("/studio/" + id))
	p.Wait(waitTimeout, `document.querySelector('#whep-unavailable:not([hidden])')?.textContent.includes('B-frames')`)
	p.Do(`document.querySelector('#whep-unavailable').scrollIntoView({block: 'center'})`)
	keepScreenshot(t, "whep-studio.png", p)
}
