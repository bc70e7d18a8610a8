package listen

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"shoal/internal/sys/atomicfile"
)

const (
	// leafLifetime is the validity period of the node's certificate. Browsers reject more than 825
	// days, even from a user-installed CA.
	leafLifetime = 180 * 24 * time.Hour
	clockSkew    = time.Hour // how far the clock of a viewer's device may be behind
)

// CAFile is the path, within the data directory, of the local CA certificate that viewers'
// devices must trust.
const CAFile = "tls/ca.pem"

// The CA's validity period. caNotBefore is also the earliest time assumed on a machine without a
// hardware clock.
var (
	caNotBefore = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)
	caExpiry    = caNotBefore.AddDate(20, 0, 0)
)

// SharedSecretFunc gets or creates a cluster-wide secret. It returns the value that is stored under
// name. If there is none, it stores and returns created.
type SharedSecretFunc func(name, created string) (string, error)

// localCA is the local certificate authority (CA) that issues this node's certificate. All nodes of
// an instance share one CA. Its directory contains:
//
//	ca.pem          the CA certificate, to install on viewers' devices
//	server.pem      the node's certificate
//	server-key.pem  the node's key, mode 0600
//
// Name constraints (RFC 5280, section 4.2.1.10) restrict the CA to local networks and the
// configured hosts, so that a stolen key cannot be used to impersonate other sites.
type localCA struct {
	dir          string
	hosts        []string
	sharedSecret SharedSecretFunc
	now          func() time.Time
	addrs        func() ([]net.Addr, error)
	log          *slog.Logger

	aliases func() []string // may be nil
}

func (a *localCA) path(name string) string { return filepath.Join(a.dir, name) }

// clampedNow returns the current time, but never a time before the CA is valid.
func (a *localCA) clampedNow() time.Time {
	if now := a.now(); now.After(caNotBefore) {
		return now
	}
	return caNotBefore.Add(clockSkew)
}

// load returns the node's stored certificate. It issues a new certificate if the stored one is
// missing, is past half its lifetime, or lacks one of the node's current names or addresses.
func (a *localCA) load() (*loadedCert, error) {
	if err := os.MkdirAll(a.dir, 0o700); err != nil {
		return nil, fmt.Errorf("create local CA directory: %w", err)
	}
	ca, isShared, err := a.loadCA()
	if err != nil {
		return nil, err
	}
	wanted, err := a.wantedNames()
	if err != nil {
		return nil, err
	}
	if leaf := a.loadStored(ca.Leaf, wanted); leaf != nil {
		return a.withStaleCheck(leaf, ca.Leaf, isShared), nil
	}
	leaf, err := a.issue(ca, wanted)
	if err != nil {
		return nil, fmt.Errorf("issue certificate from local CA: %w", err)
	}
	return a.withStaleCheck(leaf, ca.Leaf, isShared), nil
}

// withStaleCheck pairs leaf with a check that reports when to replace it. The certificate is stale
// if its CA is a temporary one that the cluster does not share (see loadCA), if its CA was
// replaced, or if it is no longer usable. If the node's names cannot be listed, it is kept.
func (a *localCA) withStaleCheck(leaf *tls.Certificate, ca *x509.Certificate, isShared bool) *loadedCert {
	return &loadedCert{cert: leaf, stale: func() bool {
		wanted, err := a.wantedNames()
		return err == nil && (!isShared || !a.isUsable(leaf.Leaf, wanted) || a.isReplaced(ca))
	}}
}

// isReplaced reports whether the cluster now has another CA, for example because a node was stolen.
func (a *localCA) isReplaced(ca *x509.Certificate) bool {
	current, isShared, err := a.loadCA()
	return err == nil && isShared && !current.Leaf.Equal(ca)
}

// isUsable reports whether leaf covers all wanted names and is in the first half of its lifetime.
func (a *localCA) isUsable(leaf *x509.Certificate, wanted altNames) bool {
	half := leaf.NotBefore.Add(leaf.NotAfter.Sub(leaf.NotBefore) / 2)
	// A certificate that is not valid yet was issued while the clock was ahead. This can be
	// detected only if the clock has been set.
	premature := a.now().After(caNotBefore) && a.now().Before(leaf.NotBefore)
	return wanted.coveredBy(leaf) && a.clampedNow().Before(half) && !premature
}

