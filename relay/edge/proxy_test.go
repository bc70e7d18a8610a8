package edge

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/network/fetch"
	"shoal/internal/network/httpd"
	"shoal/internal/testkit/assert"
)

const (
	cacheSize  = 64 << 20
	originBase = "https://tube.example/hls/"
	edgeBase   = ProxyPrefix + "tube.example/hls/"
)

// testCluster is a set of proxies, and the origin that they fetch from, on synctest's clock.
type testCluster struct {
	t     *testing.T
	nodes []*Proxy

	mu       sync.Mutex
	setting  Setting
	files    map[string][]byte
	handlers map[string]http.HandlerFunc // by file; they replace the file server
	sent     int                         // body bytes, by the origin
	requests int
	stopped  map[string]bool // nodes that are listed but refuse streams
}

// runCluster runs test with three nodes.
func runCluster(t *testing.T, test func(*testing.T, *testCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &testCluster{t: t, files: map[string][]byte{}, handlers: map[string]http.HandlerFunc{}, stopped: map[string]bool{}}
		c.setting.Origins = []Origin{{URL: "https://tube.example", Path: "/hls/"}}
		for i := range 3 {
			c.nodes = append(c.nodes, c.newNode(i, filepath.Join(t.TempDir(), "totals.json")))
		}
		test(t, c)
	})
}

func (c *testCluster) newNode(i int, totals string) *Proxy {
	p := NewProxy(ProxyOptions{
		Cluster: testNode{c, i}, CacheSize: cacheSize, TotalsFile: totals, Log: slog.New(slog.DiscardHandler),
		Setting: func(context.Context) (*Setting, error) {
			c.mu.Lock()
			defer c.mu.Unlock()
			return &Setting{slices.Clone(c.setting.Origins), c.setting.Budget, c.setting.DiskCache}, nil
		},
	})
	p.newClient = func(fetch.Options) Client { return c }
	c.t.Cleanup(p.Close)
	return p
}

type testNode struct {
	*testCluster
	index int
}

func (n testNode) Self() string   { return fmt.Sprint(n.index) }
func (testNode) Online() []string { return []string{"0", "1", "2"} }

func (n testNode) Open(_ context.Context, node, _ string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.stopped[node] {
		return nil, errors.New("unknown service")
	}
	client, server := net.Pipe()
	go n.nodes[node[0]-'0'].ServePeer(n.Self(), server)
	return client, nil
}

// Do is the origin, behind the rules of fetch.Client.
func (c *testCluster) Do(ctx context.Context, r fetch.Request) (*fetch.Response, error) {
	name, ok := strings.CutPrefix(r.URL, originBase)
	if !ok || !r.NoRedirects {
		c.t.Errorf("unsafe request for %s", r.URL)
	}
	c.mu.Lock()
	data, exists := c.files[name]
	handler := c.handlers[name]
	c.requests++
	c.mu.Unlock()
	w, request := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, r.Method, r.URL, nil)
	request.Header.Set("Range", r.Range)
	time.Sleep(10 * time.Millisecond)
	switch {
	case handler != nil:
		handler(w, request)
	case exists:
		w.Header().Set("Etag", fmt.Sprintf(`"%x"`, crc32.ChecksumIEEE(data)))
		http.ServeContent(w, request, "file.bin", time.Time{}, bytes.NewReader(data))
	default:
		w.WriteHeader(http.StatusNotFound)
	}
	c.change(func() { c.sent += w.Body.Len() })
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case w.Code/100 == 3:
		return nil, fetch.ErrRedirect
	case w.Code/100 != 2:
		return nil, &fetch.StatusError{Status: w.Code}
	case int64(w.Body.Len()) > r.Limit:
		return nil, fetch.ErrTooLarge
	}
	return &fetch.Response{Status: w.Code, Header: w.Header(), Body: w.Body.Bytes()}, nil
}

func (c *testCluster) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *testCluster) put(name string, data []byte) []byte {
	c.change(func() { c.files[name] = data })
	return data
}

func (c *testCluster) request(node int, path string, header ...string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	c.nodes[node].ServeHTTP(w, r)
	return w
}

// want checks the response of every node. It ignores the body if that is nil.
func (c *testCluster) want(name string, status int, body []byte, header ...string) (w *httptest.ResponseRecorder) {
	c.t.Helper()
	for node := range c.nodes {
		w = c.request(node, edgeBase+name, header...)
		if w.Code != status || body != nil && !bytes.Equal(w.Body.Bytes(), body) {
			c.t.Errorf("%s on node %d: got %d, %d bytes %.200q; want %d, %d bytes", name, node, w.Code, w.Body.Len(), w.Body, status, len(body))
		}
	}
	return w
}

