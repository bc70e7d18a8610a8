package httpd

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/quic-go/quicvarint"
	"github.com/quic-go/quic-go/testutils/simnet"

	"shoal/internal/testkit/assert"
)

// certificate returns a self-signed certificate.
func certificate(t testing.TB, name string) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NoError(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{name}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	assert.NoError(t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// quicFixture is an HTTP/3 Server and its clients on an in-memory network, for synctest.
type quicFixture struct {
	*Server
	t       *testing.T
	faults  prometheus.Counter
	network *simnet.Simnet
	server  *net.UDPAddr
	clients []*quic.Transport
	stop    func()
}

const linkDelay = 5 * time.Millisecond // one way

func newQUICFixture(t *testing.T, h http.Handler, o Options, conf ...*tls.Config) *quicFixture {
	t.Helper()
	if len(conf) == 0 {
		conf = append(conf, &tls.Config{Certificates: []tls.Certificate{certificate(t, "node")}})
	}
	o.Handler, o.Log, o.Metrics = h, slog.New(slog.DiscardHandler), prometheus.NewRegistry()
	w := &quicFixture{Server: New(o), t: t, network: &simnet.Simnet{Router: &simnet.PerfectRouter{}}, server: &net.UDPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 443}}
	w.faults = w.quic.faults
	tr := &quic.Transport{Conn: w.network.NewEndpoint(w.server, simnet.NodeBiDiLinkSettings{Latency: linkDelay})}
	for i := range 2 {
		at := &net.UDPAddr{IP: net.IPv4(192, 0, 2, byte(2+i)), Port: 1000}
		w.clients = append(w.clients, &quic.Transport{Conn: w.network.NewEndpoint(at, simnet.NodeBiDiLinkSettings{Latency: linkDelay})})
	}
	ln, err := tr.Listen(HTTP3TLS(conf[0]), &quic.Config{MaxIdleTimeout: time.Hour, MaxIncomingStreams: 2 * maxStreams})
	assert.NoError(t, err)
	accepted := make(chan struct{})
	go func() {
		defer close(accepted)
		for {
			conn, err := ln.Accept(context.Background())
			if err != nil {
				return
			}
			go w.ServeQUIC(conn)
		}
	}()
	w.stop = func() {
		for _, c := range w.clients {
			_ = c.Close()
			_ = c.Conn.Close()
		}
		_ = ln.Close()
		<-accepted
		_ = tr.Close()
		_ = tr.Conn.Close()
		_ = w.network.Close()
	}
	return w
}

// client is an HTTP/3 connection.
type client struct {
	*http3.ClientConn
	quic *quic.Conn
}

func (w *quicFixture) connect(from int) *client {
	w.t.Helper()
	conn, err := w.clients[from].Dial(w.t.Context(), w.server, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h3"}}, &quic.Config{MaxIdleTimeout: time.Hour})
	assert.NoError(w.t, err)
	return &client{(&http3.Transport{}).NewClientConn(conn), conn}
}

// do sends a request and returns the response and its body.
func (c *client) do(t *testing.T, method, path string, body io.Reader) (*http.Response, string, error) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, "https://node"+path, body)
	assert.NoError(t, err)
	res, err := c.RoundTrip(r)
	if err != nil {
		return nil, "", err
	}
	text, err := io.ReadAll(res.Body)
	return res, string(text), err
}

// wantClosedWithin checks when the connection ends, counted from now.
func (c *client) wantClosedWithin(t *testing.T, minTime, maxTime time.Duration) {
	t.Helper()
	began := time.Now()
	<-c.quic.Context().Done()
	if took := time.Since(began); took < minTime || took > maxTime {
		t.Errorf("the connection ended after %v, want %v to %v", took, minTime, maxTime)
	}
}

