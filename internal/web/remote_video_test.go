package web_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

// TestRemoteMediaPolicy checks that the CSP allows a remote instance's media only on that video's
// page.
func TestRemoteMediaPolicy(t *testing.T) {
	t.Parallel()
	c := sharedCommunity.get(t)
	for path, want := range map[string]bool{
		"/": false, "/w/" + liveUUID: false, "/w/" + c.remoteVideo: true, "/videos/embed/" + c.remoteVideo: true, "/studio/" + c.remoteVideo: false, "/w/none": false,
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, c.base+path, nil)
		assert.NoError(t, err)
		var policy string
		for range 2 { // the second request is a revalidation
			a, err := http.DefaultClient.Do(r)
			assert.NoError(t, err)
			_ = a.Body.Close()
			r.Header.Set("If-None-Match", a.Header.Get("ETag"))
			policy = a.Header.Get("Content-Security-Policy")
			if want && a.StatusCode != http.StatusOK {
				t.Errorf("%s: %d", path, a.StatusCode)
			}
		}
		if strings.Contains(policy, "connect-src 'self' https://"+c.remoteHost+" https://media.example") != want || strings.Contains(policy, "media.example") != want ||
			strings.Contains(policy, "frame-ancestors 'none'") != !strings.Contains(path, "embed") {
			t.Errorf("%s: %s", path, policy)
		}
	}
}

// TestRemoteStream plays a remote stream from its origin.
func TestRemoteStream(t *testing.T) {
	t.Parallel() // it mostly waits
	c := sharedCommunity.get(t)
	s := c.site(t)
	p := s.open(browser.Emulation{Width: 1280, Height: max(800, *height)})
	p.Goto(s.URL + "/")
	p.Wait(waitTimeout, `document.querySelectorAll("#elsewhere-cards .card").length === 2 && document.querySelector("#elsewhere-cards .card-channel").textContent === `+quote("venue · "+c.remoteHost))
	p.Wait(waitTimeout, `!document.querySelector("#replay-cards").textContent.includes("knots")`)
	saveScreenshot(t, p, "elsewhere-home")
	p.Goto(s.URL + "/w/" + c.remoteLive)
	p.Wait(waitTimeout, playing)
	awaitPlayback(t, p, 1)
	p.Wait(waitTimeout, `document.querySelector("#origin-link").href === `+quote("https://"+c.remoteHost+"/videos/watch/"+c.remoteLive)+` && document.querySelector("#origin").textContent.includes(`+quote(c.remoteHost)+`)`)
	p.Wait(waitTimeout, `document.querySelector("#channel a").getAttribute("href") === `+quote("/c/"+url.QueryEscape("venue@"+c.remoteHost)))
	if n := s.count(mediaPath); n != 0 {
		t.Errorf("%d media requests went to the page's own origin", n)
	}
	saveScreenshot(t, p, "elsewhere-watch")
}
