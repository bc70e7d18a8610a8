package rtmp

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func TestMain(m *testing.M) {
	if os.Getenv(envPublish) != "" {
		publishForBenchmark()
	}
	goleak.VerifyTestMain(m)
}

func TestPublish(t *testing.T) {
	h := start(t, nil)
	h.checkPublishWorks(t)
	h.checkPublishWorks(t) // the key is free again
	eventually.True(t, "all connections to close", func() bool { return h.metric(t, "shoal_ingest_connections", "") == 0 })
	if n := h.metric(t, "shoal_ingest_packets_total", "video"); n != 4 {
		t.Errorf("%v video packets were counted; want 4", n)
	}
	if n := h.metric(t, "shoal_ingest_departures_total", "goodbye"); n != 2 {
		t.Errorf("%v clean stops were counted; want 2", n)
	}
	if n := h.metric(t, "shoal_ingest_received_bytes_total", ""); n < 2*(3073+300) {
		t.Errorf("%v bytes were counted", n)
	}
}

func TestRequest(t *testing.T) {
	h := start(t, nil)
	c := dial(t, h.addr)
	c.createStream("live")
	c.command(1, "publish", 3.0, nil, goodKey+"?user=x", "live")
	r := h.session(t).request
	if r.Key != goodKey || r.Protocol != "rtmp" || r.Encoder != "raw" || r.Remote.String() != c.conn.LocalAddr().String() {
		t.Fatalf("got %+v", r)
	}
}

func TestAnnounce(t *testing.T) {
	h := start(t, nil)
	c := dial(t, h.addr)
	c.publish(goodKey)
	s := h.session(t)
	for _, kind := range []byte{18, 15} {
		body := metadata()
		if kind == 15 {
			body = append([]byte{0}, body...)
		}
		c.send(4, 0, kind, 1, body)
	}
	c.send(4, 0, 18, 1, []byte{0xff}) // is dropped
	c.sendMedia()
	s.expectMedia(t)
	s.mu.Lock()
	defer s.mu.Unlock()
	want := ingest.Announcement{Video: true, Audio: true, Width: 640, Height: 360, FrameRate: 25, VideoBitrate: 600_000, Encoder: "raw 1.0"}
	if len(s.announcements) != 2 || s.announcements[0] != want || s.announcements[1] != want {
		t.Fatalf("got %+v", s.announcements)
	}
}

func TestRefusedKeys(t *testing.T) {
	h := start(t, nil)
	first := dial(t, h.addr)
	first.publish(goodKey)
	tests := []struct {
		name, app, key string
		err            error
		code, reason   string
	}{
		{"wrong key", "live", "bad", nil, "NetStream.Publish.Denied", "unknown_key"},
		{"no key", "live", "", nil, "NetStream.Publish.Denied", "application"},
		{"path too long", "live/a", "b", nil, "NetStream.Publish.Denied", "application"},
		{"key in use", "live", goodKey, nil, "NetStream.Publish.BadName", "key_in_use"},
		{"stopping", "live", goodKey, broadcast.ErrStopping, "NetStream.Publish.Failed", "stopping"},
		{"gate fails", "live", goodKey, errors.New("disk is gone"), "NetStream.Publish.Failed", "failed"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			h.gate.mu.Lock()
			h.gate.err = tt.err
			h.gate.mu.Unlock()
			before := h.metric(t, "shoal_ingest_refused_total", tt.reason)
			c := dial(t, h.addr)
			c.createStream(tt.app)
			c.command(1, "publish", 3.0, nil, tt.key, "live")
			if code := c.code("onStatus"); code != tt.code {
				t.Errorf("response = %q; want %q", code, tt.code)
			}
			if rest, err := io.ReadAll(c.conn); err != nil || len(rest) != 0 {
				t.Errorf("read %d bytes after the response, %v", len(rest), err)
			}
			h.waitRefused(t, tt.reason, before+1)
			eventually.True(t, "a log line", func() bool { return strings.Contains(h.log.String(), "reason="+tt.reason) })
		})
	}
	first.sendMedia()
	h.session(t).expectMedia(t)
}