func (c *testCluster) status() OriginStatus {
	c.t.Helper()
	s, err := c.nodes[0].Status(c.t.Context(), "https://edge.example")
	assert.NoError(c.t, err)
	return s.Origins[0]
}

func randomBytes(seed byte, n int) []byte {
	data := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data)
	return data
}

func TestProxyFetchesOnce(t *testing.T) {
	runCluster(t, func(t *testing.T, c *testCluster) {
		total := 0
		for name, data := range map[string][]byte{
			"a/0.ts": randomBytes(1, blockSize+5), "a/0.m3u8": []byte("#EXTM3U\n1.ts\n"), "a/segments-sha256.json": []byte("{}"),
		} {
			total += len(c.put(name, data))
			var viewers sync.WaitGroup
			for i := range 4 {
				viewers.Go(func() { c.want(fmt.Sprint(name, "?t=", i), http.StatusOK, data) })
			}
			viewers.Wait()
		}
		if s := c.status(); c.sent != total || s.Fetched != int64(total) || s.Saved != int64(11*total) || s.Problem != nil {
			t.Errorf("the origin sent %d of %d bytes; status %+v", c.sent, total, s)
		}
		time.Sleep(mediaTTL)
		c.want("a/0.ts", http.StatusOK, c.files["a/0.ts"])
		if c.sent != total {
			t.Errorf("revalidation cost %d bytes", c.sent-total)
		}

		time.Sleep(2*sweepInterval + time.Second)
		synctest.Wait()
		for i, p := range c.nodes {
			if p.size != 0 || len(p.entries) != 0 || p.sweeper != nil {
				t.Errorf("idle node %d holds %d bytes, timer %v", i, p.size, p.sweeper)
			}
		}
		before := c.status()
		c.nodes[0] = c.newNode(0, c.nodes[0].opts.TotalsFile)
		if after := c.status(); after != before {
			t.Errorf("a restart changed the status from %+v to %+v", before, after)
		}
	})
}

func TestProxyRanges(t *testing.T) {
	runCluster(t, func(t *testing.T, c *testCluster) {
		data := c.put("v/film.mp4", randomBytes(1, 4*blockSize+9))
		const from, to = 3*blockSize - 5, 3*blockSize + 5
		w := c.want("v/film.mp4", http.StatusPartialContent, data[from:to+1], "Range", fmt.Sprintf("bytes=%d-%d", from, to))
		if c.sent != 3*blockSize {
			t.Errorf("the origin sent %d bytes, want three blocks", c.sent)
		}
		if h := w.Header(); h.Get("Content-Type") != "video/mp4" || h.Get("Access-Control-Allow-Origin") != "*" || !strings.Contains(h.Get("Content-Security-Policy"), "sandbox") {
			t.Errorf("headers: %v", h)
		}
		c.want("v/film.mp4", http.StatusPartialContent, data[len(data)-4:], "Range", "bytes=-4")
		c.want("v/film.mp4", http.StatusRequestedRangeNotSatisfiable, nil, "Range", "bytes=99999999-")
		c.want("v/film.mp4", http.StatusNotModified, []byte{}, "If-None-Match", w.Header().Get("Etag"))

		c.handlers["v/plain.ts"] = func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(data[:to]) } // ignores Range
		c.want("v/plain.ts", http.StatusPartialContent, data[from:to], "Range", fmt.Sprintf("bytes=%d-", from))
	})
}

func TestProxyDirect(t *testing.T) {
	runCluster(t, func(t *testing.T, c *testCluster) {
		p, data := c.nodes[0], c.put("a/0.ts", []byte("media"))
		c.put("a/long.ts", make([]byte, blockSize+1))
		var raw httpd.RawResponse
		if !p.AnswerDirect(t.Context(), &httpd.Head{Method: "GET", Path: edgeBase + "a/0.ts"}, &raw) || !bytes.Equal(raw.Body[0], data) {
			t.Fatalf("got %+v", raw)
		}
		raw.Done()
		for name, values := range c.request(0, edgeBase+"a/0.ts").Header() {
			if field := name + ": " + values[0] + "\r\n"; !bytes.Contains(raw.Fields, []byte(field)) {
				t.Errorf("missing %q", field)
			}
		}
		declines := func(h httpd.Head) {
			t.Helper()
			if h.Method, h.Path = "GET", edgeBase+h.Path; p.AnswerDirect(t.Context(), &h, &httpd.RawResponse{}) {
				t.Errorf("answered %+v", h)
			}
		}
		for _, h := range []httpd.Head{
			{Path: "a/0.ts", Range: "bytes=1-"}, {Path: "a/0.ts", Query: directQuery}, {Path: "a/long.ts"}, {Path: "a/1.ts"}, {Path: "private/0.ts"},
		} {
			declines(h)
		}
		c.change(func() { c.setting.Budget = 1 })
		c.request(0, edgeBase+"a/0.ts")
		declines(httpd.Head{Path: "a/0.ts"})
		c.change(func() { c.setting.Budget, c.setting.Origins[0].Paused = 0, true })
		declines(httpd.Head{Path: "a/0.ts"})

		time.Sleep(3 * sweepInterval)
		synctest.Wait()
		if sent := c.status().Sent; p.size != 0 || sent != int64(3*len(data)) {
			t.Errorf("%d bytes are still held, %d were sent", p.size, sent)
		}
	})
}

