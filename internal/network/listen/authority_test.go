package listen

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// sharedSecrets returns the secret store that an instance's nodes share.
func sharedSecrets() SharedSecretFunc {
	known := map[string]string{}
	return func(name, generated string) (string, error) {
		if known[name] == "" {
			known[name] = generated
		}
		return known[name], nil
	}
}

func newTestCA(t *testing.T, c *fakeClock, hosts ...string) *localCA {
	t.Helper()
	return &localCA{
		dir: filepath.Join(t.TempDir(), "tls"), hosts: hosts, sharedSecret: sharedSecrets(), now: c.now, log: slog.New(slog.DiscardHandler),
		addrs: func() ([]net.Addr, error) {
			return []net.Addr{
				&net.IPNet{IP: net.IPv4(127, 0, 0, 1), Mask: net.CIDRMask(8, 32)},
				&net.IPNet{IP: net.IPv4(192, 168, 7, 9), Mask: net.CIDRMask(24, 32)},
				&net.IPNet{IP: net.IPv4(203, 0, 113, 5), Mask: net.CIDRMask(24, 32)},
			}, nil
		},
	}
}

func mustLeaf(t *testing.T, c *fakeClock) *x509.Certificate {
	t.Helper()
	l, err := newTestCA(t, c).load()
	assert.NoError(t, err)
	return l.cert.Leaf
}

func trust(t *testing.T, a *localCA) *x509.CertPool {
	t.Helper()
	text, err := os.ReadFile(a.path("ca.pem"))
	assert.NoError(t, err)
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		t.Fatal("ca.pem holds no certificate")
	}
	return pool
}

func TestLocalCA(t *testing.T) {
	c := newFakeClock()
	a := newTestCA(t, c, "live.example.org", "198.51.100.7", "localhost")
	l, err := a.load()
	assert.NoError(t, err)
	roots := trust(t, a)
	verify := func(leaf *x509.Certificate, name string, at time.Time) error {
		_, err := leaf.Verify(x509.VerifyOptions{DNSName: name, Roots: roots, CurrentTime: at})
		return err
	}
	for _, tc := range []struct {
		name string
		ok   bool
	}{
		{"localhost", true},
		{"127.0.0.1", true},
		{"192.168.7.9", true},
		{"live.example.org", true},
		{"198.51.100.7", true},
		{"203.0.113.5", false}, // a public address that nobody configured
		{"bank.example", false},
	} {
		if err := verify(l.cert.Leaf, tc.name, c.now()); (err == nil) != tc.ok {
			t.Errorf("as %s: %v", tc.name, err)
		}
	}
	if info, err := os.Stat(a.path("server-key.pem")); err != nil || info.Mode() != 0o600 {
		t.Errorf("the key: %v %v", info.Mode(), err)
	}

	t.Run("a stolen key cannot certify other hosts", func(t *testing.T) {
		ca, _, err := a.loadCA()
		assert.NoError(t, err)
		for _, forged := range []altNames{
			{dns: []string{"bank.example"}}, {ips: []net.IP{net.IPv4(8, 8, 8, 8)}}, {dns: []string{"notlive.example.org"}},
		} {
			thief := newTestCA(t, c)
			assert.NoError(t, os.MkdirAll(thief.dir, 0o700))
			leaf, err := thief.issue(ca, forged)
			assert.NoError(t, err)
			invalid := x509.CertificateInvalidError{}
			if err := verify(leaf.Leaf, "", c.now()); !errors.As(err, &invalid) || invalid.Reason != x509.CANotAuthorizedForThisName {
				t.Errorf("%v: %v; want it refused by the constraints", forged, err)
			}
		}
	})
	t.Run("a restart reuses the certificate", func(t *testing.T) {
		again, err := a.load()
		if err != nil || !again.cert.Leaf.Equal(l.cert.Leaf) {
			t.Errorf("the certificate changed: %v", err)
		}
		if l.stale() {
			t.Error("a new certificate is already stale")
		}
	})
	t.Run("renewed after half its lifetime", func(t *testing.T) {
		old := c.now()
		defer func() { c.advance(old.Sub(c.now())) }()
		c.advance(leafLifetime / 2)
		if !l.stale() {
			t.Error("not stale")
		}
		fresh, err := a.load()
		if err != nil || fresh.cert.Leaf.Equal(l.cert.Leaf) {
			t.Errorf("the same certificate: %v", err)
		}
		if err := verify(fresh.cert.Leaf, "localhost", c.now().Add(leafLifetime-time.Hour)); err != nil {
			t.Error(err)
		}
	})
	t.Run("new addresses are added and old ones kept", func(t *testing.T) {
		a := newTestCA(t, c)
		l, err := a.load()
		assert.NoError(t, err)
		a.addrs = func() ([]net.Addr, error) { return nil, nil }
		if l.stale() {
			t.Error("stale when an address went away")
		}
		a.addrs = func() ([]net.Addr, error) {
			return []net.Addr{&net.IPNet{IP: net.IPv4(10, 1, 2, 3), Mask: net.CIDRMask(8, 32)}}, nil
		}
		if !l.stale() {
			t.Error("not stale with a new address")
		}
		l, err = a.load()
		if err != nil || l.cert.Leaf.VerifyHostname("10.1.2.3") != nil || l.stale() {
			t.Errorf("with the new address: %v", err)
		}
		a.addrs = func() ([]net.Addr, error) { return nil, errors.New("no netlink") }
		if l.stale() {
			t.Error("stale when the addresses cannot be known")
		}
	})
}

