package cdn

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/testkit/assert"
)

func newCDN(t *testing.T, url string) *CDN {
	t.Helper()
	db := fsmtest.New(t, siteconfig.Register)
	store := siteconfig.New(db, db)
	assert.NoError(t, store.Set(t.Context(), settingName, Setting{url}))
	return New(store)
}

func TestSave(t *testing.T) {
	for in, want := range map[string]string{
		" HTTPS://cdn.Example.org/ ": "https://cdn.example.org", "http://192.168.1.5:8081": "http://192.168.1.5:8081",
		"cdn.example.org": "", "ftp://cdn.example.org": "", "https://cdn.example.org/hls": "", "https://user@cdn.example.org": "",
		"https://cdn.example.org?a": "", "https://[2001:db8::1]": "", "https://a;script-src": "", "https://": "",
	} {
		if got, err := validateSetting(t.Context(), Setting{in}, nil); got.URL != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q, %v; want %q", in, got.URL, err, want)
		}
	}
}

func TestLocalViewersStayOnTheNode(t *testing.T) {
	const origin = "https://cdn.example.org"
	c := newCDN(t, origin)
	r := httptest.NewRequest(http.MethodGet, "https://live.example.org/", nil)
	if got := c.URLFor(r); got != origin+Prefix {
		t.Errorf("a distant viewer gets %q", got)
	}
	r = httptest.NewRequest(http.MethodGet, "http://192.168.1.10:8080/", nil)
	r.RemoteAddr = "192.168.1.20:1234"
	if got, allowed := c.URLFor(r), c.ReachableURL(r); got != "" || allowed != origin {
		t.Errorf("a local viewer gets %q, and may connect to %q", got, allowed)
	}
}

func TestOrigin(t *testing.T) {
	// The handler behind it sends the Cache-Control that the query names.
	next := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		if q.Has("videoFileToken") || r.URL.Path != "/hls/public/file" {
			t.Errorf("%s was passed on", r.URL)
		}
		w.Header().Set("Cache-Control", q.Get("cache"))
		_, _ = io.WriteString(w, "media")
	})
	h := newCDN(t, "https://cdn.example.org").OriginHandler(next, "/hls/", func(uuid string) bool { return uuid == "public" })
	for _, c := range []struct {
		target string
		status int
		cache  string
	}{
		{"public/file?cache=public,max-age=31536000,immutable", 200, cacheMedia},
		{"public/file?cache=no-cache&videoFile%54oken=secret", 200, cachePlaylist},
		{"public/file?cache=private,immutable", 200, cacheNever},
		{"restricted/file?videoFileToken=secret", 404, cacheNever},
		{"check", 204, cacheNever},
	} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, Prefix+c.target, nil))
		if got := w.Result().Header.Get("Cache-Control"); w.Code != c.status || got != c.cache {
			t.Errorf("%s: got %d, %q; want %d, %q", c.target, w.Code, got, c.status, c.cache)
		}
	}
}
