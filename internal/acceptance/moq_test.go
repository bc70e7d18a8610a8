//go:build linux

//shoal:test playback

package acceptance

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	benchviewer "shoal/internal/simulate/viewer"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

func withMoQ(args ...string) []string {
	return append([]string{"--moq.max-connections", "50", "--webtransport", "127.0.0.1:0"}, args...)
}

func moqOptions(args ...string) node.Options {
	return node.Options{Lives: []string{"stage"}, Replay: true, Args: withMoQ(args...)}
}

func pushBrowser(t *testing.T) *browser.Browser {
	return browser.Start(t, browser.WithoutMDNS, "no-proxy-server", "host-resolver-rules=MAP shoal.test 127.0.0.1")
}

// playsOver is true if the page plays and its statistics name a transport.
func playsOver(transport string) string {
	return fmt.Sprintf(`!!(%s && (() => {
		const button = document.querySelector('[aria-controls=player-panel]');
		button.click(), button.click();
		return document.querySelector('#player-panel').textContent.includes(%q);
	})())`, playsAnything, transport)
}

// playerAttempts limits the visits of a test that needs one transport. On a busy machine the player
// may fall back to another.
const playerAttempts = 5

// openOver loads a page until it uses a transport.
func openOver(t *testing.T, p *browser.Page, url, transport string) {
	t.Helper()
	openUntil(t, p, url, transport, playsOver(transport))
}

// openUntil loads a page until usesTransport, a JavaScript condition, is true when playback starts.
func openUntil(t *testing.T, p *browser.Page, url, transport, usesTransport string) {
	t.Helper()
	assert.Retry(t, playerAttempts, "play over "+transport, func() error {
		p.Goto(url)
		p.Wait(waitTimeout, playsAnything)
		if !browser.Eval[bool](p, usesTransport) {
			return fmt.Errorf("the player fell back; page errors: %q", p.Errors())
		}
		return nil
	})
}

func awaitPushViewers(h *site, id string, webTransport, webSocket int) {
	h.Helper()
	h.waitFor("viewers are counted by transport", func() bool {
		var studio struct {
			Delivery struct{ HLS, WebTransport, WebSocket int }
		}
		h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+id, nil, &studio)
		d := studio.Delivery
		return d.HLS == 0 && d.WebTransport == webTransport && d.WebSocket == webSocket
	})
}

// TestMoQPage plays a stream with B-frames, which WHEP cannot carry.
func TestMoQPage(t *testing.T) {
	parallelHeavy(t, 6*time.Second)
	h := newSite(t, moqOptions("--webrtc", "127.0.0.1:0"))
	runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip(t, "25 closed B").Loop()})
	p := browser.StartLowCPU(t, browser.WithoutMDNS, "host-resolver-rules=MAP shoal.test 127.0.0.1").Open(t, smallWindow)
	openOver(t, p, insecure(h.node.URL("/w/stage")), "WebSocket")
	awaitFrames(p, paintedFrameRate/2)
	crowdPush(h)
	awaitFrames(p, paintedFrameRate/2)
	p.Press("a")
	p.Wait(waitTimeout, playsAnything+` && document.querySelector('video').videoWidth === 0`)
	openOver(t, p, h.node.URL("/videos/embed/stage?autoplay=1&transport=webtransport"), "WebTransport")
	awaitFrames(p, paintedFrameRate/2)
}

func TestMoQFirefox(t *testing.T) {
	testenv.SoakOnly(t)
	h := newSite(t, moqOptions())
	runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip(t, "25 small").Loop()})
	p, url := browser.Firefox(t), h.node.URL("/w/stage")
	plays := func(url, transport string) {
		openOver(t, p, url, transport)
		awaitFrames(p, 6*paintedFrameRate)
		p.Wait(waitTimeout, playsOver(transport))
		t.Log(browser.Eval[string](p, `document.querySelector('#player-panel dl').textContent`))
	}
	plays(insecure(url), "WebSocket")
	if browser.Eval[bool](p, `parseInt(navigator.userAgent.split('Firefox/')[1]) >= 153`) {
		plays(url+"?transport=webtransport", "WebTransport")
	}
}

