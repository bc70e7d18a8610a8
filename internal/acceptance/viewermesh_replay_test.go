//go:build linux

//shoal:test playback

package acceptance

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// sharedReplay is a five-minute replay on a node with sharing on.
type sharedReplay struct {
	*swarm
	replay video
}

func newSharedReplay(t *testing.T) *sharedReplay {
	pages, err := mediacheck.PlayerHandler()
	assert.NoError(t, err)
	remote := httptest.NewServer(pages)
	t.Cleanup(remote.Close)
	h := newSite(t, node.Options{Args: []string{"--live.window", "10m", "--webrtc", "127.0.0.1:0", "--ice.advertise", "127.0.0.1"}})
	h.enableSharing()
	v, in := h.createLive("Shared replay", nil)
	p, err := startProcess(t, nil, "ffmpeg", strings.Fields("-v error -nostdin -f lavfi -i testsrc2=size=64x36:rate=5 -f lavfi -i sine=sample_rate=16000 -t 300"+
		" -c:v libx264 -preset ultrafast -pix_fmt yuv420p -b:v 20k -g 10 -c:a aac -aac_coder fast -b:a 12k -f flv "+in.address())...)
	assert.NoError(t, err)
	h.awaitEncoderExit(p)
	v, _ = h.awaitVideo(v.UUID, "a replay", isReplay)
	return &sharedReplay{&swarm{h, browser.StartLowCPU(t, peerFlags...), remote.URL}, v}
}

// insecure returns a node's URL on a plain-HTTP origin that is not localhost.
func insecure(url string) string { return strings.Replace(url, "127.0.0.1", "shoal.test", 1) }

// watch opens the replay and its statistics, and pauses it.
func (s *sharedReplay) watch(p *browser.Page) *browser.Page {
	p.Goto(insecure(s.node.URL("/w/" + s.replay.UUID)))
	awaitSharing(p, true)
	p.Do(`document.querySelector('video').pause()`)
	p.Click(".more-options")
	p.Click(".control.stats")
	return p
}

// watchOnPeerTube opens the replay in the stock loader, configured like PeerTube's, and pauses it.
func (s *sharedReplay) watchOnPeerTube() watcher {
	list := &s.replay.StreamingPlaylists[0]
	list.PlaylistURL = insecure(list.PlaylistURL)
	w := s.openViewer(s.replay, false)
	w.Wait(waitTimeout, `document.querySelector('video').currentTime > 0`)
	w.Do(`document.querySelector('video').pause()`)
	return w
}

var statsWindow = browser.Emulation{Width: 640, Height: 400}

// checkSharingWithPeerTube has Shoal's player and PeerTube's exchange the replay's segments. They
// must be the node's only viewers.
func (s *sharedReplay) checkSharingWithPeerTube() {
	t := s.T
	ours := s.watch(s.browser.Open(t, statsWindow))
	ours.Do(`document.querySelector('video').currentTime = 200`)
	theirs := s.watchOnPeerTube()
	theirs.Wait(playerTimeout, `seen.given > 0 && seen.good > 0`)
	// The loader prefetches from the segment that hls.js requested last, and a paused player requests
	// nothing where it is still buffered. So every seek goes to a new position.
	theirs.Do(`document.querySelector('video').currentTime = 60`)
	ours.Do(`document.querySelector('video').currentTime = 40`)
	ours.Wait(playerTimeout, `!isSecureContext && `+statistic("Received from peers")+" > 0")
	ours.Do(`document.querySelector(".panel dl").scrollIntoView({block: "end"})`)
	keepScreenshot(t, "replay-statistics.png", ours)
	if seen := theirs.stats(); seen.Refused > 0 {
		t.Errorf("PeerTube's player rejected segments: %+v", seen)
	}
	if n, err := s.node.Metric(waitContext(t), "shoal_webrtc_stun_requests_total", "result", "answered"); n == 0 {
		t.Errorf("the player did not use the node's STUN server (%v)", err)
	}

	theirs.Do(`seen.spoil = true; document.querySelector('video').currentTime = 160`)
	ours.Do(`document.querySelector('video').currentTime = 140`)
	ours.Wait(playerTimeout, statistic("Connected peers")+" === 0")
	ours.Do(`document.querySelector('video').play()`)
	awaitProgress(ours, 1)

	ours.Click(".panel .close")
	ours.Click(".sharing")
	awaitSharing(ours, false)
	awaitMetric(s.site, "shoal_tracker_peers", func(n float64) bool { return n == 1 })
	for _, c := range ours.Errors() {
		t.Errorf("page error: %s", c)
	}
	ours.Goto("about:blank")
	theirs.Goto("about:blank")

	for privacy, want := range map[int]bool{2: true, 3: false, 4: false, 5: false} {
		change := map[string]any{"privacy": privacy}
		if privacy == 5 {
			change["videoPasswords"] = []string{"a video password"}
		}
		s.mustCall(http.MethodPut, "/api/v1/videos/"+s.replay.UUID, change, nil)
		var details struct{ Swarm any }
		s.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+s.replay.UUID, nil, &details)
		if (details.Swarm != nil) != want {
			t.Errorf("privacy %d: swarm = %v", privacy, details.Swarm)
		}
	}
}

// TestReplaySharingRules changes the connection type, the setting and the privacy during playback.
func TestReplaySharingRules(t *testing.T) {
	testenv.SoakOnly(t)
	s := newSharedReplay(t)
	first := s.watch(s.browser.Open(t, statsWindow))
	first.Do(`Object.defineProperty(navigator.connection, 'saveData', {value: true, configurable: true})`)
	// Prefetching stops at the first segment that no peer has, so stay within the second viewer's reach.
	first.Do(`document.querySelector('video').currentTime = 20; document.querySelector('video').play()`)
	awaitProgress(first, 1)
	second := s.watch(s.browser.Open(t, statsWindow))
	second.Wait(playerTimeout, statistic("Connected peers")+" === 1")
	awaitProgress(first, 3)
	if share := browser.Eval[float64](second, statistic("Received from peers")); share != 0 {
		t.Errorf("%v%% came from a viewer with Save-Data", share)
	}
	first.Do(`delete navigator.connection.saveData`)
	second.Wait(waitTimeout, statistic("Received from peers")+" > 0")

	var settings map[string]any
	s.mustCall(http.MethodGet, "/api/v1/shoal/settings", nil, &settings)
	settings["sharing"] = "off"
	s.mustCall(http.MethodPut, "/api/v1/shoal/settings", settings, nil)
	const sharingTimeout = 10 * time.Second // sooner than the next poll
	second.Wait(sharingTimeout, statistic("Connected peers")+" === 0")
	first.Wait(waitTimeout, playsAnything+` && document.querySelector('.sharing').hidden && document.querySelector('video').currentTime > 20`)

	s.enableSharing()
	s.watch(second)
	awaitMetric(s.site, "shoal_tracker_peers", func(n float64) bool { return n == 1 })
	s.mustCall(http.MethodPut, "/api/v1/videos/"+s.replay.UUID, map[string]any{"privacy": 3}, nil)
	restricted := time.Now()
	awaitMetric(s.site, "shoal_tracker_peers", func(n float64) bool { return n == 0 })
	if delay := time.Since(restricted); delay > sharingTimeout {
		t.Errorf("the player shared the private replay for %v", delay)
	}
}
