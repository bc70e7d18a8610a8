package transport

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"shoal/internal/testkit/assert"
)

// visitor dials a node as an unauthenticated client.
func visitor(t testing.TB, n *node, conf *tls.Config) (*quic.Conn, error) {
	t.Helper()
	pc := socket(t, "127.0.0.1:0")
	tr := &quic.Transport{Conn: pc}
	t.Cleanup(func() {
		_ = tr.Close()
		_ = pc.Close()
	})
	conf.InsecureSkipVerify = true
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	addr, err := net.ResolveUDPAddr("udp4", n.addr)
	assert.NoError(t, err)
	return tr.Dial(ctx, addr, conf, &quic.Config{})
}

func TestPublic(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	home := prepare(t, ca, "home", func(o *Options) {
		o.Public = &tls.Config{Certificates: []tls.Certificate{*ca.issue(t, "public").cert}, NextProtos: []string{"h3"}}
		o.ServePublic = func(c *quic.Conn) {
			s, err := c.AcceptStream(c.Context())
			if err == nil {
				_, _ = io.Copy(s, s)
				_ = s.Close()
			}
			<-c.Context().Done()
		}
	})
	home.run(t)
	c, err := visitor(t, home, &tls.Config{NextProtos: []string{"h3"}})
	assert.NoError(t, err)
	s, err := c.OpenStreamSync(t.Context())
	assert.NoError(t, err)
	_, _ = s.Write([]byte("GET")) // a failure shows in the response
	_ = s.Close()
	if b, err := io.ReadAll(s); err != nil || string(b) != "GET" {
		t.Errorf("%q %v", b, err)
	}
	if _, err := visitor(t, home, &tls.Config{NextProtos: []string{"other"}}); err == nil {
		t.Error("an unknown protocol was accepted")
	}
}

// TestNoCertificate requests the cluster protocols without a certificate, alone and with a public
// protocol.
func TestNoCertificate(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	home := prepare(t, ca, "home", nil)
	home.SetPeers([]Peer{{ID: "guest"}})
	home.run(t)
	for _, protocols := range [][]string{{ALPNPeer}, {ALPNRaft}, {"h3", ALPNPeer}, {"shoal-other/1"}, nil} {
		c, err := visitor(t, home, &tls.Config{NextProtos: protocols})
		if err != nil {
			continue
		}
		select { // in TLS 1.3 the client finishes before the server has verified it
		case <-c.Context().Done():
		case <-time.After(20 * time.Second):
			t.Errorf("%v: a node without a certificate is connected", protocols)
		}
	}
	if home.Alive("guest") {
		t.Error("the guest is alive")
	}
}

// TestInvalidHello checks that a peer with a valid certificate is disconnected if it sends nothing
// or garbage.
func TestInvalidHello(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	home := prepare(t, ca, "home", nil)
	home.SetPeers([]Peer{{ID: "guest"}})
	home.run(t)
	conns := map[string]*quic.Conn{}
	for name, payload := range map[string]string{
		"nothing": "", "nonsense": "GET / HTTP/1.1\r\n\r\n", "a beat first": "\x01", "a hello without versions": "\x03\x0b\x00\x00\x00aaaaaaaa",
		"a hello that is too large": "\x03\xff\xff\x7f",
	} {
		c, err := visitor(t, home, &tls.Config{NextProtos: []string{ALPNPeer}, Certificates: []tls.Certificate{*ca.issue(t, "guest").cert}})
		assert.NoError(t, err)
		if payload != "" {
			s, err := c.OpenStreamSync(t.Context())
			assert.NoError(t, err)
			_, _ = s.Write([]byte(payload)) // only the peer's reaction matters
		}
		conns[name] = c
	}
	for name, c := range conns {
		select {
		case <-c.Context().Done():
		case <-time.After(5 * helloTimeout):
			t.Errorf("a peer that sent %s is still connected", name)
		}
	}
	if home.Alive("guest") {
		t.Error("alive without a hello")
	}
}

// TestFlood opens many connections from one address. Above the rate limit the address must be
// validated, above the connection limit it is refused, and all slots must be released.
func TestFlood(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	home := prepare(t, ca, "home", func(o *Options) {
		o.Public = &tls.Config{Certificates: []tls.Certificate{*ca.issue(t, "public").cert}, NextProtos: []string{"h3"}}
		o.ServePublic = func(c *quic.Conn) { <-c.Context().Done() }
	})
	home.guestSlots.MaxPerClient = 20
	home.run(t)
	open, refused := []*quic.Conn{}, 0
	for range 25 {
		c, err := visitor(t, home, &tls.Config{NextProtos: []string{"h3"}})
		if err != nil {
			refused++
			continue
		}
		open = append(open, c)
	}
	if len(open) != 20 || refused != 5 {
		t.Errorf("%d open, %d refused; want 20 and 5", len(open), refused)
	}
	for _, c := range open {
		_ = c.CloseWithError(0, "")
	}
	eventually.True(t, "all connection slots are released", func() bool { return home.guestSlots.InUse() == 0 })
	if _, err := visitor(t, home, &tls.Config{NextProtos: []string{"h3"}}); err != nil {
		t.Errorf("after the flood: %v", err)
	}
}