func TestApplication(t *testing.T) {
	h := start(t, nil)
	c := dial(t, h.addr)
	c.handshake()
	c.connect("vod")
	if code := c.code("_error"); code != "NetConnection.Connect.InvalidApp" {
		t.Fatalf("response = %q", code)
	}
	c.waitClosed()
	h.waitRefused(t, "application", 1)

	for n, app := range []string{"live/", "/live?x=y"} {
		c := dial(t, h.addr)
		c.createStream(app)
		key := goodKey + string(rune('a'+n))
		c.command(1, "publish", 3.0, nil, key, "live")
		if r := h.session(t).request; r.Key != key {
			t.Fatalf("application %q returned key %q", app, r.Key)
		}
	}
	c = dial(t, h.addr) // the whole path is the application
	c.createStream("live/" + goodKey)
	c.command(1, "publish", 3.0, nil, "", "live")
	if r := h.session(t).request; r.Key != goodKey {
		t.Fatalf("got key %q", r.Key)
	}
}

func TestBitRate(t *testing.T) {
	h := start(t, func(c *Config) { c.MaxBitRate = 64_000 }) // allows a burst of 80 KB
	c := dial(t, h.addr)
	c.publish(goodKey)
	s := h.session(t)
	c.setChunk(60000)
	c.send(6, 0, 9, 1, avcParameters)
	c.send(6, 0, 9, 1, avcFrame(50_000)) // one keyframe fits in the burst
	s.next(t)
	s.next(t)
	for c.tryWrite(inChunks(c.chunk, 6, 0, 9, 1, avcFrame(10_000), true)) == nil {
		if h.metric(t, "shoal_ingest_refused_total", "bit_rate") == 1 {
			break
		}
	}
	s.waitClosed(t, broadcast.Expelled)
	h.checkPublishWorks(t)
}

func TestConnectionLimit(t *testing.T) {
	h := start(t, func(c *Config) { c.MaxConnections, c.MaxPending, c.MaxPendingPerAddress = 4, 3, 2 })
	from := func(ip string) *client { return dialFrom(t, h.addr, &net.TCPAddr{IP: net.ParseIP(ip)}) }
	a := from("127.0.0.1")
	a.handshake()
	b := from("127.0.0.1")
	b.handshake()
	from("127.0.0.1").waitClosed()
	h.waitRefused(t, "too_many_from_address", 1)

	d := from("127.0.0.2")
	d.handshake()
	from("127.0.0.3").waitClosed()
	h.waitRefused(t, "too_many_pending", 1)

	a.conn.Close() // makes room
	eventually.True(t, "room", func() bool { return h.metric(t, "shoal_ingest_connections", "") == 2 })
	e := from("127.0.0.1")
	e.publish(goodKey) // an encoder that publishes does not count
	f := from("127.0.0.1")
	f.handshake()
	from("127.0.0.4").waitClosed()
	h.waitRefused(t, "too_many", 1)
}

// TestEviction fills the server with unauthenticated clients. An encoder gets in once their grace
// period ends.
func TestEviction(t *testing.T) {
	for _, address := range []string{"127.0.0.1", "127.0.0.2"} {
		h := start(t, func(c *Config) { c.MaxPending, c.MaxPendingPerAddress = 2, 2 })
		first := dial(t, h.addr)
		first.handshake()
		second := dial(t, h.addr)
		second.handshake()
		var c *client
		eventually.True(t, "a free slot", func() bool {
			c = dialFrom(t, h.addr, &net.TCPAddr{IP: net.ParseIP(address)})
			return c.tryHandshake() == nil
		})
		first.waitClosed()
		h.waitRefused(t, "evicted", 1)
		c.createStreamNow("live")
		c.command(1, "publish", 3.0, nil, goodKey, "live")
		h.session(t)
	}
}