// TestMoQControls uses the player's controls and the studio while the encoder comes and goes.
func TestMoQControls(t *testing.T) {
	testenv.SoakOnly(t)
	h := newSite(t, moqOptions())
	id, reordered, plays := h.node.ID("stage"), clip(t, "25 closed B"), playsOver("WebTransport")
	publisher := &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip(t, "25 small").Loop(), Abort: true}
	drop := runPublisher(t, publisher)
	p := pushBrowser(t).Open(t, browser.Emulation{Width: 800, Height: 700})
	openOver(t, p, h.node.URL("/w/stage?transport=webtransport"), "WebTransport")
	awaitPushViewers(h, id, 1, 0)
	press := func(key, then string) {
		t.Helper()
		p.Do(`document.querySelector('.player').focus()`)
		p.Press(key)
		p.Wait(waitTimeout, then)
	}
	const video = `document.querySelector('video')`
	press("i", video+`.webkitAudioDecodedByteCount > 0`)
	awaitFrames(p, 2*paintedFrameRate)
	keepScreenshot(t, "moq-stats.png", p)
	press("k", video+`.paused`)
	press("k", plays)
	press("k", video+`.paused`)
	awaitMetric(h, "shoal_moq_sessions", func(n float64) bool { return n == 0 })
	press("k", plays)
	press("a", plays+` && `+video+`.videoWidth === 0`)
	press("a", plays+` && `+video+`.videoWidth > 0 && !document.querySelector('.seek').hidden`)
	press("j", playsOver("DVR"))
	press("l", plays)

	for _, next := range []*encoder.Publisher{publisher, {URL: publisher.URL, Source: reordered.Loop()}} {
		drop()
		p.Wait(waitTimeout, `document.querySelector('.player[data-phase=interrupted]')`)
		h.sleep(2 * time.Second)
		drop = runPublisher(t, next)
		p.Wait(waitTimeout, plays)
		awaitFrames(p, 3*paintedFrameRate)
		p.Wait(waitTimeout, plays)
	}
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+id+"/end", nil, nil)
	p.Wait(waitTimeout, `document.querySelector('.player[data-phase=ended], .player[data-phase=waiting]')`)
}

// TestMoQPainted measures from sending a frame over RTMP to Chromium painting it.
//
//shoal:test delivery
func TestMoQPainted(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench")
	}
	const settle = 40 * time.Second // the buffer starts at a safe size
	numbered, b := paint.Clip(t, *whepDuration+settle+20*time.Second, paintedFrameRate, 2*paintedFrameRate), pushBrowser(t)
	for _, tc := range []struct {
		transport string
		others    int
		limit     time.Duration
	}{{"WebTransport", 0, 250 * time.Millisecond}, {"WebSocket", 0, 300 * time.Millisecond}, {"WebSocket", 1000, 600 * time.Millisecond}} {
		transport, limit := tc.transport, tc.limit
		t.Run(fmt.Sprintf("%s beside %d viewers", transport, tc.others), func(t *testing.T) {
			h, sent := newSite(t, moqOptions("--moq.max-connections", "2000")), &sendTimes{at: map[int]time.Time{}}
			runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: numbered.Loop(), Sent: sent.record})
			h.awaitPlayable(h.node.ID("stage"))
			var others sync.WaitGroup
			t.Cleanup(others.Wait)
			for range tc.others {
				v := &benchviewer.Push{URL: "ws://" + h.node.HTTP + "/moq/" + h.node.ID("stage"), Counts: &benchviewer.Counters{}}
				others.Go(func() {
					if err := v.Run(t.Context()); err != nil {
						t.Error(err)
					}
				})
				time.Sleep(2 * time.Millisecond)
			}
			p, url := b.Open(t, smallWindow), h.node.URL("/w/stage")
			if transport == "WebSocket" {
				url = insecure(url)
			} else {
				url += "?transport=webtransport"
			}
			openOver(t, p, url, transport)
			h.sleep(settle)
			paint.Watch(p)
			h.sleep(*whepDuration)
			seen := paint.Read(p)
			delays := sent.latencies(seen)
			if len(delays) == 0 || !browser.Eval[bool](p, playsOver(transport)) {
				t.Fatal("push playback stopped")
			}
			t.Logf("%d frames painted, %d stalls, p95 %v; the page shows %q", len(delays), seen.Stalls, ms(paint.Percentile(delays, 95)),
				browser.Eval[string](p, `document.querySelector('#player-panel dl').textContent`))
			testenv.Within(t, "sent to painted (median)", paint.Percentile(delays, 50), limit)
		})
	}
}
