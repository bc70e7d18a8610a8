package acme

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
)

// startDNS starts a DNS server that resolves every name to loopback.
func startDNS(t *testing.T) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0") // Pebble queries over TCP
	assert.NoError(t, err)
	started, done := make(chan struct{}), make(chan error, 1)
	s := &dns.Server{Listener: l, NotifyStartedFunc: func() { close(started) }, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		a := new(dns.Msg).SetReply(q)
		if q.Question[0].Qtype == dns.TypeA {
			a.Answer = append(a.Answer, &dns.A{
				Hdr: dns.RR_Header{Name: q.Question[0].Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.IPv4(127, 0, 0, 1),
			})
		}
		_ = w.WriteMsg(a)
	})}
	go func() { done <- s.ActivateAndServe() }()
	<-started
	t.Cleanup(func() {
		_ = s.Shutdown()
		<-done
	})
	return l.Addr().String()
}

// startPebble starts a Pebble CA that validates on the given ports. It returns the directory URL
// and the root certificate file.
func startPebble(t *testing.T, httpPort, tlsPort int) (directory, roots string) {
	t.Helper()
	dir := t.TempDir()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NoError(t, err)
	leaf := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "directory"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, leaf, leaf, &key.PublicKey, key)
	assert.NoError(t, err)
	raw, err := x509.MarshalPKCS8PrivateKey(key)
	assert.NoError(t, err)
	file := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		assert.NoError(t, os.WriteFile(path, content, 0o600))
		return path
	}
	roots = file("cert.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	at := foreign.FreeAddress(t)
	config, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": at, "certificate": roots, "privateKey": file("key.pem", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: raw})),
		"httpPort": httpPort, "tlsPort": tlsPort, "profiles": map[string]any{"default": map[string]any{"description": "d", "validityPeriod": 7776000}},
	}})
	assert.NoError(t, err)
	c := exec.Command(foreign.Tool(t, "pebble@v2.10.0"), "-config", file("config.json", config), "-dnsserver", startDNS(t))
	c.Env = append(os.Environ(), "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0")
	foreign.Start(t, c, foreign.ListeningProbe(at), 20*time.Second)
	return "https://" + at + "/dir", roots
}

// host is a node's HTTP and HTTPS servers, with certificates from a Manager.
type host struct {
	m           *Manager
	http, https net.Listener
}

// TestPebble obtains a certificate for two nodes with shared state. One orders it, either can
// answer the challenge, and both serve it.
func TestPebble(t *testing.T) {
	for _, challenge := range []string{"http-01", "tls-alpn-01"} {
		t.Run(challenge, func(t *testing.T) {
			state, ctx := fsmtest.New(t, Register), t.Context()
			var hosts [2]host
			for i := range hosts {
				for _, l := range []*net.Listener{&hosts[i].http, &hosts[i].https} {
					var err error
					*l, err = net.Listen("tcp", "127.0.0.1:0")
					assert.NoError(t, err)
				}
			}
			port := func(l net.Listener) int { return l.Addr().(*net.TCPAddr).Port }
			// The CA always connects to the second node.
			directory, roots := startPebble(t, port(hosts[1].http), port(hosts[1].https))
			for i := range hosts {
				m, err := New(Config{
					Directory: directory, Roots: roots, Email: "root@example.org", Hosts: []string{"live.example.org"},
					HTTPPort: port(hosts[i].http), HTTPSPort: port(hosts[i].https),
				}, state, state, slog.New(slog.DiscardHandler))
				assert.NoError(t, err)
				t.Cleanup(m.Close)
				hosts[i].m = m
				m.issuer.DisableHTTPChallenge = challenge != "http-01"
				m.issuer.DisableTLSALPNChallenge = challenge != "tls-alpn-01"
				answer := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "the page") })
				for _, s := range []struct {
					server *http.Server
					l      net.Listener
				}{{&http.Server{Handler: m.HTTPChallengeHandler(answer)}, hosts[i].http}, {&http.Server{Handler: answer, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0)}, tls.NewListener(hosts[i].https, m.TLSConfig())}} {
					done := make(chan struct{})
					go func() {
						_ = s.server.Serve(s.l)
						close(done)
					}()
					t.Cleanup(func() {
						_ = s.server.Close()
						<-done
					})
				}
			}
			run(t, hosts[0].m)
			first := leaf(ctx, t, hosts[0].https.Addr().String())
			run(t, hosts[1].m)
			if second := leaf(ctx, t, hosts[1].https.Addr().String()); !second.Equal(first) {
				t.Error("the nodes serve different certificates")
			}
			res, err := http.Get("http://" + hosts[1].http.Addr().String() + "/")
			assert.NoError(t, err)
			page, err := io.ReadAll(res.Body)
			_ = res.Body.Close()
			http.DefaultClient.CloseIdleConnections()
			if err != nil || string(page) != "the page" {
				t.Errorf("non-challenge request: %q, %v", page, err)
			}
		})
	}
}

// leaf waits until an address serves a certificate for the host, and returns it.
func leaf(ctx context.Context, t *testing.T, address string) *x509.Certificate {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, 40*time.Second)
	defer cancel()
	for {
		d := tls.Dialer{Config: &tls.Config{ServerName: "live.example.org", InsecureSkipVerify: true}} // Pebble generates its root at startup
		c, err := d.DialContext(ctx, "tcp", address)
		if err == nil {
			l := c.(*tls.Conn).ConnectionState().PeerCertificates[0]
			_ = c.Close()
			if err := l.VerifyHostname("live.example.org"); err != nil {
				t.Error(err)
			}
			return l
		}
		select {
		case <-ctx.Done():
			t.Fatalf("no certificate: %v", err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func TestInvalidRoots(t *testing.T) {
	path := filepath.Join(t.TempDir(), "roots.pem")
	assert.NoError(t, os.WriteFile(path, []byte("no certificate"), 0o600))
	for _, roots := range []string{path, path + "x"} {
		if _, err := New(Config{Roots: roots}, nil, nil, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), "root certificates") {
			t.Errorf("%s: %v", roots, err)
		}
	}
}
