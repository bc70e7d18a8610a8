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
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// movie is what the other node has.
var movie = bytes.Repeat([]byte("0123456789abcdef"), 1<<16)

// pair is two nodes: requests to front are passed on to a server of handler.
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
	back := NewServer(handler, slog.New(slog.DiscardHandler))
	done := make(chan error, 1)
	go func() { done <- back.Serve(ctx) }()
	p := &pair{t: t, errs: make(chan error, 100)}
	p.open = func(_ context.Context, node, service string) (net.Conn, error) {
		if node != "b" || service != Service {
			return nil, fmt.Errorf("no stream to %s for %s", node, service)
		}
		here, there := net.Pipe()
		back.Handle("a", there)
		return here, nil
	}
	var err error
	if p.proxy, err = New(func(ctx context.Context, node, service string) (net.Conn, error) { return p.open(ctx, node, service) }, prometheus.NewRegistry()); err != nil {
		t.Fatal(err)
	}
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
	if err != nil {
		p.t.Fatal(err)
	}
	for k, v := range header {
		r.Header.Set(k, v)
	}
	answer, err := p.front.Client().Do(r)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = answer.Body.Close() })
	return answer
}

// TestRanges are answered as the other node answers them.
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
		answer := p.do(tt.method, "/x", tt.header, "")
		got, err := io.ReadAll(answer.Body)
		if err != nil || answer.StatusCode != tt.status || answer.Header.Get("ETag") != `"m"` && tt.status != 416 {
			t.Errorf("%s %v: %d, %v, %v", tt.method, tt.header, answer.StatusCode, answer.Header, err)
		}
		if tt.body >= 0 && !bytes.Equal(got, movie[tt.from:tt.from+tt.body]) {
			t.Errorf("%s %v: %d bytes; want %d", tt.method, tt.header, len(got), tt.body)
		}
		if tt.method == "HEAD" && answer.ContentLength != int64(len(movie)) {
			t.Errorf("HEAD says %d bytes", answer.ContentLength)
		}
	}
}

// TestWhatGoesOver is what the request says end to end, and not who asks.
func TestWhatGoesOver(t *testing.T) {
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
	answer := p.do("POST", "/a%2Fb/c?token=x%20y&z", map[string]string{
		"Authorization": "Bearer b", "X-Forwarded-For": "192.0.2.1", "Forwarded": "for=192.0.2.1", "X-Real-IP": "192.0.2.1",
		"Connection": "close, X-Mine", "X-Mine": "1", "Te": "trailers", "Upgrade": "websocket", "X-Kept": "1", "Expect": "100-continue",
	}, "hello")
	mu.Lock()
	defer mu.Unlock()
	if answer.StatusCode != http.StatusTeapot {
		t.Errorf("%d, %v", answer.StatusCode, answer.Header)
	}
	if got.Method != "POST" || got.URL.EscapedPath() != "/a%2Fb/c" || got.URL.RawQuery != "token=x%20y&z" || body != "hello" || got.Host != strings.TrimPrefix(p.front.URL, "http://") {
		t.Errorf("%s %s of %s with %q", got.Method, got.URL, got.Host, body)
	}
	if got.Header.Get("Authorization") != "Bearer b" || got.Header.Get("X-Kept") != "1" {
		t.Errorf("headers %v", got.Header)
	}
	for _, name := range []string{"X-Forwarded-For", "Forwarded", "X-Real-Ip", "X-Mine", "Te", "Upgrade", "Expect"} {
		if v := got.Header.Get(name); v != "" {
			t.Errorf("%s: %s went over", name, v)
		}
	}
	if strings.Contains(fmt.Sprint(got.Header, got.RemoteAddr), "127.0.0.1") {
		t.Errorf("the viewer's address went over: %v %s", got.Header, got.RemoteAddr)
	}
	if !IsForwarded(got) {
		t.Error("it is not seen that the request was passed on")
	}
	p.open = say("HTTP/1.1 200 OK\r\nConnection: X-Hop\r\nX-Hop: 1\r\nX-End: 1\r\nContent-Length: 0\r\n\r\n")
	if answer = p.do("GET", "/", nil, ""); answer.Header.Get("X-End") != "1" || answer.Header.Get("X-Hop") != "" {
		t.Errorf("%v", answer.Header)
	}
}

// TestNoLoop passes a request on once, whatever a viewer says.
func TestNoLoop(t *testing.T) {
	var p *pair
	p = newPair(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := p.proxy.Pass(w, r, "b"); !errors.Is(err, ErrLoop) {
			t.Errorf("it is passed on again: %v", err)
		}
		w.WriteHeader(http.StatusNotFound)
	}))
	if answer := p.do("GET", "/", map[string]string{"Shoal-Passed-On": "1", "Via": "1.1 b"}, ""); answer.StatusCode != http.StatusNotFound {
		t.Errorf("%d", answer.StatusCode)
	}
	if IsForwarded(httptest.NewRequest("GET", "/", nil)) {
		t.Error("a viewer's request seems to be passed on")
	}
}