func TestHTTP3IdleConnections(t *testing.T) {
	for _, tc := range []struct {
		name             string
		before           func(t *testing.T, c *client)
		minTime, maxTime time.Duration
	}{
		{"no request", func(*testing.T, *client) {}, headerTimeout - linkDelay, headerTimeout + time.Second},
		{"incomplete header", func(t *testing.T, c *client) {
			s, err := c.quic.OpenStreamSync(t.Context())
			if err == nil {
				_, err = s.Write([]byte{1, 30, 0}) // one byte of a 30-byte HEADERS frame
			}
			assert.NoError(t, err)
		}, headerTimeout - linkDelay, headerTimeout + time.Second},
		{"after a response", func(t *testing.T, c *client) {
			if _, body, err := c.do(t, http.MethodGet, "/", nil); body != "part" || err != nil {
				t.Fatalf("%q %v", body, err)
			}
		}, idleTimeout - time.Second, idleTimeout + time.Second},
		{"after a long-held request", func(t *testing.T, c *client) {
			if _, body, err := c.do(t, http.MethodGet, "/held", nil); body != "part" || err != nil {
				t.Fatalf("%q %v", body, err)
			}
		}, idleTimeout - time.Second, idleTimeout + time.Second},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newQUICFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Path == "/held" {
						time.Sleep(2 * idleTimeout)
					}
					_, _ = io.WriteString(w, "part")
				}), Options{})
				defer w.stop()
				c := w.connect(0)
				tc.before(t, c)
				c.wantClosedWithin(t, tc.minTime, tc.maxTime)
				synctest.Wait()
				w.quic.mu.Lock()
				defer w.quic.mu.Unlock()
				if len(w.quic.conns) != 0 {
					t.Errorf("%d connections are kept", len(w.quic.conns))
				}
			})
		})
	}
}

// TestHTTP3Shutdown shuts down with an idle connection, a held request and a slow request.
func TestHTTP3Shutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const work = cancelAfter // longer than an idle connection is kept
		began := make(chan struct{}, 2)
		w := newQUICFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			began <- struct{}{}
			switch r.URL.Path {
			case "/held":
				<-Stopping(r.Context())
			case "/work":
				time.Sleep(work)
			}
			_, _ = io.WriteString(w, strings.Repeat("x", 100_000))
		}), Options{})
		defer w.stop()
		idle, held, busy := w.connect(0), w.connect(0), w.connect(1)
		_, _, err := idle.do(t, http.MethodGet, "/", nil)
		assert.NoError(t, err)
		<-began
		results := make(chan error, 2)
		for path, c := range map[string]*client{"/held": held, "/work": busy} {
			go func() {
				_, body, err := c.do(t, http.MethodGet, path, nil)
				if err == nil && len(body) != 100_000 {
					err = fmt.Errorf("%d bytes", len(body))
				}
				results <- err
			}()
			<-began
		}
		stopped := make(chan error, 1)
		at := time.Now()
		go func() { stopped <- w.Shutdown(t.Context()) }()
		for range 2 {
			if err := <-results; err != nil {
				t.Errorf("a request from before the shutdown: %v", err)
			}
		}
		if err := <-stopped; err != nil {
			t.Error(err)
		}
		if took := time.Since(at); took < work || took > work+drainLinger+time.Second {
			t.Errorf("shutdown took %v, want a little more than %v", took, work)
		}
		for name, c := range map[string]*client{"idle": idle, "held": held, "busy": busy} {
			<-c.quic.Context().Done()
			if err := context.Cause(c.quic.Context()); !errors.Is(err, &quic.ApplicationError{Remote: true, ErrorCode: quic.ApplicationErrorCode(http3.ErrCodeNoError)}) &&
				!errors.Is(err, &quic.ApplicationError{ErrorCode: quic.ApplicationErrorCode(http3.ErrCodeNoError)}) {
				t.Errorf("the %s connection ended with %v", name, err)
			}
		}
		late := w.connect(0)
		if _, _, err := late.do(t, http.MethodGet, "/", nil); err == nil {
			t.Error("a connection was served after the shutdown")
		}
		if err := w.Shutdown(t.Context()); err != nil {
			t.Errorf("second Shutdown: %v", err)
		}
	})
}

