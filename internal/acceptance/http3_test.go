//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"shoal/internal/network/listen"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// tlsFixture is a node that serves TLS and HTTP/3 with its own certificate authority, and a client
// for each HTTP version.
type tlsFixture struct {
	*liveFixture
	https, http3 string // host:port
	roots        *x509.CertPool
	clients      map[string]http.RoundTripper // by protocol
}

func newTLSFixture(t *testing.T, args ...string) *tlsFixture {
	t.Helper()
	args = append([]string{"--https", "127.0.0.1:0", "--tls.local-ca", "--http3"}, args...)
	o := &tlsFixture{
		liveFixture: &liveFixture{t, node.Start(t, node.Options{Lives: []string{"stage"}, Args: args}), "stage"},
		roots:       x509.NewCertPool(), clients: map[string]http.RoundTripper{},
	}
	text, err := os.ReadFile(filepath.Join(o.node.Data, listen.AddressesFile))
	assert.NoError(t, err)
	var at map[string]string
	assert.NoError(t, json.Unmarshal(text, &at))
	o.https, o.http3 = at["https"], at["http3"]
	_, ca, err := o.node.Get(waitContext(t), o.node.URL("/ca.pem"))
	if err != nil || !o.roots.AppendCertsFromPEM(ca) {
		t.Fatalf("load the node's CA certificate: %v", err)
	}
	for _, version := range []string{"HTTP/1.1", "HTTP/2.0"} {
		c := &http.Transport{TLSClientConfig: o.tlsConfig(), DisableCompression: true, Protocols: new(http.Protocols)}
		c.Protocols.SetHTTP1(version == "HTTP/1.1")
		c.Protocols.SetHTTP2(version == "HTTP/2.0")
		t.Cleanup(c.CloseIdleConnections)
		o.clients[version] = c
	}
	o.clients["HTTP/3.0"] = o.quic(t)
	return o
}

// tlsConfig returns a client configuration that trusts the node.
func (o *tlsFixture) tlsConfig() *tls.Config {
	return &tls.Config{RootCAs: o.roots, ServerName: "localhost"}
}

