package web_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"shoal/internal/testkit/browser"
)

var stateElement = regexp.MustCompile(`<script id="state" type="application/json">[^<]*</script>`)

func TestPageState(t *testing.T) {
	t.Parallel()
	s := ownSite(t)
	owner := s.newUser(roleUser)
	const name = `Harbour </script><!-- "&" $1`
	live := owner.newStream(name, nil)
	video := "/videos/" + live.uuid
	owner.post("/shoal"+video+"/links", object{"name": "harbour", "anyPrivacy": true})
	navigate := func(path string, header ...string) *http.Response {
		return get(t, s.base+path, append(header, "Upgrade-Insecure-Requests", "1")...)
	}

	// yt-dlp sends these headers, and needs the video's URL.
	program := get(t, s.base+"/s/harbour?start=3", "Accept", "text/html", "Sec-Fetch-Mode", "navigate")
	if program.StatusCode != http.StatusFound || program.Header.Get("Location") != "/w/"+live.uuid+"?start=3" {
		t.Errorf("a program got status %d, %v", program.StatusCode, program.Header)
	}
	if a := navigate("/s/harbour"); a.StatusCode != http.StatusOK || a.Header.Get("Cache-Control") != "private, no-store" {
		t.Errorf("a browser got status %d, %v", a.StatusCode, a.Header)
	}

	// The page needs no API request, nor the inline script, which a proxy's policy may block.
	s.fail("/api/", http.StatusBadGateway)
	s.intercept("/s/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Add("Content-Security-Policy", "script-src 'self'")
		s.proxy.node.ServeHTTP(w, r)
	})
	owner.put(video+"/rate", object{"rating": "like"})
	p := s.open(browser.Emulation{})
	p.Goto(s.URL + "/s/harbour?start=3#end")
	p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector('#name').textContent === %q && location.href === %q &&
		document.querySelector('#rates').textContent.includes('1')`, name, s.URL+"/w/"+live.uuid+"?start=3#end"))
	s.restore()

	// A guest sees the first comment without reloading.
	p.Reload()
	p.Wait(waitTimeout, `document.querySelector('#share-button')`)
	owner.post(video+"/comment-threads", object{"text": "First"})
	p.Wait(waitTimeout, `document.querySelector('.comment-text')?.textContent === 'First'`)
	p.Goto("about:blank")

	// Each change applies to the next visit, and credentials never add anything to a page.
	byNumber := fmt.Sprint("/w/", owner.get(video).number("id"))
	for _, tc := range []struct {
		change object
		path   string
		shown  bool
	}{
		{object{"privacy": 1}, byNumber, true},
		{object{"privacy": 2}, byNumber, false},
		{object{"privacy": 2}, "/s/harbour", true},
		{object{"privacy": 3}, "/s/harbour", false},
		{object{"privacy": 4}, "/s/harbour", false},
		{object{"privacy": 5, "videoPasswords": []string{"sesame"}}, "/s/harbour", false},
	} {
		owner.put(video, tc.change)
		for _, header := range [][]string{nil, {"X-Peertube-Video-Password", "sesame"}, {"Cookie", owner.cookie}} {
			page := body(t, navigate(tc.path, header...))
			if strings.Contains(page, "Harbour") != tc.shown || strings.Contains(page, "videoFileToken") {
				t.Errorf("%+v with %q: %s", tc, header, page)
			}
		}
	}
}