// TestNoAnswer leaves the answer to somebody else.
func TestNoAnswer(t *testing.T) {
	p := newPair(t, http.NotFoundHandler())
	for name, open := range map[string]Open{
		"unreachable": func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("unreachable") },
		"gone":        say(""),
		"no HTTP":     say("SSH-2.0\r\n\r\n"),
		"interim":     say("HTTP/1.1 100 Continue\r\n\r\n"),
		"endless":     say("HTTP/1.1 200 OK\r\n" + strings.Repeat("X-Y: z\r\n", maxHeaderBytes/4)),
	} {
		p.open = open
		if answer := p.do("GET", "/", nil, ""); answer.StatusCode != http.StatusBadGateway {
			t.Errorf("%s: %d", name, answer.StatusCode)
		}
		if err := <-p.errs; !errors.Is(err, ErrNoAnswer) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if n := testutil.ToFloat64(p.proxy.forwarded.WithLabelValues("no_answer")); n != 5 {
		t.Errorf("%v are counted", n)
	}
}

// say makes streams on which the other side takes the request, says something and goes.
func say(text string) Open {
	return func(context.Context, string, string) (net.Conn, error) {
		here, there := net.Pipe()
		go func() {
			b := make([]byte, 4096)
			_, _ = there.Read(b)
			_, _ = io.WriteString(there, text)
			_ = there.Close()
		}()
		return here, nil
	}
}

// TestBroken ends the viewer's connection when an answer breaks off.
func TestBroken(t *testing.T) {
	p := newPair(t, http.NotFoundHandler())
	p.open = say("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nhalf")
	r, err := http.NewRequestWithContext(t.Context(), "GET", p.front.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := p.front.Client().Do(r)
	if err == nil {
		_, err = io.ReadAll(answer.Body)
		_ = answer.Body.Close()
	}
	if err == nil {
		t.Error("half an answer is taken for a whole one")
	}
}

// TestViewerGoes ends the other node's work when the viewer goes.
func TestViewerGoes(t *testing.T) {
	ended := make(chan struct{})
	p := newPair(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer close(ended)
		for r.Context().Err() == nil {
			if _, err := w.Write(movie[:64<<10]); err != nil {
				return
			}
		}
	}))
	ctx, leave := context.WithCancel(t.Context())
	r, err := http.NewRequestWithContext(ctx, "GET", p.front.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := p.front.Client().Do(r)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(answer.Body, make([]byte, 1<<20)); err != nil {
		t.Fatal(err)
	}
	leave()
	_ = answer.Body.Close()
	<-ended
}

// TestStreams gives each piece to the viewer as it comes.
func TestStreams(t *testing.T) {
	next := make(chan struct{}, 1)
	p := newPair(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for range next {
			_, _ = io.WriteString(w, "piece")
			w.(http.Flusher).Flush()
		}
	}))
	next <- struct{}{}
	answer := make(chan *http.Response, 1)
	go func() { answer <- p.do("GET", "/", nil, "") }()
	a := <-answer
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

// TestEarlyAnswer has the other node answer before it has the whole request, of which it takes no more.
func TestEarlyAnswer(t *testing.T) {
	p := newPair(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "go on elsewhere", http.StatusConflict) }))
	there := p.open
	p.open = func(ctx context.Context, node, service string) (net.Conn, error) {
		c, err := there(ctx, node, service)
		return full{c}, err
	}
	res, err := http.Post(p.front.URL, "", strings.NewReader("a film"))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if text, _ := io.ReadAll(res.Body); res.StatusCode != http.StatusConflict || !strings.Contains(string(text), "elsewhere") {
		t.Errorf("%d %s", res.StatusCode, text)
	}
	if err := <-p.errs; err != nil {
		t.Error(err)
	}
}

// full takes a request, and says that it did not take all of it.
type full struct{ net.Conn }

func (c full) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	return n, errors.Join(err, errors.New("the other side takes no more"))
}

func BenchmarkPass(b *testing.B) {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	back := NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.ServeContent(w, r, "x.mp4", time.Time{}, bytes.NewReader(movie))
	}), slog.New(slog.DiscardHandler))
	done := make(chan error, 1)
	go func() { done <- back.Serve(ctx) }()
	p, err := New(func(context.Context, string, string) (net.Conn, error) {
		here, there := net.Pipe()
		back.Handle("a", there)
		return here, nil
	}, prometheus.NewRegistry())
	if err != nil {
		b.Fatal(err)
	}
	r := httptest.NewRequest("GET", "/", nil)
	b.SetBytes(int64(len(movie)))
	b.ReportAllocs()
	for b.Loop() {
		if err := p.Pass(httptest.NewRecorder(), r, "b"); err != nil {
			b.Fatal(err)
		}
	}
	stop()
	if err := <-done; err != nil {
		b.Fatal(err)
	}
}
