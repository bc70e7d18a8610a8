package web_test

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/browser"
	"shoal/internal/web"
)

// TestPolicyOfNodes sees which other places the pages may take media from.
func TestPolicyOfNodes(t *testing.T) {
	for name, tc := range map[string]struct {
		urls []string
		want string // of media-src
	}{
		"alone":    {nil, "'self' blob:"},
		"two":      {[]string{"https://b.example:8443/", "http://10.0.0.2", "https://b.example:8443"}, "'self' blob: http://10.0.0.2 https://b.example:8443"},
		"nonsense": {[]string{"", "b.example", "javascript:1", "https://b.example; script-src *", "https://*", "data:x"}, "'self' blob:"},
	} {
		h, err := web.New(some(), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		h.AllowMediaFrom(func() []string { return tc.urls })
		for _, path := range []string{"/", "/videos/embed/" + liveUUID} {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
			rules := strings.Split(w.Header().Get("Content-Security-Policy"), "; ")
			connect := "connect-src " + strings.Replace(tc.want, " blob:", "", 1)
			if !slices.Contains(rules, "media-src "+tc.want) || slices.Contains(rules, connect) != (tc.want != "'self' blob:") || !slices.Contains(rules, "default-src 'self'") {
				t.Errorf("%s: %s: %q", name, path, rules)
			}
		}
	}
}

// TestPlayerOfSeveralNodes takes the node away from which the page plays: it goes on with another one.
func TestPlayerOfSeveralNodes(t *testing.T) {
	t.Parallel() // it mostly waits
	w := some()
	s := newStand(t, w)
	s.publish(t)
	s.media.mu.Lock()
	dir := s.media.dir
	s.media.mu.Unlock()
	files := http.FileServer(http.Dir(dir))
	var nodes [2]*httptest.Server
	for i := range nodes {
		nodes[i] = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Access-Control-Allow-Origin", "*")
			w.Header().Set("Cache-Control", "no-store")
			files.ServeHTTP(w, r)
		}))
		t.Cleanup(nodes[i].Close)
	}
	s.media.use(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/steering.json") {
			_, _ = io.WriteString(w, `{"VERSION":1,"TTL":10,"PATHWAY-PRIORITY":["a","b"]}`)
			return
		}
		w.Header().Set("Content-Type", "application/vnd.apple.mpegurl")
		_, _ = io.WriteString(w, "#EXTM3U\n#EXT-X-CONTENT-STEERING:SERVER-URI=\"steering.json\",PATHWAY-ID=\"a\"\n")
		for i, id := range []string{"a", "b"} {
			_, _ = fmt.Fprintf(w, "#EXT-X-STREAM-INF:BANDWIDTH=900000,CODECS=\"avc1.42c01e,mp4a.40.2\",RESOLUTION=640x360,PATHWAY-ID=%q\n%s/main.m3u8\n", id, nodes[i].URL)
		}
	}))
	w.locked(func() { w.others = []string{nodes[0].URL, nodes[1].URL} })
	w.change(liveUUID, func(l *live) { l.LowLatencyURL = "/hls/master.m3u8" })
	p := browser.Shared(t).Open(t, browser.Look{})
	p.Goto(s.URL + "/w/" + liveUUID)
	p.Wait(soon, playing)
	advances(t, p, 1)
	asked := func(n int) bool {
		return slices.ContainsFunc(p.Requests(), func(r string) bool { return strings.HasPrefix(r, nodes[n].URL+"/") })
	}
	if !asked(0) || asked(1) {
		t.Errorf("it asked the first node: %v, the second: %v", asked(0), asked(1))
	}
	nodes[0].CloseClientConnections()
	nodes[0].Close()
	advances(t, p, 8) // far more than it has in memory
	if !asked(1) {
		t.Error("it plays without having asked the second node")
	}
	p.Wait(soon, playing)
}