// TestHTTP3Goaway covers a client that ignores GOAWAY. Its new requests are rejected and its
// connection is closed.
func TestHTTP3Goaway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var answered atomic.Int32
		w := newQUICFixture(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { answered.Add(1) }), Options{})
		defer w.stop()
		conn, err := w.clients[0].Dial(t.Context(), w.server, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h3"}}, &quic.Config{})
		assert.NoError(t, err)
		control, err := conn.AcceptUniStream(t.Context())
		assert.NoError(t, err)
		frames := make(chan uint64, 8)
		go func() {
			defer close(frames)
			r := quicvarint.NewReader(control)
			_, _ = quicvarint.Read(r) // the stream's type
			for {
				kind, err := quicvarint.Read(r)
				length, err2 := quicvarint.Read(r)
				if err != nil || err2 != nil {
					return
				}
				_, _ = io.CopyN(io.Discard, r, int64(length)) // a truncated frame fails the next read
				frames <- kind
			}
		}()
		if kind := <-frames; kind != 4 {
			t.Fatalf("the first frame is %d, want SETTINGS", kind)
		}
		stopped := make(chan error, 1)
		go func() { stopped <- w.Shutdown(t.Context()) }()
		if kind := <-frames; kind != 7 {
			t.Fatalf("the next frame is %d, want GOAWAY", kind)
		}
		s, err := conn.OpenStreamSync(t.Context())
		assert.NoError(t, err)
		_, _ = s.Write([]byte{1, 4, 0, 0, 0xd1, 0xd7}) // a header of two fields; it may be reset by now
		_, err = s.Read(make([]byte, 1))
		var reset *quic.StreamError
		if !errors.As(err, &reset) || reset.ErrorCode != quic.StreamErrorCode(http3.ErrCodeRequestRejected) {
			t.Errorf("a request after GOAWAY ends with %v, want H3_REQUEST_REJECTED", err)
		}
		if err := <-stopped; err != nil {
			t.Error(err)
		}
		<-conn.Context().Done()
		if answered.Load() != 0 {
			t.Error("the request was answered")
		}
	})
}

func TestHTTP3ShutdownDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := make(chan struct{})
		w := newQUICFixture(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			close(began)
			<-r.Context().Done()
		}), Options{})
		defer w.stop()
		c := w.connect(0)
		failed := make(chan error, 1)
		go func() {
			_, _, err := c.do(t, http.MethodGet, "/", nil)
			failed <- err
		}()
		<-began
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		at := time.Now()
		if err := w.Shutdown(ctx); err != nil {
			t.Errorf("shutdown returned %v", err)
		}
		if took := time.Since(at); took < 3*time.Second || took > 4*time.Second {
			t.Errorf("took %v, want 3 to 4 s", took)
		}
		if err := <-failed; err == nil {
			t.Error("the request was answered")
		}
	})
}

// TestHTTP3RapidReset resets requests as fast as it sends them, with a handler that ignores
// cancellation. The connection must close before handlers pile up.
func TestHTTP3RapidReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		var running, peak atomic.Int32
		w := newQUICFixture(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			peak.Store(max(peak.Load(), running.Add(1)))
			<-release
			running.Add(-1)
		}), Options{})
		defer w.stop()
		c := w.connect(0)
		for range 3 * maxStreams {
			s, err := c.OpenRequestStream(t.Context())
			if err != nil {
				break // the connection was closed
			}
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://node/", nil)
			assert.NoError(t, err)
			if err := s.SendRequestHeader(r); err == nil {
				_ = s.Close()
				time.Sleep(4 * linkDelay) // let the request arrive
			}
			s.CancelRead(quic.StreamErrorCode(http3.ErrCodeRequestCanceled))
			s.CancelWrite(quic.StreamErrorCode(http3.ErrCodeRequestCanceled))
			time.Sleep(4 * linkDelay)
		}
		<-c.quic.Context().Done()
		if err := context.Cause(c.quic.Context()); !errors.Is(err, &quic.ApplicationError{Remote: true, ErrorCode: quic.ApplicationErrorCode(http3.ErrCodeExcessiveLoad)}) {
			t.Errorf("the connection ended with %v", err)
		}
		close(release)
		synctest.Wait()
		if n := peak.Load(); n > maxStreams {
			t.Errorf("%d handlers ran at once, want at most %d", n, maxStreams)
		}
		if running.Load() != 0 {
			t.Errorf("%d handlers still run", running.Load())
		}
	})
}