func TestProxyIsNotOpen(t *testing.T) {
	runCluster(t, func(t *testing.T, c *testCluster) {
		for _, path := range []string{
			ProxyPrefix, ProxyPrefix + "other.example/hls/a.ts", ProxyPrefix + "tube.example.other.example/hls/a.ts",
			ProxyPrefix + "tube.example:81/hls/a.ts", ProxyPrefix + "tube.example/hls2/a.ts", edgeBase,
			edgeBase + "../a.ts", edgeBase + "%2e%2e/a.ts", edgeBase + "%252e%252e/a.ts", edgeBase + "/a.ts", edgeBase + "a%3F.ts",
			edgeBase + "a.html", edgeBase + "a.svg", edgeBase + "config.json", edgeBase + "a.key", edgeBase + strings.Repeat("a/", 9) + "a.ts",
		} {
			if w := c.request(0, path); w.Code != http.StatusNotFound {
				t.Errorf("%s: status %d", path, w.Code)
			}
		}
		c.want("private/a/0.ts?videoFileToken=x", http.StatusForbidden, nil)
		c.want("PRIVATE/a/0.ts", http.StatusForbidden, nil)
		c.want("a/0.ts?"+directQuery, http.StatusLoopDetected, nil)
		c.want("a/0.ts", http.StatusLoopDetected, nil, "User-Agent", "Shoal/1"+agentSuffix)
		if c.requests > 0 {
			t.Errorf("the origin got %d requests", c.requests)
		}
	})
}

func TestProxyOriginFailures(t *testing.T) {
	respond := func(status int, body string, header ...string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			for pair := range slices.Chunk(header, 2) {
				w.Header().Set(pair[0], pair[1])
			}
			w.WriteHeader(status)
			_, _ = w.Write([]byte(body))
		}
	}
	for _, tc := range []struct {
		file    string
		handler http.HandlerFunc
		status  int
		reason  string
	}{
		{"slow.ts", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, 504, "timeout"},
		{"error.ts", respond(500, "secret"), 502, "status"},
		{"moved.ts", respond(302, "", "Location", "https://other.example/a.ts"), 502, "redirect"},
		{"page.ts", respond(200, "secret", "Content-Type", "text/html"), 502, "malformed"},
		{"range.ts", respond(206, "secret", "Content-Range", "bytes 5-10/11"), 502, "malformed"},
		{"empty.ts", respond(200, ""), 502, "malformed"},
		{"page.m3u8", respond(200, "<html>secret"), 502, "malformed"},
		{"segments-sha256.json", respond(200, `{"secret`), 502, "malformed"},
		{"huge.ts", respond(200, strings.Repeat("x", maxWholeFileSize+1)), 307, "too_large"},
		{"long.m3u8", respond(200, "#EXTM3U\n"+strings.Repeat(strings.Repeat("x", 100)+".ts\n", maxRewrittenSize/100)), 307, "too_large"},
		{"denied.ts", respond(403, "secret"), 307, "private"},
		{"personal.ts", respond(200, "secret", "Cache-Control", "Private, max-age=5"), 307, "private"},
		{"unstorable.m3u8", respond(200, "#EXTM3U\nsecret", "Cache-Control", "no-store"), 307, "private"},
	} {
		t.Run(tc.file, func(t *testing.T) {
			runCluster(t, func(t *testing.T, c *testCluster) {
				c.handlers["bad/"+tc.file] = tc.handler
				w := c.request(1, edgeBase+"bad/"+tc.file+"?token=1")
				if w.Code != tc.status || strings.Contains(w.Body.String(), "secret") {
					t.Errorf("got %d %q, want %d", w.Code, w.Body, tc.status)
				}
				if to := w.Header().Get("Location"); tc.status == 307 && to != originBase+"bad/"+tc.file+"?token=1&shoal=direct" {
					t.Errorf("redirected to %q", to)
				}
				if p := c.status().Problem; p == nil || p.Reason != tc.reason {
					t.Errorf("problem: %+v, want %s", p, tc.reason)
				}
				time.Sleep(2 * time.Minute)
				if p := c.status().Problem; p != nil {
					t.Errorf("an old problem is still shown: %+v", p)
				}
			})
		})
	}
}

