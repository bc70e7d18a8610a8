package transport

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/network/carrier"
	"shoal/internal/testkit/assert"
)

// firewalledConn drops outgoing packets while it is blocked.
type firewalledConn struct {
	net.PacketConn
	blocked *atomic.Bool
}

func (c firewalledConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if c.blocked.Load() {
		return len(b), nil
	}
	return c.PacketConn.WriteTo(b, to)
}

// webPair is a board that can dial a server over both carriers. The server cannot dial the board.
type webPair struct {
	board, server *node
	url           string
	udpBlocked    atomic.Bool
}

func startWebPair(t *testing.T, blockUDP bool) *webPair {
	t.Parallel()
	w, ca := &webPair{}, newAuthority(t)
	w.udpBlocked.Store(blockUDP)
	configure := func(o *Options) {
		o.Conn, o.LiveServices, o.BulkServices = firewalledConn{o.Conn, &w.udpBlocked}, []string{"live"}, []string{"bulk"}
	}
	w.board, w.server = prepare(t, ca, "board", configure), prepare(t, ca, "server", configure)
	web := httptest.NewServer(w.server)
	t.Cleanup(web.Close)
	w.url = "ws://" + web.Listener.Addr().String() + carrier.Path
	w.board.webURLs = func([]string) []string { return []string{w.url} }
	for _, service := range []string{"live", "bulk", "other"} {
		w.board.Handle(service, func(_ string, c net.Conn) {
			defer c.Close()
			_, _ = io.Copy(c, c)
		})
	}
	w.server.SetPeers([]Peer{{ID: "board"}})
	w.board.SetPeers([]Peer{peerOf(w.server)})
	w.server.run(t)
	w.board.run(t)
	eventually.True(t, "the nodes are connected", func() bool { return w.board.Alive("server") && w.server.Alive("board") })
	return w
}

// open opens a stream from the server, and checks which link it uses.
func (w *webPair) open(t *testing.T, service string, wantKind linkKind, wantTCP bool) *stream {
	t.Helper()
	c, err := w.server.Open(t.Context(), "board", service)
	assert.NoError(t, err)
	s := c.(*stream)
	if isTCP := carrier.IsTCP(s.link.conn); s.link.kind != wantKind || isTCP != wantTCP {
		t.Errorf("%s uses %s, TCP %v; want %s, TCP %v", service, s.link.kind.alpn(), isTCP, wantKind.alpn(), wantTCP)
	}
	checkEchoed(t, s)
	return s
}

// checkEchoed sends more than an unauthenticated peer may, and reads it back.
func checkEchoed(t *testing.T, c net.Conn) {
	t.Helper()
	b := make([]byte, 8<<10)
	for range 20 {
		_, _ = c.Write(b)
		if _, err := io.ReadFull(c, b); err != nil {
			t.Fatalf("read the echo: %v", err)
		}
	}
}

// editServer changes the board's record of the server.
func (w *webPair) editServer(edit func(*peer)) {
	p := w.board.peer("server")
	p.mu.Lock()
	defer p.mu.Unlock()
	edit(p)
}

func (w *webPair) awaitNoLanes(t *testing.T) {
	eventually.True(t, "the lanes are closed", func() bool {
		return w.server.usableLink("board", kindLive) == nil && w.server.usableLink("board", kindBulk) == nil
	})
}

func TestTCPWhileUDPIsBlocked(t *testing.T) {
	w := startWebPair(t, true)
	for service, kind := range map[string]linkKind{"live": kindLive, "bulk": kindBulk, "other": kindPeer} {
		_ = w.open(t, service, kind, true).Close()
	}
	unknown, err := w.server.Open(carrier.WithBulk(t.Context()), "board", "unknown")
	if err == nil {
		if kind := unknown.(*stream).link.kind; kind != kindBulk {
			t.Errorf("a stream that is marked as bulk uses %s", kind.alpn())
		}
		_, err = io.ReadAll(unknown)
		_ = unknown.Close()
	}
	if !errors.Is(err, ErrService) {
		t.Errorf("unknown service: %v, want ErrService", err)
	}

	dialer, acceptor := w.server.RaftLayer(), w.board.RaftLayer()
	go func() {
		if c, err := acceptor.Accept(); err == nil {
			_, _ = io.Copy(c, c)
		}
	}()
	eventually.True(t, "Raft is connected", func() bool { return w.server.Status()[0].Raft })
	c, err := dialer.Dial("board", time.Minute)
	assert.NoError(t, err)
	checkEchoed(t, c)

	w.udpBlocked.Store(false)
	w.editServer(func(p *peer) { p.triedQUICAt = time.Time{} })
	w.awaitNoLanes(t)
	w.open(t, "live", kindPeer, false)
}

func TestTCPAfterUDPFails(t *testing.T) {
	w := startWebPair(t, false)
	w.open(t, "live", kindPeer, false)
	w.udpBlocked.Store(true)
	eventually.True(t, "media uses TCP", func() bool { return w.server.Status()[0].mediaOverTCP })
	w.open(t, "live", kindLive, true)
}

func TestLossyLineMovesOnlyMedia(t *testing.T) {
	w := startWebPair(t, false)
	live, other := w.open(t, "live", kindPeer, false), w.open(t, "other", kindPeer, false)
	if live.Superseded() {
		t.Error("a stream is superseded on a clean line")
	}
	w.board.peer("server").markLossy()
	eventually.True(t, "the stream is superseded", live.Superseded)
	checkEchoed(t, live)
	moved := w.open(t, "live", kindLive, true)
	if moved.Superseded() || other.Superseded() {
		t.Error("a stream on its best carrier is superseded")
	}
	_ = moved.Close()
	w.editServer(func(p *peer) { p.lossyUntil = time.Time{} })
	w.awaitNoLanes(t)
}