// loadStored returns the certificate on disk, or nil if it is missing or unsuitable. The cause does
// not matter, because issuing a new certificate is cheap.
func (a *localCA) loadStored(ca *x509.Certificate, wanted altNames) *tls.Certificate {
	leaf, err := tls.LoadX509KeyPair(a.path("server.pem"), a.path("server-key.pem"))
	if err != nil {
		return nil
	}
	if leaf.Leaf.CheckSignatureFrom(ca) != nil || !a.isUsable(leaf.Leaf, wanted) {
		return nil
	}
	return &leaf
}

// loadCA returns the CA for the configured hosts. Each set of hosts has its own CA, because of the
// name constraints. If the cluster cannot agree on a CA yet, loadCA returns a temporary, unshared
// CA, because a browser warning is better than a node that does not start. A shared CA's
// certificate is also written to ca.pem, unless that file is up to date.
func (a *localCA) loadCA() (_ *tls.Certificate, isShared bool, _ error) {
	// Always create a CA as a candidate. sharedSecret stores it only if the cluster has none yet, and
	// otherwise returns the existing one.
	created, err := a.createCA()
	if err != nil {
		return nil, false, fmt.Errorf("create local CA: %w", err)
	}
	hosts := slices.Compact(slices.Sorted(slices.Values(a.hosts)))
	text, err := a.sharedSecret(strings.Join(append([]string{"tls.ca"}, hosts...), " "), created)
	if err != nil {
		a.log.Warn("cannot share the local CA with the cluster yet; using this node's own CA, which browsers may not trust", "error", err)
		text = created
	}
	isShared = err == nil
	ca, err := tls.X509KeyPair([]byte(text), []byte(text)) // text holds the certificate and the key
	if err != nil {
		return nil, false, fmt.Errorf("read local CA: %w", err)
	}
	if !isShared {
		return &ca, false, nil
	}
	public := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Certificate[0]})
	if stored, err := os.ReadFile(a.path("ca.pem")); err == nil && bytes.Equal(stored, public) {
		return &ca, true, nil
	}
	if err := atomicfile.Write(a.path("ca.pem"), public, 0o644); err != nil {
		return nil, false, fmt.Errorf("write local CA certificate: %w", err)
	}
	a.log.Info("install the local CA certificate on viewers' devices", "file", a.path("ca.pem"))
	return &ca, true, nil
}

// createCA creates a CA and returns its certificate and key in PEM.
func (a *localCA) createCA() (string, error) {
	dns, ips := nameConstraints(a.hosts)
	cert, key, err := createCertificate(&x509.Certificate{
		Subject:                     pkix.Name{Organization: []string{"Shoal"}, CommonName: "Shoal local CA"},
		NotBefore:                   caNotBefore,
		NotAfter:                    caExpiry,
		IsCA:                        true,
		BasicConstraintsValid:       true,
		MaxPathLenZero:              true,
		KeyUsage:                    x509.KeyUsageCertSign,
		ExtKeyUsage:                 []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		PermittedDNSDomainsCritical: true,
		PermittedDNSDomains:         dns,
		PermittedIPRanges:           ips,
	}, nil)
	return string(cert) + string(key), err
}

func (a *localCA) issue(ca *tls.Certificate, wanted altNames) (*tls.Certificate, error) {
	now := a.clampedNow()
	cert, key, err := createCertificate(&x509.Certificate{
		Subject:               pkix.Name{Organization: []string{"Shoal"}},
		NotBefore:             now.Add(-clockSkew),
		NotAfter:              now.Add(leafLifetime),
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		DNSNames:              wanted.dns,
		IPAddresses:           wanted.ips,
	}, ca)
	if err != nil {
		return nil, err
	}
	if err := atomicfile.Write(a.path("server-key.pem"), key, 0o600); err != nil {
		return nil, err
	}
	if err := atomicfile.Write(a.path("server.pem"), cert, 0o644); err != nil {
		return nil, err
	}
	leaf, err := tls.X509KeyPair(cert, key)
	return &leaf, err
}

// createCertificate generates a key and a certificate in PEM. The certificate is signed by ca, or
// self-signed if ca is nil.
func createCertificate(template *x509.Certificate, ca *tls.Certificate) (cert, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	var parent, signer any = template, private
	if ca != nil {
		parent, signer = ca.Leaf, ca.PrivateKey
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent.(*x509.Certificate), private.Public(), signer)
	if err != nil {
		return nil, nil, err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		return nil, nil, err
	}
	certBlock := &pem.Block{Type: "CERTIFICATE", Bytes: der}
	keyBlock := &pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}
	return pem.EncodeToMemory(certBlock), pem.EncodeToMemory(keyBlock), nil
}
