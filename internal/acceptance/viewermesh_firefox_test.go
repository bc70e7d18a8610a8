//go:build linux

//shoal:test playback

package acceptance

import (
	"testing"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

func awaitPlaybackMode(p *browser.Page, mode string) {
	p.Wait(waitTimeout, playsAnything+` && [...document.querySelectorAll('.panel dd')].some(dd => dd.textContent === '`+mode+`')`)
	awaitProgress(p, 3)
}

// TestFirefoxMesh passes a live stream from Chromium to Firefox and back.
func TestFirefoxMesh(t *testing.T) {
	testenv.SoakOnly(t)
	firefox := browser.Firefox(t)
	m := newMeshSite(t, clip(t, "25 small"))
	chromium := m.watch(statsWindow)
	for _, p := range []*browser.Page{firefox, chromium} { // the later viewer is the child
		p.Goto(m.url)
		awaitSharing(p, true)
		p.Click(".more-options")
		p.Click(".control.stats")
		p.Wait(waitTimeout, statistic("Received from peers")+" >= 30")
		awaitPlaybackMode(p, "Low-latency HLS with P2P")
	}
	keepScreenshot(t, "firefox-mesh.png", firefox)
	for _, c := range firefox.Errors() {
		t.Errorf("page error: %s", c)
	}
}

func TestFirefoxReplaySharing(t *testing.T) {
	testenv.SoakOnly(t)
	s := newSharedReplay(t)
	s.watchOnPeerTube()
	p := s.watch(browser.Firefox(t))
	p.Wait(waitTimeout, statistic("Received from peers")+" >= 30")
	p.Do(`document.querySelector('video').currentTime = 12; document.querySelector('video').play()`)
	awaitPlaybackMode(p, "HLS on demand")
}

// TestFirefoxWHEP expects WebRTC if Firefox can decode H.264 there, and another transport otherwise.
func TestFirefoxWHEP(t *testing.T) {
	testenv.SoakOnly(t)
	p, h := browser.Firefox(t), newSite(t, whepOptions())
	runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip(t, "25 small").Loop()})
	url := insecure(h.node.URL("/w/stage"))
	p.Goto(url)
	p.Wait(waitTimeout, playsAnything)
	if browser.Eval[bool](p, `RTCRtpReceiver.getCapabilities('video').codecs.some(c => c.mimeType === 'video/H264')`) {
		openWHEP(t, p, url)
		p.Click(".more-options")
		p.Click(".control.stats")
		awaitPlaybackMode(p, "WebRTC (WHEP)")
	} else {
		t.Log("this Firefox has no H.264 in WebRTC")
	}
	awaitProgress(p, 3)
}