// quic returns an HTTP/3 client with its own connections.
func (o *tlsFixture) quic(t *testing.T) *http3.Transport {
	c := &http3.Transport{TLSClientConfig: o.tlsConfig(), DisableCompression: true}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

type request struct {
	method, path string
	header       map[string]string
	body         string
}

// do sends a request for the host live.example over the given HTTP version.
func (o *tlsFixture) do(ctx context.Context, version string, q request) (*http.Response, []byte, error) {
	at := o.https
	if version == "HTTP/3.0" {
		at = o.http3
	}
	var body io.Reader
	if q.body != "" {
		body = strings.NewReader(q.body)
	}
	r, err := http.NewRequestWithContext(ctx, q.method, "https://"+at+q.path, body)
	if err != nil {
		return nil, nil, err
	}
	r.Host = "live.example"
	r.Header.Set("User-Agent", "test")
	for name, value := range q.header {
		r.Header.Set(name, value)
	}
	res, err := o.clients[version].RoundTrip(r)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	if err == nil && res.Proto != version {
		err = fmt.Errorf("the response used %s", res.Proto)
	}
	return res, text, err
}

// publish loops a clip of numbered frames until the returned function drops the connection.
func (o *tlsFixture) publish(length time.Duration) (lost func()) {
	o.Helper()
	pub := encoder.Publisher{URL: o.node.PublishURL(o.live), Source: paint.Clip(o.T, length, paintedFrameRate, 2*paintedFrameRate).Loop(), Abort: true}
	ctx, cancel := context.WithCancel(o.Context())
	published := make(chan error, 1)
	go func() { published <- pub.Run(ctx) }()
	lost = sync.OnceFunc(func() {
		cancel()
		if err := <-published; err != nil {
			o.Errorf("publish: %v", err)
		}
	})
	o.Cleanup(lost)
	if _, err := o.node.AwaitFile(waitContext(o.T), o.live, "master.m3u8"); err != nil {
		o.Fatalf("%v\n%s", err, o.node.Log())
	}
	return lost
}

var partName = regexp.MustCompile(`#EXT-X-PART:[^\n]*URI="([^"]+)"`)

// TestHTTP3 plays a stream over HTTP/3 in Chromium. It then drops the encoder, so that responses
// stop changing, and compares them byte for byte across HTTP/1.1, HTTP/2 and HTTP/3. Finally it
// stops the node while requests are held.
func TestHTTP3(t *testing.T) {
	parallelHeavy(t, 15*time.Second)
	o := newTLSFixture(t)
	lost := o.publish(8 * time.Second)
	o.awaitSegments(0)
	t.Run("browser", o.checkBrowser)
	t.Run("held", o.checkBlockingRequests)
	lost()
	o.awaitState(node.Interrupted)
	t.Run("equal", o.checkVersionsAgree)
	t.Run("throttled", o.checkLoginThrottle)
	t.Run("stop", o.checkShutdown)
}

// checkBrowser plays the stream with hls.js for a few seconds.
func (o *tlsFixture) checkBrowser(t *testing.T) {
	_, port, err := net.SplitHostPort(o.http3)
	assert.NoError(t, err)
	const host = "shoal.test"
	b := browser.Start(t, "origin-to-force-quic-on="+host+":"+port, "ignore-certificate-errors-spki-list="+o.pin(t),
		"host-resolver-rules=MAP "+host+" 127.0.0.1")
	p := b.Open(t, smallWindow)
	p.Goto("https://" + host + ":" + port + "/w/" + o.live)
	p.Wait(waitTimeout, `document.querySelector('.player[data-phase=playing]')`)
	paint.Watch(p)
	awaitPainted(p, 3*paintedFrameRate)
	seen := paint.Read(p)
	keepScreenshot(t, "http3.png", p)
	for _, c := range p.Errors() {
		t.Errorf("page error: %s", c)
	}
	if len(seen.Frames) < paintedFrameRate { // TestPaintedLatency checks smoothness
		t.Errorf("%d frames were painted", len(seen.Frames))
	}
	type entry struct {
		Name     string `json:"name"`
		Protocol string `json:"protocol"`
	}
	all := browser.Eval[[]entry](p, `performance.getEntriesByType('navigation').concat(performance.getEntriesByType('resource'))
		.filter(e => e.name.startsWith(location.origin) && e.responseEnd > 0).map(e => ({name: e.name, protocol: e.nextHopProtocol}))`)
	media := 0
	for _, e := range all {
		if e.Protocol != "h3" {
			t.Errorf("%s was loaded over %q", e.Name, e.Protocol)
		}
		if strings.HasSuffix(e.Name, ".mp4") {
			media++
		}
	}
	if media < 10 {
		t.Errorf("%d parts and segments among %d responses", media, len(all))
	}
	t.Logf("%d frames painted; %d responses over h3, %d of them media", len(seen.Frames), len(all), media)
}

// pin returns the hash of the node's public key, for Chromium.
func (o *tlsFixture) pin(t *testing.T) string {
	text, err := os.ReadFile(filepath.Join(o.node.Data, "tls", "server.pem"))
	assert.NoError(t, err)
	block, _ := pem.Decode(text)
	cert, err := x509.ParseCertificate(block.Bytes)
	assert.NoError(t, err)
	sum := sha256.Sum256(cert.RawSubjectPublicKeyInfo)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// checkBlockingRequests requests parts that do not exist yet.
func (o *tlsFixture) checkBlockingRequests(t *testing.T) {
	next := o.playlist().next + 1
	res, text, err := o.do(waitContext(t), "HTTP/3.0", request{method: http.MethodGet, path: o.file(fmt.Sprintf("main.m3u8?_HLS_msn=%d&_HLS_part=0", next))})
	if err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("%v %v %s", res, err, text)
	}
	if !strings.Contains(strings.Join(partName.FindAllString(string(text), -1), "\n"), fmt.Sprintf("-%d.0.mp4", next)) {
		t.Errorf("the reply does not list the first part of segment %d:\n%s", next, text)
	}
}

// file returns the path of one of the stream's files.
func (o *tlsFixture) file(name string) string {
	u, err := url.Parse(o.node.HLS(o.live, name))
	assert.NoError(o, err)
	return u.RequestURI()
}

func (o *tlsFixture) checkVersionsAgree(t *testing.T) {
	playlist := string(o.playlist().text)
	parts := partName.FindAllStringSubmatch(playlist, -1)
	if len(parts) == 0 {
		t.Fatalf("the playlist has no parts:\n%s", playlist)
	}
	segments := regexp.MustCompile(`(?m)^[^#\n].*$`).FindAllString(playlist, -1)
	part, segment := o.file(parts[0][1]), o.file(segments[0])
	page, err := o.node.AwaitFile(waitContext(t), o.live, "master.m3u8")
	if err != nil || len(page) == 0 {
		t.Fatal(err)
	}
	form := map[string]string{"Content-Type": "application/x-www-form-urlencoded"}
	requests := []request{
		{method: "GET", path: "/"},
		{method: "HEAD", path: "/"},
		{method: "GET", path: "/", header: map[string]string{"Accept-Encoding": "gzip, br", "Accept-Language": "de"}},
		{method: "GET", path: "/about"},
		{method: "GET", path: "/w/" + o.live},
		{method: "GET", path: "/videos/embed/" + o.live},
		{method: "GET", path: "/nowhere/at/all"},
		{method: "GET", path: "/a//b/../c"},
		{method: "GET", path: "/healthz"},
		{method: "HEAD", path: "/healthz"},
		{method: "GET", path: o.file("master.m3u8")},
		{method: "GET", path: o.file("main.m3u8")},
		{method: "HEAD", path: o.file("main.m3u8")},
		{method: "GET", path: o.file("main.m3u8"), header: map[string]string{"Accept-Encoding": "gzip"}},
		{method: "GET", path: o.file("main.m3u8?_HLS_skip=YES"), header: map[string]string{"Origin": "https://elsewhere.example"}},
		{method: "GET", path: o.file("main.m3u8?_HLS_msn=1000000")},
		{method: "GET", path: o.file("classic.m3u8")},
		{method: "GET", path: o.file("dvr.m3u8")},
		{method: "GET", path: part},
		{method: "HEAD", path: part},
		{method: "GET", path: part, header: map[string]string{"Range": "bytes=10-99"}},
		{method: "GET", path: part, header: map[string]string{"Range": "bytes=99999999-"}},
		{method: "GET", path: part, header: map[string]string{"Origin": "https://elsewhere.example"}},
		{method: "GET", path: segment},
		{method: "GET", path: segment, header: map[string]string{"Range": "bytes=-1000"}},
		{method: "OPTIONS", path: segment, header: map[string]string{"Origin": "https://elsewhere.example", "Access-Control-Request-Method": "GET"}},
		{method: "DELETE", path: segment},
		{method: "GET", path: o.file("main-999999.mp4")},
		{method: "GET", path: "/static/streaming-playlists/hls/none/master.m3u8"},
		{method: "GET", path: "/api/v1/config"},
		{method: "HEAD", path: "/api/v1/config"},
		{method: "GET", path: "/api/v1/config", header: map[string]string{"Accept-Encoding": "gzip"}},
		{method: "GET", path: "/api/v1/videos?count=5"},
		{method: "GET", path: "/api/v1/videos?count=many"},
		{method: "GET", path: "/api/v1/shoal/lives/" + o.live},
		{method: "GET", path: "/api/v1/shoal/openapi.json"},
		{method: "GET", path: "/api/v1/users/me"},
		{method: "GET", path: "/api/v1/users/me", header: map[string]string{"Authorization": "Bearer none"}},
		{method: "OPTIONS", path: "/api/v1/videos", header: map[string]string{"Origin": "https://elsewhere.example", "Access-Control-Request-Method": "GET"}},
		{method: "PUT", path: "/api/v1/users/me", body: `{"displayName":"x"}`, header: map[string]string{"Content-Type": "application/json"}},
		{method: "POST", path: "/api/v1/users/token"},
		{method: "POST", path: "/api/v1/users/token", body: "grant_type=none", header: form},
		{method: "POST", path: "/api/v1/users/token", body: strings.Repeat("a=b&", 60_000), header: form},
		{method: "DELETE", path: "/api/v1/videos/none"},
		{method: "PATCH", path: "/api/v1/config"},
		{method: "GET", path: "/metrics", header: map[string]string{"X-Forwarded-For": "192.0.2.1"}},
	}
	for _, q := range requests {
		t.Run(q.method+" "+q.path, func(t *testing.T) {
			ctx := waitContext(t)
			want, body, err := o.do(ctx, "HTTP/1.1", q)
			assert.NoError(t, err)
			alt := want.Header.Get("Alt-Svc")
			_, port, _ := net.SplitHostPort(o.http3)
			if alt != fmt.Sprintf(`h3=":%s"; ma=3600`, port) {
				t.Errorf("Alt-Svc is %q, HTTP/3 is at %s", alt, o.http3)
			}
			for _, version := range []string{"HTTP/2.0", "HTTP/3.0"} {
				got, text, err := o.do(ctx, version, q)
				if err != nil {
					t.Errorf("%s: %v", version, err)
					continue
				}
				if got.StatusCode != want.StatusCode {
					t.Errorf("%s: status %d, over HTTP/1.1 %d", version, got.StatusCode, want.StatusCode)
				}
				if !bytes.Equal(text, body) {
					t.Errorf("%s: %d bytes\n%.500s\nover HTTP/1.1 %d\n%.500s", version, len(text), text, len(body), body)
				}
				if g, w := formatHeader(got.Header), formatHeader(want.Header); g != w {
					t.Errorf("%s: the header is\n%sover HTTP/1.1\n%s", version, g, w)
				}
				// HTTP/1.1 streams responses above 2 KiB without a length. The other versions do so
				// above 4 KiB.
				length, known := got.Header["Content-Length"]
				if w, hasLength := want.Header["Content-Length"]; hasLength && !slices.Equal(length, w) {
					t.Errorf("%s: the length is %v, over HTTP/1.1 %v", version, length, w)
				} else if known && !hasLength && (q.method == http.MethodHead || length[0] != fmt.Sprint(len(text))) {
					t.Errorf("%s: Content-Length is %v for %d bytes; HTTP/1.1 sent none", version, length, len(text))
				}
			}
		})
	}
	res, err := http.Get(o.node.URL("/"))
	assert.NoError(t, err)
	_ = res.Body.Close()
	if alt, ok := res.Header["Alt-Svc"]; ok {
		t.Errorf("without TLS, Alt-Svc is %q", alt)
	}
}

// formatHeader formats a header without the fields that may differ: the date, the connection fields
// and the length.
func formatHeader(h http.Header) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(h)) {
		if name != "Date" && name != "Connection" && name != "Content-Length" {
			fmt.Fprintf(&b, "%s: %s\n", name, strings.Join(h[name], " | "))
		}
	}
	return b.String()
}

