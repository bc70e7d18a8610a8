package site

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"shoal/internal/catalog"
)

const browserAccept = "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8"

func TestWantsObject(t *testing.T) {
	for accept, want := range map[string]bool{
		"application/activity+json, application/ld+json":                                      true,
		`application/ld+json; profile="https://www.w3.org/ns/activitystreams"`:                true,
		`application/activity+json, application/ld+json; profile="x"; q=0.9, text/html;q=0.1`: true,
		"Application/Activity+JSON":                                                           true,
		"application/activity+json;q=0.5, text/html;q=0.4":                                    true,
		"text/html, application/activity+json;q=0.9":                                          false,
		"text/html, application/activity+json":                                                false,
		"application/activity+json;q=0":                                                       false,
		"application/activity+json;q=2":                                                       false,
		"application/activity+json;q=x":                                                       false,
		"application/json":                                                                    false,
		"*/*":                                                                                 false,
		"":                                                                                    false,
		browserAccept:                                                                         false,
	} {
		if got := wantsObject(http.Header{"Accept": {accept}}); got != want {
			t.Errorf("%q: %t", accept, got)
		}
	}
	if !wantsObject(http.Header{"Accept": {"*/*", "application/ld+json"}}) {
		t.Error("a second Accept is not read")
	}
}

// TestPagesAndObjects requests each resource as a browser and as an instance.
func TestPagesAndObjects(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	v := s.createStream(catalog.Public)
	short := catalog.ShortUUID(v.UUID)
	for path, page := range map[string]string{
		"/accounts/peertube": "/about", "/accounts/alice": "/a/alice", "/accounts/alice/outbox?page=1": "/a/alice",
		"/video-channels/alice_channel": "/c/alice_channel", "/video-channels/alice_channel/followers": "/c/alice_channel",
		"/videos/watch/" + v.UUID: "/w/" + short, "/videos/watch/" + v.UUID + "/likes": "/w/" + short, "/videos/watch/" + short: "/w/" + short,
	} {
		for _, accept := range []string{browserAccept, "*/*", ""} {
			a := s.get(path, accept)
			if a.Code != http.StatusFound || a.Header().Get("Location") != page || a.Header().Get("Vary") != "Accept" {
				t.Errorf("%s for %q: %d %v; want %s", path, accept, a.Code, a.Header(), page)
			}
		}
		s.object(path)
	}
	// An object can also be fetched at its page's URL.
	for path, id := range map[string]string{
		"/w/" + short: "/videos/watch/" + v.UUID, "/a/alice": "/accounts/alice", "/c/alice_channel": "/video-channels/alice_channel",
	} {
		if o := s.object(path); o.ObjectID() != base+id {
			t.Errorf("%s is %s", path, o.ObjectID())
		}
		if a := s.get(path, browserAccept); a.Body.String() != "a page" || a.Header().Get("Vary") != "Accept" {
			t.Errorf("%s for a browser: %d %v %s", path, a.Code, a.Header(), a.Body)
		}
	}
	for _, path := range []string{"/", "/w/", "/w/a/b", "/about", "/videos/embed/" + v.UUID} {
		if a := s.get(path, "application/activity+json"); a.Body.String() != "a page" {
			t.Errorf("%s: %d %s", path, a.Code, a.Body)
		}
	}
	s.fetchJSON("/w/nothing", http.StatusNotFound)
}

func TestMethods(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	for method, status := range map[string]int{"POST": 405, "PUT": 405, "DELETE": 405, "OPTIONS": 204, "HEAD": 200} {
		for _, path := range []string{"/accounts/alice", "/.well-known/webfinger?resource=acct:alice@shoal.example"} {
			r := httptest.NewRequest(method, path, nil)
			r.Header.Set("Accept", "application/activity+json")
			a := s.do(r)
			if a.Code != status || a.Header().Get("Access-Control-Allow-Origin") != "*" || (status != 200 && a.Header().Get("Allow") != "GET, HEAD, OPTIONS") {
				t.Errorf("%s %s: %d %v", method, path, a.Code, a.Header())
			}
		}
	}
	if a := s.get("/accounts/alice/inbox", "application/activity+json"); a.Code != 405 || a.Header().Get("Allow") != "POST" {
		t.Errorf("GET of an inbox: %d %v", a.Code, a.Header())
	}
}

func TestConditionalRequests(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	first := s.get("/accounts/alice", "application/activity+json")
	r := httptest.NewRequest(http.MethodGet, "/accounts/alice", nil)
	r.Header.Set("Accept", "application/activity+json")
	r.Header.Set("User-Agent", peerTubeAgent)
	r.Header.Set("If-None-Match", first.Header().Get("ETag"))
	if a := s.do(r); a.Code != http.StatusNotModified || first.Header().Get("Cache-Control") != "no-cache" {
		t.Errorf("%d %v", a.Code, a.Header())
	}
}

// TestInboxRoutes mounts the inbox handler alongside the site.
func TestInboxRoutes(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	for _, pattern := range []string{"POST /inbox", "POST /accounts/{name}/inbox", "POST /video-channels/{name}/inbox"} {
		s.mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
	}
	for _, path := range []string{"/inbox", "/accounts/peertube/inbox", "/video-channels/alice_channel/inbox"} {
		if a := s.do(httptest.NewRequest(http.MethodPost, path, nil)); a.Code != http.StatusTeapot {
			t.Errorf("%s: %d", path, a.Code)
		}
	}
	s.object("/accounts/alice")
}

func FuzzWantsObject(f *testing.F) {
	for _, accept := range []string{browserAccept, "application/activity+json, application/ld+json", `application/ld+json; profile="x"; q=0.9, text/html;q=0.1`, ";;q=,,*/*;q=NaN"} {
		f.Add(accept)
	}
	f.Fuzz(func(t *testing.T, accept string) {
		lower := strings.ToLower(accept)
		if wantsObject(http.Header{"Accept": {accept}}) && !strings.Contains(lower, "application/activity+json") && !strings.Contains(lower, "application/ld+json") {
			t.Errorf("%q selects an object", accept)
		}
	})
}
