package web_test

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
)

// proxy passes a browser's requests to a node. A test uses it to observe them, to inject failures,
// and to simulate the few states that it cannot put a node into.
type proxy struct {
	URL  string
	node http.Handler

	mu       sync.Mutex
	rules    map[string]http.HandlerFunc // by path prefix
	requests []string                    // method and URL
}

// newProxy calls target for every request, because a node's port changes when it joins a cluster.
func newProxy(t testing.TB, target func() string) *proxy {
	transport := &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 8}
	p := &proxy{rules: map[string]http.HandlerFunc{}}
	p.node = &httputil.ReverseProxy{
		Transport: transport,
		Rewrite: func(r *httputil.ProxyRequest) {
			to, _ := url.Parse(target()) // it is a node's URL
			r.Out.URL.Scheme, r.Out.URL.Host = to.Scheme, to.Host
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}
	server := httptest.NewServer(p)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
		transport.CloseIdleConnections()
	})
	p.URL = server.URL
	return p
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	handler := p.node
	p.mu.Lock()
	p.requests = append(p.requests, r.Method+" "+r.URL.String())
	for _, prefix := range slices.Sorted(maps.Keys(p.rules)) { // the longest match comes last
		if strings.HasPrefix(r.URL.Path, prefix) {
			handler = p.rules[prefix]
		}
	}
	p.mu.Unlock()
	handler.ServeHTTP(w, r)
}

// count returns the number of requests whose method and URL contain text.
func (p *proxy) count(text string) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.requests {
		if strings.Contains(r, text) {
			n++
		}
	}
	return n
}

// intercept lets h serve the paths that start with prefix, until restore is called.
func (p *proxy) intercept(prefix string, h http.HandlerFunc) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rules[prefix] = h
}

// restore passes all requests on again.
func (p *proxy) restore() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.rules)
}

// fail responds with a status, and with 7 s as the time to wait.
func (p *proxy) fail(prefix string, status int) {
	p.intercept(prefix, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "7")
		w.WriteHeader(status)
	})
}

// rewrite edits the node's JSON replies to GET requests for a path.
func (p *proxy) rewrite(path string, edit func(body object)) {
	p.intercept(path, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet || r.URL.Path != path {
			p.node.ServeHTTP(w, r)
			return
		}
		r.Header.Del("Accept-Encoding")
		res := httptest.NewRecorder()
		p.node.ServeHTTP(res, r)
		var body object
		if json.Unmarshal(res.Body.Bytes(), &body) == nil && res.Code == http.StatusOK {
			edit(body)
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(res.Code)
		_ = json.NewEncoder(w).Encode(body) // fails only if the page is gone
	})
}
