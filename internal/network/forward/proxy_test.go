package forward

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/goleak"

	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// movie is the file that the other node serves.
var movie = bytes.Repeat([]byte("0123456789abcdef"), 1<<16)

// pair is two nodes. Requests to front are forwarded to handler.
type pair struct {
	t     *testing.T
	proxy *Proxy
	front *httptest.Server
	open  Open
	errs  chan error // of Pass
}

func newPair(t *testing.T, handler http.Handler) *pair {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	backend := NewServer(handler, slog.New(slog.DiscardHandler))
	done := make(chan error, 1)
	go func() { done <- backend.Serve(ctx) }()
	p := &pair{t: t, errs: make(chan error, 100)}
	p.open = func(_ context.Context, node, service string) (net.Conn, error) {
		if node != "b" || service != Service {
			return nil, fmt.Errorf("no stream to %s for %s", node, service)
		}
		client, server := net.Pipe()
		backend.Handle("a", server)
		return client, nil
	}
	var err error
	p.proxy, err = New(func(ctx context.Context, node, service string) (net.Conn, error) { return p.open(ctx, node, service) }, prometheus.NewRegistry())
	assert.NoError(t, err)
	p.front = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := p.proxy.Pass(w, r, "b")
		p.errs <- err
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	t.Cleanup(func() {
		p.front.Close()
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return p
}

func (p *pair) do(method, path string, header map[string]string, body string) *http.Response {
	p.t.Helper()
	r, err := http.NewRequestWithContext(p.t.Context(), method, p.front.URL+path, strings.NewReader(body))
	assert.NoError(p.t, err)
	for k, v := range header {
		r.Header.Set(k, v)
	}
	resp, err := p.front.Client().Do(r)
	assert.NoError(p.t, err)
	p.t.Cleanup(func() { _ = resp.Body.Close() })
	return resp
}

// TestRanges checks that range responses pass through unchanged.
func TestRanges(t *testing.T) {
	p := newPair(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", `"m"`)
		w.Header().Set("Content-Type", "video/mp4")
		http.ServeContent(w, r, "", time.Unix(1, 0), bytes.NewReader(movie))
	}))
	for _, tt := range []struct {
		method string
		header map[string]string
		status int
		from   int
		body   int
	}{
		{"GET", nil, 200, 0, len(movie)},
		{"HEAD", nil, 200, 0, 0},
		{"GET", map[string]string{"Range": "bytes=100000-300000"}, 206, 100_000, 200_001},
		{"GET", map[string]string{"Range": "bytes=5-"}, 206, 5, len(movie) - 5},
		{"GET", map[string]string{"Range": "bytes=-7"}, 206, len(movie) - 7, 7},
		{"GET", map[string]string{"Range": "bytes=9999999-"}, 416, 0, -1},
		{"GET", map[string]string{"If-None-Match": `"m"`}, 304, 0, 0},
	} {
		resp := p.do(tt.method, "/x", tt.header, "")
		got, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != tt.status || resp.Header.Get("ETag") != `"m"` && tt.status != 416 {
			t.Errorf("%s %v: %d, %v, %v", tt.method, tt.header, resp.StatusCode, resp.Header, err)
		}
		if tt.body >= 0 && !bytes.Equal(got, movie[tt.from:tt.from+tt.body]) {
			t.Errorf("%s %v: %d bytes; want %d", tt.method, tt.header, len(got), tt.body)
		}
		if tt.method == "HEAD" && resp.ContentLength != int64(len(movie)) {
			t.Errorf("HEAD reports %d bytes", resp.ContentLength)
		}
	}
}