// flakyListener fails Accept a number of times.
type flakyListener struct {
	net.Listener
	failures int
}

func (f *flakyListener) Accept() (net.Conn, error) {
	if f.failures > 0 {
		f.failures--
		return nil, errors.New("too many open files")
	}
	return f.Listener.Accept()
}

func TestAcceptErrors(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	h := serve(t, &flakyListener{Listener: l, failures: 3}, nil)
	h.checkPublishWorks(t)
	if n := strings.Count(h.log.String(), "too many open files"); n != 3 {
		t.Errorf("%d failures were logged; want 3", n)
	}
}

func TestServeEnds(t *testing.T) {
	s := New(DefaultConfig(), newGate().open, slog.New(slog.DiscardHandler), nil)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	l.Close()
	if err := s.Serve(l); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Serve of a closed listener returned %v", err)
	}
	if err := s.Shutdown(context.Background()); err != nil {
		t.Error(err)
	}
	if err := s.Serve(l); err != nil {
		t.Errorf("Serve after Shutdown returned %v", err)
	}
}

func TestShutdownGivesUp(t *testing.T) {
	h := start(t, nil)
	c := dial(t, h.addr)
	c.publish(goodKey)
	s := h.session(t)
	busy, release := make(chan struct{}), make(chan struct{})
	s.mu.Lock()
	s.hold = func(ingest.Packet) error { close(busy); <-release; return nil }
	s.mu.Unlock()
	c.send(6, 0, 9, 1, avcParameters)
	<-busy
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := h.Shutdown(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("Shutdown returned %v", err)
	}
	close(release)
	s.waitClosed(t, broadcast.Expelled)
}

// TestTLS publishes over rtmps.
func TestTLS(t *testing.T) {
	web := httptest.NewUnstartedServer(nil) // has a certificate for tests
	web.StartTLS()
	defer web.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	h := serve(t, tls.NewListener(l, &tls.Config{Certificates: web.TLS.Certificates}), nil)
	c := dial(t, h.addr)
	c.conn = tls.Client(c.conn, &tls.Config{InsecureSkipVerify: true})
	c.publish(goodKey)
	s := h.session(t)
	c.sendMedia()
	s.expectMedia(t)
	refused := dial(t, h.addr)
	refused.conn = tls.Client(refused.conn, &tls.Config{InsecureSkipVerify: true})
	refused.createStream("live")
	refused.command(1, "publish", 3.0, nil, "bad", "live")
	if code := refused.code("onStatus"); code != "NetStream.Publish.Denied" {
		t.Errorf("response = %q", code)
	}
	refused.waitClosed()
}

func TestWrongKeysAreThrottled(t *testing.T) {
	const delay = time.Second
	h := start(t, func(c *Config) { c.PublishTimeout = time.Minute })
	// An address gains less than a fifth of a guess while one is answered without the delay, so it
	// runs out however slow the machine is.
	for guesses, took := 0, time.Duration(0); took < delay; guesses++ {
		if guesses == 20 {
			t.Fatalf("%d wrong keys were answered without a delay", guesses)
		}
		c, began := dial(t, h.addr), time.Now()
		c.createStream("live")
		c.command(1, "publish", 3.0, nil, "guess", "live")
		if code := c.code("onStatus"); code != codeDenied {
			t.Fatalf("guess %d: got %q, want %q", guesses, code, codeDenied)
		}
		took = time.Since(began)
		c.conn.Close()
		h.waitRefused(t, "unknown_key", float64(guesses+1))
	}

	// An encoder at another address is not delayed, however often it reconnects.
	for range 15 {
		c, began := dialFrom(t, h.addr, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}), time.Now()
		c.publish(goodKey)
		testenv.Within(t, "publishing from another address", time.Since(began), delay/2)
		c.conn.Close()
		h.session(t).waitClosed(t, broadcast.Lost)
	}
	h.checkPublishWorks(t) // from the guesser's address
}
