//shoal:test quick

package web_test

import (
	"compress/gzip"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

// allPages has one URL for each page.
var allPages = []string{
	"/", "/about", "/search", "/no", "/w/" + liveUUID, "/videos/embed/" + liveUUID, "/c/root_channel", "/a/root", "/login", "/setup",
	"/help", "/my/hall-check", "/archive", "/program", "/studio/" + liveUUID + "/timeline",
	"/search-index", "/admin/search",
	"/studio", "/studio/" + liveUUID, "/my/videos", "/my/videos/" + otherUUID, "/my/upload", "/my/library", "/my/event-report", "/my/account",
	"/admin/edge", "/admin/internet", "/admin/automation",
	"/admin/users", "/admin/access", "/admin/limits", "/admin/storage", "/admin/nodes", "/admin/federation", "/admin/instance",
	"/admin/board", "/admin/updates", "/admin/plugins", "/admin/delivery", "/admin/signup", "/admin/webhooks", "/admin/overview", "/admin/alerts",
	"/register", "/invitation", "/my/crew", "/my/publishing", "/my/monitor", "/my/mutes", "/my/subscriptions", "/my/playlists", "/w/p/" + liveUUID, "/my/reports", "/moderation/reports", "/moderation/blocks", "/moderation/registrations", "/moderation/log",
}

// get sends a browser-like request, without decompressing or following redirects.
func get(t *testing.T, url string, header ...string) *http.Response {
	t.Helper()
	return do(t, http.MethodGet, url, header...)
}

func do(t *testing.T, method, url string, header ...string) *http.Response {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	assert.NoError(t, err)
	r.Header.Set("Accept-Encoding", "gzip, br")
	for i := 0; i < len(header); i += 2 {
		if header[i] == "Host" {
			r.Host = header[i+1]
		}
		r.Header.Set(header[i], header[i+1])
	}
	a, err := http.DefaultTransport.RoundTrip(r)
	assert.NoError(t, err)
	t.Cleanup(func() { _ = a.Body.Close() })
	return a
}

func body(t *testing.T, a *http.Response) string {
	t.Helper()
	var r io.Reader = a.Body
	if a.Header.Get("Content-Encoding") == "gzip" {
		z, err := gzip.NewReader(r)
		assert.NoError(t, err)
		r = z
	}
	b, err := io.ReadAll(r)
	assert.NoError(t, err)
	return string(b)
}

func TestRoutes(t *testing.T) {
	s := sharedServer.get(t)
	for _, c := range []struct {
		path   string
		status int
		kind   string
		has    string
	}{
		{"/", 200, "text/html", "Welcome"},
		{"/about", 200, "text/html", "GNU Affero General Public License"},
		{"/search?search=x", 200, "text/html", `id="search-form"`},
		{"/w/" + liveUUID, 200, "text/html", `id="player"`},
		{"/w/festival", 200, "text/html", `id="player"`},
		{"/videos/embed/" + liveUUID + "?start=12s&autoplay=1&muted=1&x=y", 200, "text/html", `id="player"`},
		{"/w/nobody", 404, "text/html", "Page not found"},
		{"/w/", 404, "text/html", "Page not found"},
		{"/videos/embed/nobody", 404, "text/html", "Page not found"},
		{"/nothing", 404, "text/html", "Page not found"},
		{"/assets/", 404, "text/html", "Page not found"},
		{"/assets/nothing.js", 404, "text/html", "Page not found"},
		{"/assets/..%2f..%2fweb.go", 404, "text/html", "Page not found"},
		{"/assets/%2e%2e/en/home.html", 404, "text/html", "Page not found"},
		{"/w/..%2f..%2fetc%2fpasswd", 404, "text/html", "Page not found"},
		{"/w/" + otherUUID, 200, "text/html", `id="player"`},
		{"/c/root_channel", 200, "text/html", `id="owner"`},
		{"/c/nobody", 404, "text/html", "Page not found"},
		{"/c/root", 404, "text/html", "Page not found"},
		{"/a/root", 200, "text/html", `id="owner"`},
		{"/a/root_channel", 404, "text/html", "Page not found"},
		{"/login", 200, "text/html", `id="login-form"`},
		{"/login?next=/studio", 200, "text/html", `id="login-form"`},
		{"/setup", 200, "text/html", `id="setup-form"`},
		{"/studio", 200, "text/html", `id="create-form"`},
		{"/studio/" + liveUUID, 200, "text/html", `id="encoder-fields"`},
		{"/studio/nobody", 404, "text/html", "Page not found"},
		{"/my/videos", 200, "text/html", `id="videos"`},
		{"/my/videos/" + otherUUID, 200, "text/html", `id="video-form"`},
		{"/my/upload", 200, "text/html", `id="upload-form"`},
		{"/my/videos/nobody", 404, "text/html", "Page not found"},
		{"/my/account", 200, "text/html", `id="password-form"`},
		{"/my/subscriptions", 200, "text/html", `id="subscribe-form"`},
		{"/my/nothing", 404, "text/html", "Page not found"},
		{"/admin/users", 200, "text/html", `id="user-form"`},
		{"/admin/limits", 200, "text/html", `id="limits-form"`},
		{"/admin/storage", 200, "text/html", `id="disk"`},
		{"/admin/instance", 200, "text/html", `id="instance-form"`},
		{"/admin/nothing", 404, "text/html", "Page not found"},
	} {
		t.Run(c.path, func(t *testing.T) {
			a := get(t, s.base+c.path)
			if a.StatusCode != c.status {
				t.Errorf("status %d, want %d", a.StatusCode, c.status)
			}
			if kind := a.Header.Get("Content-Type"); !strings.HasPrefix(kind, c.kind) {
				t.Errorf("Content-Type %q, want %q", kind, c.kind)
			}
			if b := body(t, a); !strings.Contains(b, c.has) {
				t.Errorf("%q is not in\n%s", c.has, b)
			}
			h := a.Header
			if h.Get("X-Content-Type-Options") != "nosniff" || h.Get("Referrer-Policy") == "" {
				t.Errorf("headers %v", h)
			}
			if p := h.Get("Content-Security-Policy"); !strings.HasPrefix(p, "default-src 'self'; ") || strings.Contains(p, "unsafe") {
				t.Errorf("Content-Security-Policy %q", p)
			}
			if framed := !strings.Contains(h.Get("Content-Security-Policy"), "frame-ancestors 'none'"); framed != strings.HasPrefix(c.path, "/videos/embed/") {
				t.Errorf("may be framed: %v", framed)
			}
			if h.Get("Set-Cookie") != "" {
				t.Error("a cookie is set")
			}
		})
	}
}

func TestPostIsRefused(t *testing.T) {
	s := sharedServer.get(t)
	for _, path := range []string{"/", "/about", "/w/" + liveUUID, "/login", "/setup"} {
		if a := do(t, http.MethodPost, s.base+path); a.StatusCode != http.StatusNotFound && a.StatusCode != http.StatusMethodNotAllowed {
			t.Errorf("POST %s: status %d", path, a.StatusCode)
		}
	}
}

func TestLanguages(t *testing.T) {
	s := sharedServer.get(t)
	for accept, lang := range map[string]string{
		"": "en", "fr": "fr", "fr-CA,en;q=0.8": "fr", "ja,fr;q=0.5,en;q=0.4": "fr", "ja": "en", "en-GB,fr": "en", "fr;q=0,en": "en", "nonsense;;q=": "en",
	} {
		for path, status := range map[string]int{"/": 200, "/about": 200, "/w/" + liveUUID: 200, "/videos/embed/" + liveUUID: 200, "/no": 404} {
			a := get(t, s.base+path, "Accept-Language", accept)
			if a.StatusCode != status || a.Header.Get("Content-Language") != lang {
				t.Errorf("%s for %q: status %d, language %s, want %s", path, accept, a.StatusCode, a.Header.Get("Content-Language"), lang)
			}
			if b := body(t, a); !strings.Contains(b, `<html lang="`+lang+`">`) {
				t.Errorf("%s for %q is not in %s", path, accept, lang)
			}
			if vary := strings.Join(a.Header.Values("Vary"), ","); !strings.Contains(vary, "Accept-Language") || !strings.Contains(vary, "Accept-Encoding") {
				t.Errorf("%s: Vary %q", path, vary)
			}
		}
	}
}

// TestAssets fetches every asset that the pages reference, compressed and uncompressed.
func TestAssets(t *testing.T) {
	s := sharedServer.get(t)
	referenced := map[string]bool{}
	for _, path := range allPages {
		page := body(t, get(t, s.base+path))
		page = strings.ReplaceAll(page, `<script type="application/ld+json">`, "") // data, which never runs
		page = stateElement.ReplaceAllString(page, "")
		page = strings.Replace(page, `<script id="boot"`, "", 1) // allowed by its hash
		if strings.Contains(page, "data-t=\"\"") || regexp.MustCompile(`<script[^>]*>[^<]|\son\w+=|\sstyle=|<style`).MatchString(page) {
			t.Errorf("%s has inline content, which its CSP forbids", path)
		}
		for _, m := range regexp.MustCompile(`(?:src|href)="([^"]+)"`).FindAllStringSubmatch(page, -1) {
			switch {
			case strings.HasPrefix(m[1], "/assets/"):
				referenced[m[1]] = true
			case strings.HasPrefix(m[1], "/feeds/"): // served by federation/feeds
			case strings.HasPrefix(m[1], s.base+"/"): // metadata, which federation/cards checks
			case m[1] == "/search-index/opensearch.xml": // served by federation/search
			case strings.HasPrefix(m[1], "#"), strings.HasPrefix(m[1], "data:image/"):
			case strings.HasPrefix(m[1], "/help?topic=") && get(t, s.base+m[1]).StatusCode == http.StatusFound:
			case strings.HasPrefix(m[1], "/") && get(t, s.base+m[1]).StatusCode == 200:
			default:
				t.Errorf("%s references %s", path, m[1])
			}
		}
	}
	if len(referenced) < 8 {
		t.Fatalf("only %d assets are referenced", len(referenced))
	}
	script := 0
	for path := range referenced {
		a := get(t, s.base+path)
		if a.StatusCode != 200 || a.Header.Get("Content-Encoding") != "gzip" || a.Header.Get("Cache-Control") != "public, max-age=31536000, immutable" {
			t.Errorf("%s: status %d, %v", path, a.StatusCode, a.Header)
		}
		if strings.HasSuffix(path, ".js") {
			script += int(a.ContentLength)
		}
		packed := body(t, a)
		plain := get(t, s.base+path, "Accept-Encoding", "identity")
		if plain.Header.Get("Content-Encoding") != "" || body(t, plain) != packed {
			t.Errorf("%s differs when uncompressed", path)
		}
		head := do(t, http.MethodHead, s.base+path)
		if b, _ := io.ReadAll(head.Body); head.StatusCode != 200 || len(b) != 0 || head.ContentLength <= 0 {
			t.Errorf("HEAD %s: status %d, %d bytes announced, %d sent", path, head.StatusCode, head.ContentLength, len(b))
		}
	}
	if script < 100_000 {
		t.Errorf("only %d bytes of scripts are referenced", script)
	}
}

// TestScriptSize checks that the scripts that a page needs at once stay small.
func TestScriptSize(t *testing.T) {
	s := sharedServer.get(t)
	for _, path := range allPages {
		size := 0
		for _, m := range regexp.MustCompile(`(?:src|href)="(/assets/[^"]+\.js)"`).FindAllStringSubmatch(body(t, get(t, s.base+path)), -1) {
			size += int(get(t, s.base+m[1]).ContentLength)
		}
		limit := 35_000
		if strings.HasPrefix(path, "/w/") || strings.HasPrefix(path, "/videos/embed/") {
			limit = 70_000
		}
		t.Logf("%s: %d bytes of scripts", path, size)
		if size > limit {
			t.Errorf("the scripts of %s are %d bytes compressed, too large for a phone on busy Wi-Fi", path, size)
		}
	}
}

func TestRevalidation(t *testing.T) {
	s := sharedServer.get(t)
	first := get(t, s.base+"/")
	etag := first.Header.Get("ETag")
	if etag == "" || first.Header.Get("Cache-Control") != "no-cache" {
		t.Fatalf("headers %v", first.Header)
	}
	for match, status := range map[string]int{etag: 304, `"x", ` + etag: 304, "*": 304, `"x"`: 200, strings.TrimPrefix(etag, "W/"): 304} {
		a := get(t, s.base+"/", "If-None-Match", match)
		if a.StatusCode != status {
			t.Errorf("If-None-Match %s: status %d, want %d", match, a.StatusCode, status)
		}
	}
	if a := get(t, s.base+"/", "If-None-Match", etag, "Accept-Language", "fr"); a.StatusCode != 200 {
		t.Errorf("the French page has the English one's tag: status %d", a.StatusCode)
	}
	if a := get(t, s.base+"/no", "If-None-Match", "*"); a.StatusCode != 404 {
		t.Errorf("missing page: status %d, want 404", a.StatusCode)
	}
}

func TestRedirects(t *testing.T) {
	s := sharedServer.get(t)
	for from, to := range map[string]string{
		"/admin": "/admin/overview", "/moderation": "/moderation/reports", "/my": "/my/videos",
		"/remote-interaction?uri=acct:boats@tube.example":                "/search?search=boats%40tube.example",
		"/remote-interaction?uri=https%3A%2F%2Ftube.example%2Fc%2Fboats": "/search?search=https%3A%2F%2Ftube.example%2Fc%2Fboats",
	} {
		if a := get(t, s.base+from); a.StatusCode != http.StatusFound || a.Header.Get("Location") != to {
			t.Errorf("%s: status %d, to %q", from, a.StatusCode, a.Header.Get("Location"))
		}
	}
}

func BenchmarkPage(b *testing.B) {
	s := sharedServer.get(b)
	b.ReportAllocs()
	for b.Loop() {
		a, err := http.Get(s.base + "/")
		assert.NoError(b, err)
		_, _ = io.Copy(io.Discard, a.Body)
		_ = a.Body.Close()
	}
}
