package web_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"shoal/internal/testkit/browser"
)

const (
	tubeUUID     = "5b0f3c1e-0000-4000-8000-000000000001"
	tubeLiveUUID = "5b0f3c1e-0000-4000-8000-000000000002"
)

// withTube adds a live and a video of another instance, whose media is at some address.
func withTube(w *world, at string) {
	channel := named{"boats@tube.example", "Boats"}
	w.lives = append(w.lives,
		&live{
			UUID: tubeLiveUUID, Name: "Storm over the pier", State: onAir, StartedAt: &started, IsLive: true, Privacy: public, Channel: channel, Viewers: 42,
			Host: "tube.example", URL: "https://tube.example/w/2", ClassicURL: at + "/main.m3u8", Poster: "/lazy-static/previews/" + tubeLiveUUID + "-7.jpg",
		},
		&live{
			UUID: tubeUUID, Name: "How to tie knots", State: replay, StartedAt: &started, Privacy: public, Channel: channel, Duration: 61, Views: 7,
			Host: "tube.example", URL: "https://tube.example/w/1", VODURL: at + "/main.m3u8", Poster: "/lazy-static/previews/" + tubeUUID + "-7.jpg",
		},
	)
}

// TestPolicyElsewhere sees that media of another instance is allowed on the page of its video only.
func TestPolicyElsewhere(t *testing.T) {
	w := some()
	withTube(w, "https://media.example")
	s := newStand(t, w)
	for path, want := range map[string]bool{
		"/": false, "/w/" + liveUUID: false, "/w/" + tubeUUID: true, "/videos/embed/" + tubeUUID: true, "/studio/" + tubeUUID: false, "/w/none": false,
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		var policy string
		for range 2 { // the second time it is asked whether anything has changed
			a, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			_ = a.Body.Close()
			r.Header.Set("If-None-Match", a.Header.Get("ETag"))
			policy = a.Header.Get("Content-Security-Policy")
			if want && a.StatusCode != http.StatusOK {
				t.Errorf("%s: %d", path, a.StatusCode)
			}
		}
		if strings.Contains(policy, "connect-src 'self' https://media.example https://tube.example") != want || strings.Contains(policy, ".example") != want ||
			strings.Contains(policy, "frame-ancestors 'none'") != !strings.Contains(path, "embed") {
			t.Errorf("%s: %s", path, policy)
		}
	}
}

// TestElsewhere plays a live of another instance from there.
func TestElsewhere(t *testing.T) {
	t.Parallel() // it mostly waits
	w := some()
	s := newStand(t, w)
	s.publish(t)
	s.media.mu.Lock()
	files := http.FileServer(http.Dir(s.media.dir))
	s.media.mu.Unlock()
	tube := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Cache-Control", "no-store")
		files.ServeHTTP(w, r)
	}))
	t.Cleanup(tube.Close)
	w.locked(func() { withTube(w, tube.URL) })
	p := browser.Shared(t).Open(t, browser.Look{Width: 1280, Height: max(800, *height)})
	p.Goto(s.URL + "/")
	p.Wait(soon, `document.querySelectorAll("#elsewhere-cards .card").length === 2 && document.querySelector("#elsewhere-cards .card-channel").textContent === "Boats · tube.example"`)
	p.Wait(soon, `!document.querySelector("#replay-cards").textContent.includes("knots")`)
	look(t, p, "elsewhere-home")
	p.Goto(s.URL + "/w/" + tubeLiveUUID)
	p.Wait(soon, playing)
	advances(t, p, 1)
	p.Wait(soon, `document.querySelector("#origin-link").href === "https://tube.example/w/2" && document.querySelector("#origin").textContent.includes("tube.example")`)
	p.Wait(soon, `document.querySelector("#channel a").getAttribute("href") === "/c/boats%40tube.example"`)
	look(t, p, "elsewhere-watch")
}