// TestForwardedHeaders checks that end-to-end headers are forwarded but the viewer's address is
// not.
func TestForwardedHeaders(t *testing.T) {
	var mu sync.Mutex
	var got *http.Request
	var body string
	p := newPair(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		got = r
		b, _ := io.ReadAll(r.Body)
		body = string(b)
		w.WriteHeader(http.StatusTeapot)
	}))
	resp := p.do("POST", "/a%2Fb/c?token=x%20y&z", map[string]string{
		"Authorization": "Bearer b", "X-Forwarded-For": "192.0.2.1", "Forwarded": "for=192.0.2.1", "X-Real-IP": "192.0.2.1",
		"Connection": "close, X-Mine", "X-Mine": "1", "Te": "trailers", "Upgrade": "websocket", "X-Kept": "1", "Expect": "100-continue",
	}, "hello")
	mu.Lock()
	defer mu.Unlock()
	if resp.StatusCode != http.StatusTeapot {
		t.Errorf("%d, %v", resp.StatusCode, resp.Header)
	}
	if got.Method != "POST" || got.URL.EscapedPath() != "/a%2Fb/c" || got.URL.RawQuery != "token=x%20y&z" || body != "hello" || got.Host != strings.TrimPrefix(p.front.URL, "http://") {
		t.Errorf("%s %s of %s with %q", got.Method, got.URL, got.Host, body)
	}
	if got.Header.Get("Authorization") != "Bearer b" || got.Header.Get("X-Kept") != "1" {
		t.Errorf("headers %v", got.Header)
	}
	for _, name := range []string{"X-Forwarded-For", "Forwarded", "X-Real-Ip", "X-Mine", "Te", "Upgrade", "Expect"} {
		if v := got.Header.Get(name); v != "" {
			t.Errorf("%s: %s was forwarded", name, v)
		}
	}
	if strings.Contains(fmt.Sprint(got.Header, got.RemoteAddr), "127.0.0.1") {
		t.Errorf("the viewer's address was forwarded: %v %s", got.Header, got.RemoteAddr)
	}
	if !IsForwarded(got) {
		t.Error("the request is not marked as forwarded")
	}
	p.open = replyWith("HTTP/1.1 200 OK\r\nConnection: X-Hop\r\nX-Hop: 1\r\nX-End: 1\r\nContent-Length: 0\r\n\r\n")
	if resp = p.do("GET", "/", nil, ""); resp.Header.Get("X-End") != "1" || resp.Header.Get("X-Hop") != "" {
		t.Errorf("%v", resp.Header)
	}
}

// TestNoLoop checks that a request is forwarded at most once, whatever headers a viewer sends.
func TestNoLoop(t *testing.T) {
	var p *pair
	p = newPair(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := p.proxy.Pass(w, r, "b"); !errors.Is(err, ErrLoop) {
			t.Errorf("forwarded twice: %v", err)
		}
		w.WriteHeader(http.StatusNotFound)
	}))
	if resp := p.do("GET", "/", map[string]string{"Shoal-Passed-On": "1", "Via": "1.1 b"}, ""); resp.StatusCode != http.StatusNotFound {
		t.Errorf("%d", resp.StatusCode)
	}
	if IsForwarded(httptest.NewRequest("GET", "/", nil)) {
		t.Error("a viewer's request is marked as forwarded")
	}
}

// TestNoResponse checks that the caller can still respond when the other node does not.
func TestNoResponse(t *testing.T) {
	p := newPair(t, http.NotFoundHandler())
	for name, open := range map[string]Open{
		"unreachable": func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("unreachable") },
		"gone":        replyWith(""),
		"no HTTP":     replyWith("SSH-2.0\r\n\r\n"),
		"interim":     replyWith("HTTP/1.1 100 Continue\r\n\r\n"),
		"endless":     replyWith("HTTP/1.1 200 OK\r\n" + strings.Repeat("X-Y: z\r\n", maxHeaderBytes/4)),
	} {
		p.open = open
		if resp := p.do("GET", "/", nil, ""); resp.StatusCode != http.StatusBadGateway {
			t.Errorf("%s: %d", name, resp.StatusCode)
		}
		if err := <-p.errs; !errors.Is(err, ErrNoAnswer) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if n := testutil.ToFloat64(p.proxy.forwarded.WithLabelValues("no_answer")); n != 5 {
		t.Errorf("%v are counted", n)
	}
}

// replyWith returns an Open whose peer reads the request, writes text and closes.
func replyWith(text string) Open {
	return func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			b := make([]byte, 4096)
			_, _ = server.Read(b)
			_, _ = io.WriteString(server, text)
			_ = server.Close()
		}()
		return client, nil
	}
}

