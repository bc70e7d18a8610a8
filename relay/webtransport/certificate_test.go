package webtransport

import (
	"crypto/tls"
	"crypto/x509"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

func TestSelfSignedRenewal(t *testing.T) {
	const day = 24 * time.Hour
	var c certificates
	var previous *tls.Certificate
	now := time.Unix(0, 0)
	for _, step := range []struct {
		jump  time.Duration
		renew bool
	}{{0, true}, {20_000 * day, true}, {4 * day, false}, {day, true}, {-2 * day, true}} {
		now = now.Add(step.jump)
		cert, err := c.selfSigned(now)
		if err != nil || (cert != previous) != step.renew {
			t.Fatalf("%+v: renewed %v, error %v", step, cert != previous, err)
		}
		leaf, err := x509.ParseCertificate(cert.Certificate[0])
		assert.NoError(t, err)
		if past, left := now.Sub(leaf.NotBefore), leaf.NotAfter.Sub(now); min(past, left) < day || past+left >= 14*day {
			t.Errorf("%+v: valid since %v and for %v", step, past, left)
		}
		previous = cert
	}
}

func TestTrustedCertificate(t *testing.T) {
	trusted := &tls.Certificate{}
	c := certificates{trusted: &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return trusted, nil }}}
	for host, serverName := range map[string]string{"live.example": "live.example", "localhost": "localhost", "192.0.2.1": "", "::1": ""} {
		cert, err := c.get(&tls.ClientHelloInfo{ServerName: serverName})
		if want := host == "live.example"; err != nil || (cert == trusted) != want || (c.hash(host) == "") != want {
			t.Errorf("%s: trusted %v, hash %q, error %v", host, cert == trusted, c.hash(host), err)
		}
	}
}