func TestTCPEndsWithMembership(t *testing.T) {
	t.Parallel()
	for _, cause := range []string{"removed", "certificate"} {
		t.Run(cause, func(t *testing.T) {
			w := startWebPair(t, true)
			live := w.open(t, "live", kindLive, true)
			if cause == "removed" {
				w.server.SetPeers(nil)
			} else {
				w.server.opts.Credentials.(*credentials).now.Store(int64(24 * time.Hour))
				w.server.Reverify()
			}
			if _, err := live.Write([]byte("secret")); err == nil {
				t.Error("the stream is still open")
			}
			eventually.True(t, "the board is disconnected", func() bool { return !w.board.Alive("server") })
			if _, err := w.board.peer("server").dialTCP(t.Context(), kindLive); err == nil || cause == "removed" && !errors.Is(err, ErrNotMember) {
				t.Errorf("dial again: %v, want a rejection", err)
			}
		})
	}
}

func TestTCPRefusesUnauthenticatedClients(t *testing.T) {
	w := startWebPair(t, false)
	foreign := []tls.Certificate{*newAuthority(t).issue(t, "board").cert}
	for name, conf := range map[string]*tls.Config{
		"no protocol":       {},
		"HTTP/3":            {NextProtos: []string{"h3"}},
		"no certificate":    {NextProtos: []string{kindLive.alpn()}},
		"another cluster":   {NextProtos: []string{ALPNPeer}, Certificates: foreign},
		"no pairing offers": {NextProtos: []string{ALPNPair}},
	} {
		conf.InsecureSkipVerify = true
		if conn, err := carrier.Dial(t.Context(), []string{w.url}, conf, carrier.Limits{}); err == nil {
			// In TLS 1.3, the client finishes its handshake before the server has checked it.
			if newLink(w.board.Transport, w.board.peer("server"), kindPeer, conn, true).exchangeHellos(t.Context()) == nil {
				t.Errorf("%s: the client was accepted", name)
			}
			_ = conn.CloseWithError(codeBye, "")
		}
	}

	for range 4 * maxHandshakesPerAddr {
		ws, response, err := new(websocket.Dialer).Dial(w.url, nil)
		if err != nil {
			if response == nil || response.StatusCode != http.StatusTooManyRequests {
				t.Errorf("too many handshakes: %v, want status 429", err)
			}
			return
		}
		defer ws.Close()
	}
	t.Error("silent clients are not limited")
}

func TestAcceptorDialsLanes(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	dialer, acceptor := prepare(t, ca, "a", nil), prepare(t, ca, "b", nil)
	web := httptest.NewServer(dialer)
	t.Cleanup(web.Close)
	acceptor.webURLs = func([]string) []string { return []string{"ws://" + web.Listener.Addr().String()} }
	dialer.SetPeers([]Peer{peerOf(acceptor)})
	acceptor.SetPeers([]Peer{{ID: "a"}})
	acceptor.run(t)
	dialer.run(t)
	acceptor.peer("a").markLossy()
	eventually.True(t, "media uses TCP", func() bool { return dialer.Status()[0].mediaOverTCP })
}

func TestWithinScope(t *testing.T) {
	for _, tc := range []struct {
		bound, client, forwarded string
		want                     bool
	}{
		{"::", "203.0.113.1:1", "", true},
		{"198.51.100.1", "203.0.113.1:1", "", true},
		{"10.0.0.1", "127.0.0.1:1", "10.0.0.2", true},
		{"10.0.0.1", "203.0.113.1:1", "10.0.0.2", false},
		{"10.0.0.1", "127.0.0.1:1", "10.0.0.2, 203.0.113.1", false},
		{"10.0.0.1", "127.0.0.1:1", "10.0.0.2:50123", true},
		{"10.0.0.1", "127.0.0.1:1", "203.0.113.1:50123", false},
		{"10.0.0.1", "127.0.0.1:1", "unknown", false},
		{"100.64.0.1", "203.0.113.1:1", "", false},
		{"127.0.0.1", "10.0.0.2:1", "", false},
		{"127.0.0.1", "[::1]:1", "", true},
	} {
		r := &http.Request{RemoteAddr: tc.client, Header: http.Header{}}
		if tc.forwarded != "" {
			r.Header.Set("X-Forwarded-For", tc.forwarded)
		}
		if got := withinScope(netip.MustParseAddr(tc.bound), r); got != tc.want {
			t.Errorf("%+v: got %v", tc, got)
		}
	}
}

func TestReconnectDialsTCPAtOnce(t *testing.T) {
	board := prepare(t, newAuthority(t), "board", func(*Options) {})
	var attempts atomic.Int32
	board.webURLs = func([]string) []string {
		attempts.Add(1)
		return nil
	}
	synctest.Test(t, func(t *testing.T) {
		p := newPeer(board.Transport, "server")
		board.peers[p.id] = p
		defer delete(board.peers, p.id)
		go p.fallBackToTCP(t.Context())
		time.Sleep(time.Minute)
		synctest.Wait()
		attempts.Store(0)
		board.Reconnect(p.id)
		if synctest.Wait(); attempts.Load() != 1 {
			t.Errorf("%d attempts, want 1", attempts.Load())
		}
	})
}
