package browser_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"
	"go.uber.org/goleak"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

const document = `<!doctype html><meta name="viewport" content="width=device-width"><title>t</title><button onclick="document.title='clicked'">b</button>
<script>addEventListener('keydown', e => document.title = 'key ' + e.key)</script>`

func serve(t *testing.T) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/missing.js" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "text/html")
		w.Header().Set("X-Language", r.Header.Get("Accept-Language"))
		_, _ = w.Write([]byte(document))
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestPage(t *testing.T) {
	testenv.Program(t, "chromium")
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	var pid string
	t.Run("open", func(t *testing.T) {
		url := serve(t)
		b := browser.Start(t)
		pid = childPID(t)
		p := b.Open(t, browser.Emulation{Width: 360, Height: 640, Phone: true, Dark: true, Language: "fr"})
		p.Goto(url)

		if got := browser.Eval[string](p, `[innerWidth, devicePixelRatio, navigator.language].join()`); got != "360,2,fr" {
			t.Errorf("width, pixel ratio, language = %s", got)
		}
		accepted := browser.Eval[string](p, `fetch('/').then(a => a.headers.get('X-Language'))`)
		if !strings.HasPrefix(accepted, "fr") {
			t.Errorf("Accept-Language = %q", accepted)
		}
		for _, media := range []string{"prefers-color-scheme: dark", "prefers-reduced-motion: reduce", "hover: none"} {
			if !browser.Eval[bool](p, `matchMedia('(`+media+`)').matches`) {
				t.Errorf("media query %s does not match", media)
			}
		}
		p.Click("button")
		p.Wait(time.Minute, `document.title === 'clicked'`)
		p.Press("m")
		p.Wait(time.Minute, `document.title === 'key m'`)
		p.Press(kb.ArrowUp)
		p.Wait(time.Minute, `document.title === 'key ArrowUp'`)
		if shot := p.Screenshot(); len(shot) < 500 || string(shot[1:4]) != "PNG" {
			t.Errorf("screenshot of %d bytes", len(shot))
		}
		if c := p.Errors(); len(c) != 0 {
			t.Errorf("errors on a valid page: %q", c)
		}
		if r := p.Requests(); len(r) == 0 || r[0] != url+"/" {
			t.Errorf("requests = %q", r)
		}
		p.Do(`import('/missing.js').catch(() => console.error('no module'))`)
		if c := strings.Join(p.Errors(), "\n"); !strings.Contains(c, "404") || !strings.Contains(c, "no module") {
			t.Errorf("errors on a broken page: %q", c)
		}
	})
	if pid == "" {
		t.Fatal("no browser process found")
	}
	if _, err := os.Stat(filepath.Join("/proc", pid)); err == nil {
		t.Errorf("process %s outlived its test", pid)
	}
}

// childPID returns the ID of one of the test's child processes.
func childPID(t *testing.T) string {
	t.Helper()
	lists, _ := filepath.Glob("/proc/self/task/*/children")
	for _, l := range lists {
		ids, _ := os.ReadFile(l)
		if f := strings.Fields(string(ids)); len(f) > 0 {
			return f[0]
		}
	}
	return ""
}

func TestLeavePageThatAsksFirst(t *testing.T) {
	url := serve(t)
	p := browser.Start(t).Open(t, browser.Emulation{})
	p.Goto(url)
	p.Do(`addEventListener('beforeunload', (event) => event.preventDefault())`)
	p.Click("button") // Chromium asks only after a gesture
	p.Goto(url + "/next")
	if got := browser.Eval[string](p, `location.pathname`); got != "/next" {
		t.Errorf("the tab is at %s, want /next", got)
	}
}