func TestLocalCAWithoutClock(t *testing.T) {
	c := &fakeClock{at: time.Unix(100, 0)}
	a := newTestCA(t, c)
	l, err := a.load()
	assert.NoError(t, err)
	if _, err := l.cert.Leaf.Verify(x509.VerifyOptions{DNSName: "localhost", Roots: trust(t, a), CurrentTime: caNotBefore.AddDate(0, 1, 0)}); err != nil {
		t.Error(err)
	}
	c.advance(time.Since(time.Unix(0, 0))) // the clock is set to years after the certificate expired
	if !l.stale() {
		t.Error("the certificate of 1970 is still served")
	}
}

func TestLocalCAAfterClockIsSetBack(t *testing.T) {
	c := newFakeClock()
	l, err := newTestCA(t, c).load()
	assert.NoError(t, err)
	if c.advance(-40 * 24 * time.Hour); !l.stale() {
		t.Error("a certificate that is not valid yet is still served")
	}
	if c.advance(-50 * 365 * 24 * time.Hour); l.stale() {
		t.Error("a clock that was never set replaces the certificate")
	}
}

// TestLocalCAIsShared checks that all nodes, including a restored one, use the same CA.
func TestLocalCAIsShared(t *testing.T) {
	c, shared := newFakeClock(), sharedSecrets()
	var first *x509.CertPool
	for _, tc := range []struct {
		name  string
		hosts []string
		same  bool
	}{
		{"first node", []string{"a.example", "b.example"}, true},
		{"another node", []string{"b.example", "a.example"}, true},
		{"other hosts", []string{"c.example"}, false},
	} {
		a := newTestCA(t, c, tc.hosts...)
		a.sharedSecret = shared
		l, err := a.load()
		assert.NoError(t, err)
		if first == nil {
			first = trust(t, a)
		}
		if _, err := l.cert.Leaf.Verify(x509.VerifyOptions{DNSName: tc.hosts[0], Roots: first, CurrentTime: c.now()}); (err == nil) != tc.same {
			t.Errorf("%s: %v", tc.name, err)
		}
	}
}