// TestHTTP3Bodies checks that handlers see request bodies as they do over HTTP/1.1 and HTTP/2.
func TestHTTP3Bodies(t *testing.T) {
	for _, tc := range []struct {
		method, body string
		unknown      bool // no Content-Length
		want         string
	}{
		{method: http.MethodGet, want: "GET 0 none"},
		{method: http.MethodDelete, want: "DELETE 0 none"},
		{method: http.MethodPost, want: "POST 0 none"},
		{method: http.MethodPost, unknown: true, want: "POST 0 none"},
		{method: http.MethodPost, body: "abc", want: `POST 3 "abc"`},
		{method: http.MethodPut, body: "abc", unknown: true, want: `PUT -1 "abc"`},
	} {
		t.Run(fmt.Sprint(tc.method, " ", tc.body, " ", tc.unknown), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newQUICFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.Body == http.NoBody {
						_, _ = fmt.Fprint(w, r.Method, " ", r.ContentLength, " none")
						return
					}
					b, err := io.ReadAll(r.Body)
					if err != nil {
						t.Error(err)
					}
					_, _ = fmt.Fprintf(w, "%s %d %q", r.Method, r.ContentLength, b)
				}), Options{})
				defer w.stop()
				var body io.Reader
				switch {
				case tc.unknown:
					body = io.MultiReader(strings.NewReader(tc.body))
				case tc.body != "":
					body = strings.NewReader(tc.body)
				}
				_, got, err := w.connect(0).do(t, tc.method, "/", body)
				if err != nil || got != tc.want {
					t.Errorf("%q %v, want %q", got, err, tc.want)
				}
			})
		})
	}
}

// TestHTTP3SlowBody covers a request whose body never starts and one whose body stalls.
func TestHTTP3SlowBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		w := newQUICFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			calls.Add(1)
			if _, err := io.ReadAll(r.Body); err != nil {
				WriteError(w, &Error{Status: http.StatusRequestTimeout, Message: "slow"})
			}
		}), Options{})
		defer w.stop()
		c := w.connect(0)
		silent, stalled := make(chan error, 1), make(chan int, 1)
		began := time.Now()
		emptyBody, end := io.Pipe()
		defer end.Close()
		go func() {
			_, _, err := c.do(t, http.MethodPost, "/", emptyBody)
			silent <- err
		}()
		if err := <-silent; err == nil || time.Since(began) > headerTimeout+time.Second {
			t.Errorf("a request whose body never starts ended after %v with %v", time.Since(began), err)
		}
		if calls.Load() != 0 {
			t.Error("the handler was called")
		}
		stalledBody, more := io.Pipe()
		defer more.Close()
		go func() { _, _ = more.Write([]byte("a")) }() // it is read, or the pipe is closed
		go func() {
			res, _, err := c.do(t, http.MethodPost, "/", stalledBody)
			if err != nil {
				t.Error(err)
				stalled <- 0
				return
			}
			stalled <- res.StatusCode
		}()
		began = time.Now()
		if status := <-stalled; status != http.StatusRequestTimeout || time.Since(began) > 31*time.Second {
			t.Errorf("a body that stalls ended after %v with %d", time.Since(began), status)
		}
	})
}

// TestHTTP3SlowReader checks that a response times out if the client reads nothing.
func TestHTTP3SlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan error, 1)
		w := newQUICFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, err := w.Write(make([]byte, 32<<20))
			ended <- err
		}), Options{})
		defer w.stop()
		c := w.connect(0)
		s, err := c.OpenRequestStream(t.Context())
		assert.NoError(t, err)
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://node/", nil)
		assert.NoError(t, err)
		assert.NoError(t, s.SendRequestHeader(r))
		_ = s.Close()
		began := time.Now()
		if err := <-ended; err == nil {
			t.Error("writing 32 MB to a stalled client succeeded")
		}
		if took := time.Since(began); took > 35*time.Second {
			t.Errorf("timed out after %v", took)
		}
	})
}

func TestHTTP3HeaderLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newQUICFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }), Options{})
		defer w.stop()
		c := w.connect(0)
		for size, want := range map[int]int{maxHeaderBytes / 2: http.StatusNoContent, 2 * maxHeaderBytes: http.StatusRequestHeaderFieldsTooLarge} {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://node/", nil)
			assert.NoError(t, err)
			r.Header.Set("X-Long", strings.Repeat("a", size))
			res, err := c.RoundTrip(r)
			if err != nil || res.StatusCode != want {
				t.Errorf("a header of %d bytes: %v %v, want %d", size, res, err, want)
			}
		}
	})
}