// TestTruncatedResponse checks that the viewer's connection is aborted.
func TestTruncatedResponse(t *testing.T) {
	p := newPair(t, http.NotFoundHandler())
	p.open = replyWith("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nhalf")
	r, err := http.NewRequestWithContext(t.Context(), "GET", p.front.URL, nil)
	assert.NoError(t, err)
	resp, err := p.front.Client().Do(r)
	if err == nil {
		_, err = io.ReadAll(resp.Body)
		_ = resp.Body.Close()
	}
	if err == nil {
		t.Error("a truncated response looks complete")
	}
}

// TestViewerDisconnect checks that the other node's handler is canceled.
func TestViewerDisconnect(t *testing.T) {
	ended := make(chan struct{})
	p := newPair(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer close(ended)
		for r.Context().Err() == nil {
			if _, err := w.Write(movie[:64<<10]); err != nil {
				return
			}
		}
	}))
	ctx, cancel := context.WithCancel(t.Context())
	r, err := http.NewRequestWithContext(ctx, "GET", p.front.URL, nil)
	assert.NoError(t, err)
	resp, err := p.front.Client().Do(r)
	assert.NoError(t, err)
	_, err = io.ReadFull(resp.Body, make([]byte, 1<<20))
	assert.NoError(t, err)
	cancel()
	_ = resp.Body.Close()
	<-ended
}

// TestStreaming checks that each write reaches the viewer without delay.
func TestStreaming(t *testing.T) {
	next := make(chan struct{}, 1)
	p := newPair(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for range next {
			_, _ = io.WriteString(w, "piece")
			w.(http.Flusher).Flush()
		}
	}))
	next <- struct{}{}
	resp := make(chan *http.Response, 1)
	go func() { resp <- p.do("GET", "/", nil, "") }()
	a := <-resp
	for range 3 {
		b := make([]byte, 5)
		if _, err := io.ReadFull(a.Body, b); err != nil || string(b) != "piece" {
			t.Errorf("%q, %v", b, err)
		}
		next <- struct{}{}
	}
	close(next)
	if rest, err := io.ReadAll(a.Body); err != nil || string(rest) != "piece" {
		t.Errorf("%q, %v", rest, err)
	}
}

// TestEarlyResponse covers a node that responds and stops reading before the request is complete.
func TestEarlyResponse(t *testing.T) {
	p := newPair(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "go on elsewhere", http.StatusConflict) }))
	working := p.open
	p.open = func(ctx context.Context, node, service string) (net.Conn, error) {
		c, err := working(ctx, node, service)
		return failingWriteConn{c}, err
	}
	res, err := http.Post(p.front.URL, "", strings.NewReader("a film"))
	assert.NoError(t, err)
	defer res.Body.Close()
	if text, _ := io.ReadAll(res.Body); res.StatusCode != http.StatusConflict || !strings.Contains(string(text), "elsewhere") {
		t.Errorf("%d %s", res.StatusCode, text)
	}
	if err := <-p.errs; err != nil {
		t.Error(err)
	}
}

// failingWriteConn writes the data and then reports an error.
type failingWriteConn struct{ net.Conn }

func (c failingWriteConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	return n, errors.Join(err, errors.New("the other side takes no more"))
}

func BenchmarkPass(b *testing.B) {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	backend := NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.ServeContent(w, r, "x.mp4", time.Time{}, bytes.NewReader(movie))
	}), slog.New(slog.DiscardHandler))
	done := make(chan error, 1)
	go func() { done <- backend.Serve(ctx) }()
	p, err := New(func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		backend.Handle("a", server)
		return client, nil
	}, prometheus.NewRegistry())
	assert.NoError(b, err)
	r := httptest.NewRequest("GET", "/", nil)
	b.SetBytes(int64(len(movie)))
	b.ReportAllocs()
	for b.Loop() {
		assert.NoError(b, p.Pass(httptest.NewRecorder(), r, "b"))
	}
	stop()
	assert.NoError(b, <-done)
}
