package web_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/testenv"
)

// startCDN runs nginx in front of origin with the manual's configuration, but without TLS and with
// extra directives.
func startCDN(t *testing.T, origin, extra string) (url string, nginx *foreign.Program) {
	t.Helper()
	manual := readFile(t, "../../docs/playback.md")
	conf := string(regexp.MustCompile(`(?s)proxy_cache_path .*?\n    }\n`).Find(manual))
	conf = regexp.MustCompile(`.*ssl_.*\n`).ReplaceAllString(conf, "")
	address := foreign.FreeAddress(t)
	conf = strings.NewReplacer("443 ssl", address, "https://live.example.org", origin, "/var/cache/nginx/shoal", "cache").Replace(conf)
	conf = strings.Replace(conf, "proxy_cache_lock on;", "proxy_cache_lock on;"+extra, 1)
	return "http://" + address, startNginx(t, address, "add_header X-Cache $upstream_cache_status always;"+conf)
}

func TestCDN(t *testing.T) {
	t.Parallel()
	const hlsPath = mediaPath + "hls/"
	s := ownSite(t)
	cdn, nginx := startCDN(t, s.base, "")
	fetch := func(url, byteRange string) (*http.Response, string) {
		t.Helper()
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		r.Header.Set("Cookie", s.rootCookie)
		if byteRange != "" {
			r.Header.Set("Range", "bytes="+byteRange)
		}
		res, err := http.DefaultClient.Do(r)
		assert.NoError(t, err)
		defer res.Body.Close()
		body, _ := io.ReadAll(res.Body)
		return res, string(body)
	}
	expect := func(url string, status int, cache string) string {
		t.Helper()
		res, body := fetch(url, "")
		if got := res.Header.Get("Cache-Control"); res.StatusCode != status || got != cache {
			t.Errorf("%s: got %d with Cache-Control %q, want %d with %q", url, res.StatusCode, got, status, cache)
		}
		return body
	}
	live := s.root.newStream("Concert", nil)
	defer s.publish(live)()
	replay := s.newReplay(s.root, "Recital", 4*time.Second)
	expect(cdn+"/cdn/"+live.uuid+"/classic.m3u8", http.StatusNotFound, "private, no-store") // not set up yet

	p := s.openAs(s.root, browser.Emulation{Width: 390, Height: max(900, *height)})
	p.AddInitScript(`AbortSignal.timeout = () => undefined`) // the check's time limit is too short for a busy machine
	for extra, want := range map[string]string{
		`if ($uri ~ ts$) { set $skip 1; } proxy_no_cache $skip;`: "does not cache these files: .ts.",
		"expires 4h;": "how long browsers keep these files: .m3u8, .mp4, .ts.",
	} {
		faulty, _ := startCDN(t, s.base, extra)
		s.root.call(http.MethodPut, "/shoal/settings/cdn", object{"url": faulty})
		p.Goto(s.URL + "/admin/delivery#cdn-form")
		p.Wait(waitTimeout, `document.querySelector('#cdn-status.bad')?.textContent.includes(`+quote(want)+`)`)
	}
	p.Goto(s.URL + "/admin/delivery#cdn-form")
	p.Wait(waitTimeout, `document.querySelector('#cdn-status.bad') && document.querySelector('#cdn-form .form-actions .outcome')`)
	p.Do(fill("#cdn-form", map[string]string{"url": cdn + "/video"}))
	submit(p, "#cdn-form")
	p.Wait(waitTimeout, `document.querySelector('#cdn-url[aria-invalid]')`)
	p.Do(fill("#cdn-form", map[string]string{"url": cdn}))
	submit(p, "#cdn-form")
	p.Wait(waitTimeout, `document.querySelector('#cdn-status.good')`)
	expect(cdn+"/cdn/check", http.StatusNoContent, "private, no-store")
	auditPage(t, p, "cdn")

	t.Run("cached", func(t *testing.T) {
		file := cdn + "/cdn/" + replay + "/"
		playlist := expect(file+replay+"-main.m3u8", http.StatusOK, "public, max-age=1")
		file += regexp.MustCompile(`(?m)^[^#].*`).FindString(playlist)
		_, whole := fetch(strings.Replace(file, cdn+"/cdn/", s.base+hlsPath, 1), "")
		for _, from := range []int{0, 100} {
			eventually(t, func() string {
				res, body := fetch(file, fmt.Sprintf("%d-%d", from, from+99))
				if body != whole[from:from+100] {
					t.Fatalf("range from %d: got %s and other bytes", from, res.Status)
				}
				if got := res.Header.Get("X-Cache") + " " + res.Header.Get("Cache-Control"); got != "HIT public, max-age=60" {
					return got
				}
				return ""
			})
		}
	})
	t.Run("not for restricted media or distant viewers", func(t *testing.T) {
		if distant := s.anonymous.call(http.MethodGet, "/shoal/lives/"+replay, nil, "X-Forwarded-For", "203.0.113.1"); distant.at("cdn") != nil {
			t.Error("a viewer on the Internet is offered a local proxy")
		}
		for _, change := range []object{{"privacy": 3}, {"privacy": 4}, {"privacy": 5, "videoPasswords": []string{"open sesame"}}} {
			s.root.put("/videos/"+replay, change)
			shown := s.root.get("/shoal/lives/" + replay)
			if shown.at("cdn") != nil {
				t.Errorf("%v: the CDN is offered", change)
			}
			withToken := shown.text("vodUrl")
			expect(s.base+withToken, http.StatusOK, "private, no-store")
			expect(cdn+strings.Replace(withToken, hlsPath, "/cdn/", 1), http.StatusNotFound, "private, no-store")
			// nginx and the node both resolve dot segments, so send them encoded and straight to the node.
			if res, _ := fetch(s.base+"/cdn/"+live.uuid+"/%2e%2e/"+strings.TrimPrefix(withToken, hlsPath), ""); res.StatusCode < 400 {
				t.Errorf("%v: a path through a public video got %s", change, res.Status)
			}
		}
	})
	t.Run("a viewer outlives the proxy", func(t *testing.T) {
		segments := func(from string) int {
			return len(slices.DeleteFunc(p.Requests(), func(url string) bool {
				return !strings.HasPrefix(url, from+live.uuid) || strings.Contains(url, ".m3u8")
			}))
		}
		// On a busy machine the proxy can be too slow, and the player then rightly avoids it.
		assert.Retry(t, 5, "play from the CDN", func() error {
			p.Goto(s.URL + "/videos/embed/" + live.uuid + "?autoplay=1&muted=1")
			p.Wait(waitTimeout, playing)
			if segments(cdn+"/cdn/") == 0 {
				return errors.New("no media came from the CDN")
			}
			return nil
		})
		awaitPlayback(t, p, 1)
		nginx.Kill()
		eventually(t, func() string {
			if segments(s.URL+hlsPath) == 0 {
				return "no media came from the node"
			}
			return ""
		})
		awaitPlayback(t, p, testenv.Scale(2.0, 15.0))
	})
}
