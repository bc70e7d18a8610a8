package webtransport

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"sync"
	"time"
)

// Browsers accept a certificate by its hash only if it uses ECDSA and is valid for under two weeks.
const (
	certificateLifetime = 13 * 24 * time.Hour
	// clockTolerance is how far a viewer's clock may differ from the node's.
	clockTolerance = 4 * 24 * time.Hour
)

// certificates chooses between the node's HTTPS certificate and a self-signed certificate.
type certificates struct {
	trusted *tls.Config // may be nil

	mu        sync.Mutex
	current   *tls.Certificate
	createdAt time.Time
}

// isPinned reports whether clients that connect to the given host get the self-signed certificate.
// Those clients must pin the certificate's hash.
func (c *certificates) isPinned(host string) bool {
	return c.trusted == nil || host == "" || host == "localhost" || net.ParseIP(host) != nil
}

func (c *certificates) get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if c.isPinned(hello.ServerName) {
		return c.selfSigned(time.Now())
	}
	return c.trusted.GetCertificate(hello)
}

// hash returns the SHA-256 that clients of host must pin, in hexadecimal, or "" if they get a
// publicly trusted certificate.
func (c *certificates) hash(host string) string {
	if !c.isPinned(host) {
		return ""
	}
	cert, err := c.selfSigned(time.Now())
	if err != nil {
		return "" // the handshake fails too, and the player falls back
	}
	return fmt.Sprintf("%x", sha256.Sum256(cert.Certificate[0]))
}

// selfSigned returns the self-signed certificate, and renews it when it is due. The check uses the
// wall clock, so that the certificate is also renewed after the clock jumps. That happens when a
// board without a real-time clock learns the time.
func (c *certificates) selfSigned(now time.Time) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// Keep the certificate while it is valid on every clock within clockTolerance of this one. A
	// negative age means that this clock has been set back.
	if age := now.Sub(c.createdAt); age > -time.Hour && age < certificateLifetime-2*clockTolerance {
		return c.current, nil
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("generate WebTransport key: %w", err)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Shoal"}, KeyUsage: x509.KeyUsageDigitalSignature,
		NotBefore: now.Add(-clockTolerance), NotAfter: now.Add(certificateLifetime - clockTolerance),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("create WebTransport certificate: %w", err)
	}
	c.current = &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
	c.createdAt = now.Round(0) // drops the monotonic reading, so that the age follows the wall clock
	return c.current, nil
}
