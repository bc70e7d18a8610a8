//go:build linux

package acceptance

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
)

// arrivalPeriod is how long after the first frame a request still belongs to a guest's arrival.
const arrivalPeriod = 8 * time.Second

// TestArrivalRequests counts what Chromium loads when a guest opens a short link. It runs alone,
// because a player that is short of CPU makes more requests.
func TestArrivalRequests(t *testing.T) {
	h := newSite(t, moqOptions())
	clip := paint.Clip(t, 4*time.Second, 10, 20)
	start := func(name string, fields map[string]any) string {
		v, endpoint := h.createLive(name, fields)
		runPublisher(t, &encoder.Publisher{URL: endpoint.address(), Source: clip.Loop()})
		return v.UUID
	}
	locked := start("Wedding", map[string]any{"privacy": 5, "videoPasswords": []string{streamPassword}})
	var access struct{ Fragment string }
	h.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+locked+"/access-link", nil, &access)
	single := start("Concert", map[string]any{"privacy": 2})
	room := start("Room 1", map[string]any{"permanentLive": true})
	h.createLive("Room 2", nil)
	h.saveTalks(room)
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+room+"/captions", map[string]any{"language": "en"}, nil)
	h.awaitPlayable(single)
	h.awaitPlayable(room)

	chromium := recordingBrowser(t)
	for _, c := range []struct{ name, uuid, fragment, shown string }{
		{name: "stream", uuid: single, shown: "#share-button"},
		{name: "access link", uuid: locked, fragment: access.Fragment, shown: "#share-button"},
		{name: "room", uuid: room, shown: "#rooms a"},
	} {
		link := h.addShortLink(c.uuid) + c.fragment
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			guest, requests := arriveWithinBudget(t, chromium, h.node.URL(""), link)
			if slices.ContainsFunc(requests, func(r pageRequest) bool { return r.status >= http.StatusMultipleChoices }) {
				t.Error("a request was redirected or refused")
			}
			guest.Wait(waitTimeout, fmt.Sprintf(`location.href.endsWith("/w/%s") && document.querySelector(%q)`, c.uuid, c.shown))
			keepScreenshot(t, "arrival-"+c.name+".png", guest.Page)
		})
	}
}

// arriveWithinBudget opens a link and checks the number and size of its requests. A player on a
// busy machine may reconnect or fall back, which only adds requests, so a visit may be repeated.
func arriveWithinBudget(t *testing.T, chromium *browser.Browser, origin, link string) (*recordedPage, pageRequests) {
	const maxRequests, maxBytes = 12, 110_000
	var guest *recordedPage
	var requests pageRequests
	assert.Retry(t, playerAttempts, "arrive within the budget", func() error {
		guest = openRecorded(t, chromium, origin, link)
		guest.Wait(waitTimeout, playsAnything)
		end := time.Since(guest.opened) + arrivalPeriod
		time.Sleep(arrivalPeriod)
		requests = slices.DeleteFunc(guest.requests(), func(r pageRequest) bool { return r.delay > end })
		t.Log(requests)
		if len(requests) <= maxRequests && requests.size() <= maxBytes {
			return nil
		}
		guest.Goto("about:blank")
		return fmt.Errorf("%d requests and %d bytes, want at most %d and %d", len(requests), requests.size(), maxRequests, maxBytes)
	})
	return guest, requests
}

// addShortLink returns the path of a new short link to a video.
func (h *site) addShortLink(uuid string) string {
	var reply struct{ Links []struct{ Path string } }
	h.mustCall(http.MethodPost, "/api/v1/shoal/videos/"+uuid+"/links", map[string]any{}, &reply)
	return reply.Links[0].Path
}

// pageRequest is a request that a browser has sent.
type pageRequest struct {
	method, host, uri, body string
	header                  http.Header
	delay                   time.Duration // since the page was opened
	blocking                bool          // a script or stylesheet that the page's HTML names
	status                  int
	size                    int // of the response with its header, but without a socket's messages
}

type pageRequests []pageRequest

func (all pageRequests) size() (n int) {
	for _, r := range all {
		n += r.size
	}
	return n
}

func (all pageRequests) withoutDelays() pageRequests {
	all = slices.Clone(all)
	for i := range all {
		all[i].delay = 0
	}
	return all
}

func (all pageRequests) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d requests, %.1f kB", len(all), float64(all.size())/1000)
	for _, r := range all {
		fmt.Fprintf(&b, "\n%5.1f s %6d bytes %d %s %.90s", r.delay.Seconds(), r.size, r.status, r.method, r.uri)
	}
	return b.String()
}

// recordedPage is a phone's tab with an empty cache, behind a proxy that records its requests.
type recordedPage struct {
	*browser.Page
	opened    time.Time
	transport *http.Transport

	mu       sync.Mutex
	recorded pageRequests
}

func recordingBrowser(t *testing.T) *browser.Browser {
	return browser.StartLowCPU(t, "no-proxy-server", "ignore-certificate-errors", "host-resolver-rules=MAP shoal.test 127.0.0.1")
}

// openRecorded opens a path under the name shoal.test, because browsers treat localhost as secure.
func openRecorded(t *testing.T, chromium *browser.Browser, origin, path string) *recordedPage {
	target, err := url.Parse(origin)
	assert.NoError(t, err)
	p := &recordedPage{transport: &http.Transport{DisableCompression: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	t.Cleanup(p.transport.CloseIdleConnections)
	server := httptest.NewUnstartedServer(&httputil.ReverseProxy{
		Transport: p,
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = target.Scheme, target.Host },
		ErrorLog:  log.New(io.Discard, "", 0),
	})
	t.Cleanup(server.Close)
	t.Cleanup(server.CloseClientConnections)
	p.Page = chromium.Open(t, browser.Emulation{Width: 390, Height: 700, Phone: true})
	p.opened = time.Now()
	if target.Scheme == "https" {
		server.StartTLS()
	} else {
		server.Start()
	}
	p.Goto(strings.Replace(server.URL, "127.0.0.1", "shoal.test", 1) + path)
	return p
}

// RoundTrip forwards and records a request.
func (p *recordedPage) RoundTrip(r *http.Request) (*http.Response, error) {
	record := pageRequest{method: r.Method, host: r.Host, uri: r.URL.RequestURI(), header: r.Header.Clone(), delay: time.Since(p.opened)}
	if r.Body != nil {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		record.body = string(body)
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	res, err := p.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	endless := res.StatusCode == http.StatusSwitchingProtocols || strings.HasPrefix(res.Header.Get("Content-Type"), "text/event-stream")
	dump, err := httputil.DumpResponse(res, !endless)
	if err != nil {
		return nil, err
	}
	record.status = res.StatusCode
	record.size = len(dump)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.recorded = append(p.recorded, record)
	return res, nil
}

// requests returns the requests so far.
func (p *recordedPage) requests() pageRequests {
	p.mu.Lock()
	all := slices.Clone(p.recorded)
	p.mu.Unlock()
	head := browser.Eval[string](p.Page, `document.head.innerHTML`)
	for i, r := range all {
		all[i].blocking = strings.Contains(head, `="`+r.uri+`"`)
	}
	return all
}