// checkLoginThrottle sends wrong passwords over HTTP/3 until it is throttled. The same address must
// then be throttled over HTTP/1.1.
func (o *tlsFixture) checkLoginThrottle(t *testing.T) {
	_, text, err := o.do(waitContext(t), "HTTP/3.0", request{method: http.MethodGet, path: "/api/v1/oauth-clients/local"})
	var client struct {
		ID     string `json:"client_id"`
		Secret string `json:"client_secret"`
	}
	if err == nil {
		err = json.Unmarshal(text, &client)
	}
	assert.NoError(t, err)
	guess := request{method: http.MethodPost, path: "/api/v1/users/token", header: map[string]string{"Content-Type": "application/x-www-form-urlencoded"}, body: url.Values{
		"client_id": {client.ID}, "client_secret": {client.Secret}, "grant_type": {"password"}, "response_type": {"code"}, "username": {"nobody"}, "password": {"a guess"},
	}.Encode()}
	status := 0
	for range 20 {
		res, text, err := o.do(waitContext(t), "HTTP/3.0", guess)
		assert.NoError(t, err)
		if status = res.StatusCode; status == http.StatusTooManyRequests {
			break
		}
		if status != http.StatusBadRequest {
			t.Fatalf("a wrong password: %d %s", status, text)
		}
	}
	if status != http.StatusTooManyRequests {
		t.Fatal("login attempts are not throttled")
	}
	res, _, err := o.do(waitContext(t), "HTTP/1.1", guess)
	if err != nil || res.StatusCode != http.StatusTooManyRequests {
		t.Errorf("login from the same address over HTTP/1.1: %v %v, want 429", res, err)
	}
}

