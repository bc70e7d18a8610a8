package transport

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"shoal/internal/network/carrier"
	"shoal/internal/testkit/assert"
)

func TestJoin(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	exported := make(chan []byte, 1)
	from := make(chan string, 1)
	home := prepare(t, ca, "home", func(o *Options) {
		o.Join = func(c JoinConn) {
			defer func() { _ = c.Close() }()
			key, err := c.Export("shoal join", 32)
			if err != nil {
				t.Error(err)
			}
			exported <- key
			from <- c.RemoteAddr().String()
			b, err := io.ReadAll(c)
			if err != nil {
				t.Error(err)
			}
			if _, err := c.Write(append([]byte("welcome "), b...)); err != nil {
				t.Error(err)
			}
		}
	})
	home.run(t)
	pc := socket(t, "127.0.0.1:0")
	defer func() { _ = pc.Close() }()

	refusal := errors.New("not the digest of the token")
	if _, err := DialJoin(t.Context(), pc, home.addr, func([][]byte) error { return refusal }); err == nil || !strings.Contains(err.Error(), refusal.Error()) {
		t.Errorf("join with an untrusted server: %v", err)
	}
	c, err := DialJoin(t.Context(), pc, home.addr, func(raw [][]byte) error {
		cert, err := x509.ParseCertificate(raw[len(raw)-1])
		if err != nil {
			return err
		}
		if !bytes.Equal(cert.RawSubjectPublicKeyInfo, ca.cert.RawSubjectPublicKeyInfo) {
			return errors.New("another CA")
		}
		return nil
	})
	assert.NoError(t, err)
	_, err = io.WriteString(c, "a node")
	assert.NoError(t, err)
	assert.NoError(t, c.CloseWrite())
	b, err := io.ReadAll(c)
	if err != nil || string(b) != "welcome a node" {
		t.Errorf("%q %v", b, err)
	}
	key, err := c.Export("shoal join", 32)
	if err != nil || !bytes.Equal(key, <-exported) {
		t.Errorf("the ends export different keys: %v", err)
	}
	if got := <-from; got != pc.LocalAddr().String() {
		t.Errorf("joined from %s, want %s", got, pc.LocalAddr())
	}
	_ = c.Close()
	if err := pc.SetReadDeadline(time.Now().Add(time.Hour)); err != nil {
		t.Errorf("the socket was closed: %v", err)
	}
}

// TestJoinLimits exceeds the limits on connections per address and on request size.
func TestJoinLimits(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	read := make(chan error, 64)
	home := prepare(t, ca, "home", func(o *Options) {
		o.Join = func(c JoinConn) {
			_, _ = c.Write([]byte("x")) // tells the client that it was admitted
			_, err := io.Copy(io.Discard, c)
			read <- err
			_ = c.Close()
		}
	})
	home.run(t)
	var mu sync.Mutex
	refused, open := 0, []JoinConn{}
	var wg sync.WaitGroup
	for range maxJoinsPerAddr + 3 {
		pc := socket(t, "127.0.0.1:0")
		defer func() { _ = pc.Close() }()
		wg.Go(func() {
			c, err := DialJoin(context.Background(), pc, home.addr, func([][]byte) error { return nil })
			if err != nil { // refused already
				mu.Lock()
				defer mu.Unlock()
				refused++
				return
			}
			_, _ = c.Write([]byte("x")) // the read reports a refusal
			_, err = c.Read(make([]byte, 1))
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				open = append(open, c)
				return
			}
			refused++
			_ = c.Close()
		})
	}
	wg.Wait()
	if refused != 3 || len(open) != maxJoinsPerAddr {
		t.Fatalf("%d refused, %d open; want 3 and %d", refused, len(open), maxJoinsPerAddr)
	}
	if _, err := open[0].Write(make([]byte, maxJoinBytes+1)); err != nil {
		t.Error(err)
	}
	if err := <-read; err == nil || !strings.Contains(err.Error(), "more than") {
		t.Errorf("oversized request: %v", err)
	}
	for _, c := range open {
		_ = c.Close()
	}
}

// TestNoJoin covers a node that accepts no joins, and one without a certificate.
func TestNoJoin(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	for name, change := range map[string]func(*Options){
		"joins disabled": func(*Options) {},
		"has no cluster": func(o *Options) { o.Credentials, o.Join = &credentials{}, func(c JoinConn) { _ = c.Close() } },
	} {
		t.Run(name, func(t *testing.T) {
			home := prepare(t, ca, "home", change)
			home.run(t)
			pc := socket(t, "127.0.0.1:0")
			defer func() { _ = pc.Close() }()
			c, err := DialJoin(t.Context(), pc, home.addr, func([][]byte) error { return nil })
			if err == nil {
				_ = c.Close()
				t.Error("joined")
			}
		})
	}
}

var _ net.Conn = JoinConn(nil)

func TestJoinThroughProxyWithHTTP3(t *testing.T) {
	t.Parallel()
	home := prepare(t, newAuthority(t), "home", func(o *Options) { o.Join = func(JoinConn) {} })
	home.run(t)
	web := httptest.NewTLSServer(home)
	defer web.Close()
	proxy := &quic.Transport{Conn: socket(t, "127.0.0.1:0")}
	defer proxy.Conn.Close()
	defer proxy.Close()
	h3, err := proxy.Listen(&tls.Config{Certificates: web.TLS.Certificates, NextProtos: []string{"h3"}}, nil)
	assert.NoError(t, err)
	defer h3.Close()
	client := &quic.Transport{Conn: socket(t, "127.0.0.1:0")}
	defer client.Conn.Close()
	defer client.Close()
	dial := func(alpn string) (carrier.Conn, error) {
		urls := []string{"wss://" + web.Listener.Addr().String() + carrier.Path}
		conf := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{alpn}}
		return dialEitherCarrier(t.Context(), client, []net.Addr{h3.Addr()}, urls, conf)
	}

	conn, err := dial(ALPNJoin)
	assert.NoError(t, err)
	_ = conn.CloseWithError(codeBye, "")
	if _, err := dial(ALPNPair); !errors.Is(err, carrier.ErrHandshake) {
		t.Errorf("pairing with a node that is not waiting: %v, want the node's own refusal", err)
	}
}
