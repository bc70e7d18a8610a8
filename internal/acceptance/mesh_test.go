//go:build linux

//shoal:test playback

package acceptance

import (
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

// playerTimeout is long because players stall when the machine is busy.
const playerTimeout = 4 * time.Minute

// swarm is a node with P2P sharing enabled, and a remote instance's player pages.
type swarm struct {
	*site
	browser *browser.Browser
	pages   string
}

// watcher is a viewer on one of those pages.
type watcher struct{ *browser.Page }

// meshStats counts what a watcher has received.
type meshStats struct {
	HTTP, Given            int64 // bytes, from the node and from other viewers
	Viewers, Good, Refused int
	Errors                 []string
}

func (w watcher) stats() meshStats { return browser.Eval[meshStats](w.Page, `seen`) }

// peerShare returns the fraction of bytes received from peers since an earlier sample.
func (s meshStats) peerShare(before meshStats) float64 {
	given, all := s.Given-before.Given, s.Given-before.Given+s.HTTP-before.HTTP
	return float64(given) / float64(max(all, 1))
}

// openViewer opens a player with the URLs that the node advertises for a video.
func (s *swarm) openViewer(v video, old bool) watcher {
	s.Helper()
	if len(v.TrackerURLs) == 0 {
		s.Fatalf("there is no tracker: %+v", v)
	}
	list := v.StreamingPlaylists[0]
	query := url.Values{"src": {list.PlaylistURL}, "hashes": {list.HashesURL}, "tracker": {v.TrackerURLs[0]}}
	if v.IsLive {
		query.Set("live", "")
	}
	if old {
		query.Set("old", "")
	}
	w := watcher{s.browser.Open(s.T, smallWindow)}
	w.Goto(s.pages + "/?" + query.Encode())
	return w
}

// checkSharing opens two viewers, checks that the second receives valid segments from the first,
// and logs the share.
func (s *swarm) checkSharing(v video, old bool, length time.Duration) {
	s.Helper()
	first := s.openViewer(v, old)
	first.Wait(playerTimeout, `document.querySelector("video").currentTime > 0 && seen.http > 0`)
	second := s.openViewer(v, old)
	defer func() { s.Logf("first viewer: %+v, second viewer: %+v", first.stats(), second.stats()) }()
	second.Wait(playerTimeout, `seen.viewers > 0`)
	atConnect := second.stats()
	s.sleep(length)
	second.Wait(playerTimeout, `seen.given > 0 && seen.good > 0`)
	s.Logf("the second viewer received %.0f %% from the first; %.0f %% since they connected", 100*second.stats().peerShare(meshStats{}), 100*second.stats().peerShare(atConnect))
	if n := second.stats().Refused + first.stats().Refused; n > 0 {
		s.Errorf("the hashes of %d segments are wrong", n)
	}
	if !v.IsLive {
		return
	}
	first.Do(`seen.spoil = true`)
	second.Wait(playerTimeout, `seen.refused > 0`)
	second.Do(`seen.at = document.querySelector("video").currentTime`)
	second.Wait(playerTimeout, `document.querySelector("video").currentTime > seen.at + 3`)
}

// enableSharing enables P2P sharing for all viewers.
func (h *site) enableSharing() {
	h.Helper()
	var settings map[string]any
	h.mustCall(http.MethodGet, "/api/v1/shoal/settings", nil, &settings)
	settings["sharing"] = "on"
	h.mustCall(http.MethodPut, "/api/v1/shoal/settings", settings, nil)
}

// TestViewersShare checks that the players of PeerTube 7 and 8 share a stream and its replay on a
// remote instance's pages, and reject corrupt segments from a peer. While the stream fills its
// playlist, Shoal's player shares another replay with them.
func TestViewersShare(t *testing.T) {
	parallelHeavy(t, 65*time.Second)
	clip(t, "25")
	s := newSharedReplay(t)
	h := s.site
	v, in := h.createLive("Everybody has some of it", nil)
	p := h.startEncoder(v, in, "25", 0)
	s.checkSharingWithPeerTube()

	v = h.video(v.UUID)
	h.waitFor("the stream is long enough to play behind the live edge", func() bool {
		_, text, _ := h.node.Get(waitContext(t), strings.Replace(v.StreamingPlaylists[0].PlaylistURL, "classic", "classic-main", 1))
		return strings.Count(string(text), "#EXTINF") > 5
	})
	run := func(name string, v video, old bool) {
		t.Run(name, func(t *testing.T) {
			in := *h
			in.T = t
			(&swarm{&in, s.browser, s.pages}).checkSharing(v, old, testenv.Scale(0, 20*time.Second))
		})
	}
	run("live, PeerTube 7", v, true)
	run("live, PeerTube 8", v, false)
	if err := p.stop(syscall.SIGINT); err != nil {
		t.Error(err)
	}
	v, _ = h.awaitVideo(v.UUID, "a replay", isReplay)
	run("replay, PeerTube 7", v, true)
	run("replay, PeerTube 8", v, false)
}