// checkShutdown stops the node while HTTP/3 requests are held and a connection is idle.
func (o *tlsFixture) checkShutdown(t *testing.T) {
	next := o.playlist().next
	idle := o.quic(t)
	r, err := http.NewRequestWithContext(waitContext(t), http.MethodGet, "https://"+o.http3+"/healthz", nil)
	assert.NoError(t, err)
	res, err := idle.RoundTrip(r)
	assert.NoError(t, err)
	_ = res.Body.Close()
	var waiting sync.WaitGroup
	for range 10 {
		waiting.Go(func() {
			res, _, err := o.do(waitContext(t), "HTTP/3.0", request{method: http.MethodGet, path: o.file(fmt.Sprintf("main.m3u8?_HLS_msn=%d", next+1))})
			if err != nil {
				t.Errorf("held request failed: %v", err)
			} else if res.StatusCode != http.StatusServiceUnavailable {
				t.Errorf("held request: status %d, want 503", res.StatusCode)
			}
		})
	}
	o.awaitMetric(10, "shoal_hls_held_requests")
	o.awaitMetric(2, "shoal_listen_connections", "listener", "http3")
	took := o.node.Stop()
	waiting.Wait()
	testenv.Within(t, "shutdown", took, stopTimeout)
}

// TestHTTP3WithoutClusterSocket checks that a node without a cluster socket serves HTTP/3 at its
// HTTPS address, with certificates from files.
func TestHTTP3WithoutClusterSocket(t *testing.T) {
	parallel(t, 10*time.Second)
	o := newTLSFixture(t, "--cluster.listen=", "--hls.max-held", "3", "--hls.max-held-per-live", "3")
	lost := o.publish(8 * time.Second)
	o.awaitSegments(0)
	lost()
	o.awaitState(node.Interrupted)
	// The limit on held requests applies across all protocols.
	next := o.playlist().next
	q := request{method: http.MethodGet, path: o.file(fmt.Sprintf("main.m3u8?_HLS_msn=%d", next+1))}
	ctx, cancel := context.WithCancel(waitContext(t))
	var waiting sync.WaitGroup
	for _, version := range []string{"HTTP/1.1", "HTTP/3.0", "HTTP/3.0"} {
		waiting.Go(func() { _, _, _ = o.do(ctx, version, q) }) // cancelled below
	}
	o.awaitMetric(3, "shoal_hls_held_requests")
	res, text, err := o.do(ctx, "HTTP/3.0", q)
	if err != nil || res.StatusCode != http.StatusServiceUnavailable || res.Header.Get("Retry-After") == "" {
		t.Errorf("request over the limit: %v %v %s", res, err, text)
	}
	cancel()
	waiting.Wait()
	o.awaitMetric(0, "shoal_hls_held_requests") // the node notices cancelled requests
}