func TestProxyIsolatesStalledStream(t *testing.T) {
	runCluster(t, func(t *testing.T, c *testCluster) {
		var viewers sync.WaitGroup
		for i := range 2 * maxOriginFetches {
			name := fmt.Sprintf("stalled/%d.ts", i)
			c.change(func() { c.handlers[name] = func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() } })
			viewers.Go(func() { c.request(i%3, edgeBase+name) })
		}
		time.Sleep(time.Second)
		start := time.Now()
		c.want("healthy/0.ts", http.StatusOK, c.put("healthy/0.ts", []byte("media")))
		if took := time.Since(start); took > 100*time.Millisecond {
			t.Errorf("the healthy stream took %v", took)
		}
		viewers.Wait()
	})
}

func TestProxyWithoutOwner(t *testing.T) {
	runCluster(t, func(_ *testing.T, c *testCluster) {
		c.stopped = map[string]bool{"0": true, "1": true, "2": true}
		c.want("a/0.ts", http.StatusOK, c.put("a/0.ts", []byte("media")))
	})
}

// slowViewer takes ten seconds for each write.
type slowViewer struct{ *httptest.ResponseRecorder }

func (v slowViewer) Write(b []byte) (int, error) {
	time.Sleep(10 * time.Second)
	return v.ResponseRecorder.Write(b)
}

func TestProxyRemoval(t *testing.T) {
	runCluster(t, func(t *testing.T, c *testCluster) {
		c.put("a/0.ts", []byte("media"))
		c.request(0, edgeBase+"a/0.ts")
		c.change(func() { delete(c.files, "a/0.ts") })
		time.Sleep(segmentTTL - time.Second)
		c.want("a/0.ts", http.StatusOK, nil) // late copies must not extend its life
		time.Sleep(2 * time.Second)
		c.want("a/0.ts", http.StatusNotFound, nil)

		c.want("a/film.mp4", http.StatusOK, c.put("a/film.mp4", make([]byte, 4*blockSize)))
		c.change(func() { delete(c.files, "a/film.mp4") })
		defer func() {
			if r := recover(); r != http.ErrAbortHandler {
				t.Errorf("the download of a removed file ended with %v", r)
			}
		}()
		c.nodes[0].ServeHTTP(slowViewer{httptest.NewRecorder()}, httptest.NewRequest(http.MethodGet, edgeBase+"a/film.mp4", nil))
	})
}

func TestProxyRestartedBroadcast(t *testing.T) {
	runCluster(t, func(_ *testing.T, c *testCluster) {
		for i, segments := range []string{"0.m4s\n", "1.m4s\n", "0.m4s\n"} {
			broadcast := []byte{byte(i / 2)}
			for _, name := range []string{"a/init.mp4", "a/0.m4s"} {
				c.put(name, broadcast)
			}
			c.want("a/0.m3u8", http.StatusOK, c.put("a/0.m3u8", []byte("#EXTM3U\n#EXT-X-MAP:URI=\"init.mp4\"\n"+segments)))
			c.want("a/init.mp4", http.StatusOK, broadcast)
			c.want("a/0.m4s", http.StatusOK, broadcast)
			time.Sleep(time.Second)
		}
	})
}

func TestProxyPlaylist(t *testing.T) {
	runCluster(t, func(_ *testing.T, c *testCluster) {
		in, out := "\ufeff#EXTM3U\r\n", "#EXTM3U\n"
		for _, line := range [][2]string{
			{"v0/0.ts", "v0/0.ts"},
			{"/hls/a/1.ts", "1.ts"},
			{originBase + "b/2.ts", edgeBase + "b/2.ts"},
			{"../private/3.ts", originBase + "private/3.ts"},
			{"4.ts?token=x", originBase + "a/4.ts?token=x"},
			{"/other/5.ts", "https://tube.example/other/5.ts"},
			{`#EXT-X-KEY:METHOD=AES-128,URI="k.key"`, `#EXT-X-KEY:METHOD=AES-128,URI="` + originBase + `a/k.key"`},
			{`#EXT-X-KEY:METHOD=SAMPLE-AES,URI="skd://k"`, `#EXT-X-KEY:METHOD=SAMPLE-AES,URI="skd://k"`},
		} {
			in, out = in+line[0]+"\r\n", out+line[1]+"\n"
		}
		c.put("a/0.m3u8", []byte(in))
		c.want("a/0.m3u8", http.StatusOK, []byte(out))
	})
}