func TestUnusableLocalCA(t *testing.T) {
	c := newFakeClock()
	t.Run("no shared CA yet", func(t *testing.T) {
		a, shared := newTestCA(t, c), sharedSecrets()
		a.sharedSecret = func(string, string) (string, error) { return "", fs.ErrInvalid }
		local, err := a.load()
		if err != nil || !local.stale() {
			t.Fatalf("no temporary certificate: %v", err)
		}
		a.sharedSecret = shared
		l, err := a.load()
		if err != nil || l.stale() {
			t.Fatalf("later: %v", err)
		}
		if _, err := l.cert.Leaf.Verify(x509.VerifyOptions{DNSName: "localhost", Roots: trust(t, a), CurrentTime: c.now()}); err != nil {
			t.Error(err)
		}
	})
	t.Run("the node's own certificate is damaged", func(t *testing.T) {
		a := newTestCA(t, c)
		l, err := a.load()
		assert.NoError(t, err)
		assert.NoError(t, os.WriteFile(a.path("server.pem"), nil, 0o644))
		again, err := a.load()
		if err != nil || again.cert.Leaf.Equal(l.cert.Leaf) {
			t.Errorf("got %v", err)
		}
	})
}

func TestHandshakeWithTheLocalCA(t *testing.T) {
	data := t.TempDir()
	cfg, err := TLSConfig{LocalCA: true}.ServerTLS(data, sharedSecrets(), slog.New(slog.DiscardHandler))
	assert.NoError(t, err)
	l, err := tls.Listen("tcp", "127.0.0.1:0", cfg)
	assert.NoError(t, err)
	defer l.Close()
	served := make(chan error, 1)
	go func() {
		c, err := l.Accept()
		if err == nil {
			err = c.(*tls.Conn).Handshake()
			c.Close()
		}
		served <- err
	}()
	a := &localCA{dir: filepath.Join(data, "tls")}
	c, err := tls.Dial("tcp", l.Addr().String(), &tls.Config{RootCAs: trust(t, a), NextProtos: []string{"http/1.1", "h2"}})
	assert.NoError(t, err)
	defer c.Close()
	if s := c.ConnectionState(); s.Version != tls.VersionTLS13 || s.NegotiatedProtocol != "h2" {
		t.Errorf("negotiated %x, %q", s.Version, s.NegotiatedProtocol)
	}
	if err := <-served; err != nil {
		t.Error(err)
	}
}

func TestValidate(t *testing.T) {
	for _, tc := range []struct {
		name string
		cfg  TLSConfig
		want []string // part of each error
	}{
		{"off", TLSConfig{}, nil},
		{"files", TLSConfig{Cert: "c", Key: "k"}, nil},
		{"local", TLSConfig{LocalCA: true, Hosts: []string{"a-b.example", "x", "10.0.0.1", "2001:db8::1"}}, nil},
		{"both", TLSConfig{LocalCA: true, Cert: "c", Key: "k"}, []string{"cannot be combined"}},
		{"half", TLSConfig{Cert: "c"}, []string{"key is required"}},
		{
			"other half",
			TLSConfig{Key: "k", Hosts: []string{"https://x", "A.example", "a..b", "-a", "x:80", "fe80::1%eth0", "*.x", ""}},
			[]string{"cert is required", `"https://x"`, `"A.example"`, `"a..b"`, `"-a"`, `"x:80"`, `"fe80::1%eth0"`, `"*.x"`, `""`},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var got []string
			if err := tc.cfg.Validate(); err != nil {
				got = strings.Split(err.Error(), "\n")
			}
			if len(got) != len(tc.want) {
				t.Fatalf("got %q, want %q", got, tc.want)
			}
			for i, want := range tc.want {
				if !strings.Contains(got[i], want) {
					t.Errorf("got %q, want %q in it", got[i], want)
				}
			}
			if enabled := tc.cfg.Enabled(); enabled == (tc.name == "off" || tc.name == "other half") {
				t.Errorf("enabled: %v", enabled)
			}
		})
	}
}