// TestHTTP3SlowClients opens waves of connections with incomplete requests. Other clients must
// still be served, and the node's memory must not grow.
func TestHTTP3SlowClients(t *testing.T) {
	parallelHeavy(t, 5*time.Second)
	const all = 200
	o := newTLSFixture(t)
	var sizes []int64
	for range 3 {
		ctx, end := context.WithCancel(t.Context())
		var in, gone sync.WaitGroup
		var mu sync.Mutex
		connected := 0
		in.Add(all)
		handshakes := make(chan struct{}, 16) // more handshakes at once would be a test of the machine
		for i := range all {
			gone.Go(func() {
				err := o.holdStreams(ctx, i, handshakes, in.Done)
				mu.Lock()
				defer mu.Unlock()
				if err == nil {
					connected++
				}
			})
		}
		in.Wait()
		res, _, err := o.do(waitContext(t), "HTTP/3.0", request{method: http.MethodGet, path: "/healthz"})
		if err != nil || res.StatusCode != http.StatusOK {
			t.Errorf("request during the wave: %v %v", res, err)
		}
		sizes = append(sizes, memoryUsage(t, o.node))
		end()
		gone.Wait()
		if connected < all/2 {
			t.Errorf("only %d of %d clients connected", connected, all)
		}
		o.awaitMetric(1, "shoal_listen_connections", "listener", "http3")
	}
	t.Logf("with %d slow clients the node uses %.1f, %.1f and %.1f MB", all, mb(sizes[0]), mb(sizes[1]), mb(sizes[2]))
	// The first wave warms up the heap.
	if growth := sizes[2] - sizes[1]; growth > 32<<20 {
		t.Errorf("memory grew by %.1f MB between the second and third waves", mb(growth))
	}
}

// holdStreams connects, sends an incomplete header on every allowed stream, and waits until ctx
// ends.
func (o *tlsFixture) holdStreams(ctx context.Context, i int, handshakes chan struct{}, in func()) error {
	in = sync.OnceFunc(in)
	defer in()
	pc, err := net.ListenPacket("udp4", fmt.Sprintf("127.0.2.%d:0", 1+i%8))
	if err != nil {
		return err
	}
	defer func() { _ = pc.Close() }()
	tr := &quic.Transport{Conn: pc}
	defer func() { _ = tr.Close() }()
	to, err := net.ResolveUDPAddr("udp4", o.http3)
	if err != nil {
		return err
	}
	conf := o.tlsConfig()
	conf.NextProtos = []string{"h3"}
	handshakes <- struct{}{}
	conn, err := tr.Dial(ctx, to, conf, &quic.Config{HandshakeIdleTimeout: waitTimeout})
	<-handshakes
	if err != nil {
		return err
	}
	for {
		s, err := conn.OpenStream()
		if err != nil {
			break
		}
		_, _ = s.Write(append([]byte{1, 0x80, 0, 0x30, 0}, make([]byte, 800)...)) // the start of a 12 KiB header
	}
	in()
	select {
	case <-ctx.Done():
	case <-conn.Context().Done(): // the node closes connections that send no request
	}
	if err := conn.CloseWithError(0, ""); err != nil && !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}
