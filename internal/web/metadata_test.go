package web_test

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/web"
)

// allExist lets a handler run without a node.
type allExist struct{}

func (allExist) Exists(context.Context, web.Kind, string) bool { return true }

// TestPageMetadata checks that a page's head describes its subject, and that the page is still
// cacheable.
//
//shoal:test quick
func TestPageMetadata(t *testing.T) {
	t.Parallel()
	metadata := "<title>Told</title>\n<meta name=\"description\" content=\"of it\">\n"
	describe := func(_ *http.Request, kind web.Kind, ref string) string {
		if kind == web.Account {
			return ""
		}
		return strings.ReplaceAll(metadata, "of it", "of "+string(kind)+" "+ref)
	}
	h, err := web.New(web.Options{Pages: allExist{}, Log: slog.New(slog.DiscardHandler), Metadata: describe})
	assert.NoError(t, err)
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	for path, want := range map[string]string{
		"/w/" + liveUUID: "of video " + liveUUID, "/c/town": "of channel town", "/a/root": "", "/studio/" + liveUUID: "",
		"/videos/embed/" + liveUUID: "of video " + liveUUID, "/c/town/videos": "of channel town",
	} {
		for _, coding := range []string{"gzip", "identity"} {
			a := get(t, s.URL+path, "Accept-Encoding", coding)
			if got := a.Header.Get("Content-Encoding") == "gzip"; got != (coding == "gzip") {
				t.Errorf("%s: Accept-Encoding %s: %v", path, coding, a.Header)
			}
			text := body(t, a)
			if strings.Count(text, "<title") != 1 || !strings.Contains(text, "</head>") || !strings.HasSuffix(text, "</html>\n") {
				t.Errorf("%s: %s", path, text)
			}
			if strings.Contains(text, "<title>Told</title>") != (want != "") || !strings.Contains(text, want) {
				t.Errorf("%s: %q is not in %s", path, want, text)
			}
			if again := get(t, s.URL+path, "If-None-Match", a.Header.Get("Etag")); again.StatusCode != http.StatusNotModified {
				t.Errorf("%s: revalidation status %d, want 304", path, again.StatusCode)
			}
		}
	}
	before := get(t, s.URL+"/w/"+liveUUID).Header.Get("Etag")
	metadata += "<meta name=\"more\" content=\"\">\n"
	if get(t, s.URL+"/w/"+liveUUID).Header.Get("Etag") == before {
		t.Error("pages with different metadata have the same ETag")
	}
}

// TestPageMetadataInBrowser checks that a page with metadata and structured data loads without
// errors.
func TestPageMetadataInBrowser(t *testing.T) {
	t.Parallel() // it mostly waits
	c := sharedCommunity.get(t)
	s := c.site(t)
	p := s.open(browser.Emulation{})
	p.Goto(s.URL + "/c/root_channel")
	p.Wait(waitTimeout, `document.title === "Town channel · Harbour TV" && document.querySelector('#videos .card')`)
	p.Goto(s.URL + "/w/" + c.replay)
	p.Wait(waitTimeout, `document.querySelector('script[type="application/ld+json"]') && document.querySelector('#name').textContent`)
	expectNoPageErrors(t, p)
}
