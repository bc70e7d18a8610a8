package web_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"shoal/internal/testkit/browser"
)

// TestPlayerStart covers what happens between opening a watch page and playback.
func TestPlayerStart(t *testing.T) {
	t.Parallel()
	s := ownSite(t, "--moq.max-connections", "20")
	owner := s.newUser(roleUser)
	live := owner.newStream("Harbour festival", nil)
	s.publish(live)
	s.awaitState(live.uuid, "live")
	path := "/w/" + live.uuid

	// The page's script fails once.
	var failed atomic.Bool
	s.intercept("/assets/shared-", func(w http.ResponseWriter, r *http.Request) {
		if !failed.Swap(true) {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		s.proxy.node.ServeHTTP(w, r)
	})
	p := s.open(browser.Emulation{})
	p.Goto(s.URL + path)
	p.Wait(waitTimeout, playing+` && history.state.reloads.count > 0`)
	if s.count("early=1") == 0 {
		t.Error("no socket was opened early")
	}
	if n := browser.Eval[int](p, `document.querySelectorAll('script[src], [rel=modulepreload]').length`); n > 1 {
		t.Errorf("the page needs %d scripts", n)
	}
	s.restore()

	// The organizer's choice reaches the player.
	owner.put("/videos/live/"+live.uuid, object{"latencyMode": 2})
	p.Reload()
	p.Wait(waitTimeout, playing)
	p.Press("i")
	p.Wait(waitTimeout, `parseFloat(document.querySelector('[data-t="stats.target"] + dd')?.textContent) > 2.5`)
	p.Goto("about:blank")

	// hls.js is loaded on demand, and fails until the page tries again.
	page, retries := body(t, get(t, s.base+path)), s.count("HEAD /w/")
	s.intercept("/assets/", func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(page, r.URL.Path) && s.count("HEAD /w/") == retries {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		s.proxy.node.ServeHTTP(w, r)
	})
	p = s.open(browser.Emulation{})
	p.AddInitScript(`HTMLMediaElement.prototype.canPlayType = () => ''`) // no native HLS, as in Firefox
	p.Goto(s.URL + path + "?transport=hls")
	p.Wait(waitTimeout, playing+` && history.state.reloads.count > 0`)
	p.Goto("about:blank")

	// The page names the stream only to those who may watch it.
	byNumber := fmt.Sprint("/w/", owner.get("/videos/"+live.uuid).number("id"))
	for _, tc := range []struct {
		privacy int
		path    string
		named   bool
	}{{1, byNumber, true}, {2, path, true}, {2, byNumber, false}, {3, path, false}} {
		owner.put("/videos/"+live.uuid, object{"privacy": tc.privacy})
		if named := strings.Contains(body(t, get(t, s.base+tc.path)), "/moq/"+live.uuid); named != tc.named {
			t.Errorf("%+v: got %v", tc, named)
		}
	}
}