func TestProxyBudget(t *testing.T) {
	runCluster(t, func(t *testing.T, c *testCluster) {
		const size, rate, seconds = 1000, 10_000, 60
		c.put("a/0.ts", make([]byte, size))
		c.setting.Budget = 8 * rate
		for range 10 * seconds { // three times the budget
			for node := range c.nodes {
				c.request(node, edgeBase+"a/0.ts")
			}
			time.Sleep(100 * time.Millisecond)
		}
		s := c.status()
		if s.Sent < rate*seconds*0.9 || s.Sent > rate*(seconds+10) || s.Sent/size+s.Returned != 30*seconds {
			t.Errorf("sent %d bytes and returned %d requests; the budget was %d bytes", s.Sent, s.Returned, rate*seconds)
		}

		c.change(func() { c.setting.Budget = 8 * blockSize })
		time.Sleep(time.Minute)
		c.put("a/film.mp4", make([]byte, 12*blockSize))
		start := time.Now()
		if w := c.request(0, edgeBase+"a/film.mp4"); w.Body.Len() != 12*blockSize || time.Since(start) < 7*time.Second {
			t.Errorf("downloaded %d bytes in %v", w.Body.Len(), time.Since(start))
		}

		c.change(func() { c.setting.Budget, c.setting.Origins[0].Paused = 0, true })
		c.want("a/0.ts", http.StatusTemporaryRedirect, nil)
		c.change(func() { c.setting.Origins = nil })
		c.want("a/0.ts", http.StatusNotFound, nil)
	})
}

func TestProxyMemoryLimit(t *testing.T) {
	runCluster(t, func(t *testing.T, c *testCluster) {
		p := c.nodes[0]
		c.stopped = map[string]bool{"1": true, "2": true}
		p.size = cacheSize - 3*entryOverhead // as if slow viewers held the rest
		for i := range 10 {
			name := fmt.Sprintf("a/%d.ts", i)
			c.put(name, []byte("media"))
			if w := c.request(0, edgeBase+name); w.Code != http.StatusOK {
				t.Errorf("%s: status %d", name, w.Code)
			}
		}
		synctest.Wait()
		if len(p.entries) > 3 {
			t.Errorf("%d entries are cached", len(p.entries))
		}
		p.size += cacheSize
		if w := c.request(0, edgeBase+"a/0.ts"); w.Code != http.StatusTemporaryRedirect {
			t.Errorf("status %d with a full cache", w.Code)
		}
	})
}

func TestNormalize(t *testing.T) {
	for _, tc := range []struct{ url, path, want string }{
		{" Tube.Example ", "", "https://tube.example" + peerTubePath},
		{"https://tube.example:443/", "live//hls", "https://tube.example/live/hls/"},
		{"http://127.0.0.1:8081", "/", "http://127.0.0.1:8081/"},
		{"http://tube.example", "", "url"},
		{"https://tube.example/w/abc", "", "url"},
		{"https://user@tube.example", "", "url"},
		{"https://tube.example;$host", "", "url"},
		{"ftp://tube.example", "", "url"},
		{"tube.example", "/hls/../", "path"},
		{"tube.example", `/a"){}`, "path"},
		{"tube.example", "/hls/private/", "path"},
	} {
		s, err := Setting{Origins: []Origin{{URL: tc.url, Path: tc.path}}}.Normalize(false)
		got := s.Origins[0].Base()
		if err != nil {
			got = err.Field
		}
		if got != tc.want {
			t.Errorf("%q, %q: got %q, want %q", tc.url, tc.path, got, tc.want)
		}
	}
	if _, err := (Setting{Origins: []Origin{{URL: "tube.example"}, {URL: "https://TUBE.example"}}}).Normalize(false); err == nil {
		t.Error("a duplicate was accepted")
	}
}

func FuzzContentType(f *testing.F) {
	for _, name := range []string{"a/0.ts", "../0.ts", "private/0.ts", "a-segments-sha256.json"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if _, refused := contentType(name); refused != nil {
			return
		}
		if u := playlistURL.JoinPath("..", name); u.String() != playlistURL.JoinPath("..").String()+"/"+name || strings.Contains(strings.ToLower("/"+name), "/private/") {
			t.Errorf("%q would fetch %s", name, u)
		}
	})
}