// TestHTTP3ProtocolErrors checks that a violation is counted and closes only its own connection.
func TestHTTP3ProtocolErrors(t *testing.T) {
	for name, input := range map[string]struct {
		uni  bool
		text []byte
	}{
		"DATA first":               {false, []byte{0, 3, 'a', 'b', 'c'}},
		"an HTTP/2 frame":          {false, []byte{2, 0}},
		"control without SETTINGS": {true, []byte{0, 7, 1, 0}},
		"a push stream":            {true, []byte{1, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newQUICFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "part") }), Options{})
				defer w.stop()
				good := w.connect(0)
				conn, err := w.clients[1].Dial(t.Context(), w.server, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h3"}}, &quic.Config{})
				assert.NoError(t, err)
				var s io.WriteCloser
				if input.uni {
					s, err = conn.OpenUniStreamSync(t.Context())
				} else {
					s, err = conn.OpenStreamSync(t.Context())
				}
				assert.NoError(t, err)
				_, _ = s.Write(input.text) // the result is checked below
				_ = s.Close()
				<-conn.Context().Done()
				synctest.Wait()
				if n := testutil.ToFloat64(w.faults); n != 1 {
					t.Errorf("%v faults are counted, want 1 (%v)", n, context.Cause(conn.Context()))
				}
				if _, body, err := good.do(t, http.MethodGet, "/", nil); err != nil || body != "part" {
					t.Errorf("another connection: %q %v", body, err)
				}
			})
		})
	}
}

// TestAltSvc checks that HTTP/3 is advertised only over TLS, and only if it is enabled.
func TestAltSvc(t *testing.T) {
	hello := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/wrong" {
			WriteError(w, &Error{Status: http.StatusNotFound, Message: "no"})
			return
		}
		_, _ = io.WriteString(w, "hello")
	})
	const offer = `h3=":4433"; ma=3600`
	for _, tc := range []struct {
		port   uint16
		secure bool
		want   string
	}{{4433, true, offer}, {4433, false, ""}, {0, true, ""}} {
		s := New(Options{Handler: hello, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(), HTTP3Port: tc.port})
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		assert.NoError(t, err)
		done := make(chan error, 1)
		scheme := "http://"
		if tc.secure {
			scheme = "https://"
			go func() { done <- s.ServeTLS(ln, &tls.Config{Certificates: []tls.Certificate{certificate(t, "node")}}) }()
		} else {
			go func() { done <- s.Serve(ln) }()
		}
		client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
		for _, path := range []string{"/", "/wrong"} {
			res, err := client.Get(scheme + ln.Addr().String() + path)
			assert.NoError(t, err)
			_ = res.Body.Close()
			if got := strings.Join(res.Header.Values("Alt-Svc"), "|"); got != tc.want {
				t.Errorf("%s%s with port %d: %q, want %q", scheme, path, tc.port, got, tc.want)
			}
		}
		client.CloseIdleConnections()
		if err := errors.Join(s.Shutdown(t.Context()), <-done); err != nil {
			t.Error(err)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		w := newQUICFixture(t, hello, Options{HTTP3Port: 4433})
		defer w.stop()
		res, body, err := w.connect(0).do(t, http.MethodGet, "/", nil)
		if err != nil || body != "hello" || res.Header.Get("Alt-Svc") != offer {
			t.Errorf("over HTTP/3: %q %v %v", body, res, err)
		}
	})
}

// TestHTTP3Certificates checks that the next handshake uses a renewed certificate.
func TestHTTP3Certificates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, fresh := certificate(t, "old"), certificate(t, "fresh")
		var current atomic.Pointer[tls.Certificate]
		w := newQUICFixture(t, http.NotFoundHandler(), Options{}, &tls.Config{
			MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"},
			GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return current.Load(), nil },
		})
		defer w.stop()
		for _, want := range []*tls.Certificate{&old, &fresh} {
			current.Store(want)
			state := w.connect(0).quic.ConnectionState().TLS
			if !bytes.Equal(state.PeerCertificates[0].Raw, want.Certificate[0]) {
				t.Errorf("got the certificate for %v", state.PeerCertificates[0].DNSNames)
			}
			if state.Version != tls.VersionTLS13 || state.NegotiatedProtocol != "h3" {
				t.Errorf("version %x, protocol %s", state.Version, state.NegotiatedProtocol)
			}
		}
	})
}
