package ca

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"time"

	"golang.org/x/crypto/chacha20poly1305"
)

const (
	// Life is the validity period of the CA certificate. NodeLife is the validity period of a
	// node's certificate, which is renewed halfway through that period.
	Life     = 10 * 365 * 24 * time.Hour
	NodeLife = 365 * 24 * time.Hour
	// A certificate identifies its node with the URI shoal://node/<id>.
	uriScheme = "shoal"
	uriHost   = "node"
)

// validFrom is the start of every CA's validity. It is a fixed date because the creating node's
// clock may be ahead, and other nodes would then reject the CA as not yet valid.
var validFrom = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

// SecretSize is the length in bytes of the secret that encrypts the CA's key.
const SecretSize = chacha20poly1305.KeySize

// NewSecret returns a random secret for Seal.
func NewSecret() []byte {
	secret := make([]byte, SecretSize)
	_, _ = rand.Read(secret) // never fails
	return secret
}

// ErrSealed means that the CA's key cannot be decrypted: the secret belongs to another cluster, or
// the ciphertext is corrupt.
var ErrSealed = errors.New("cannot decrypt the cluster CA key with this node's secret")

// Authority is the certificate authority that signs the certificates of a cluster's nodes. It is
// immutable.
type Authority struct {
	Certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// New creates the certificate authority for the cluster with the given ID.
func New(cluster string, now time.Time) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("create cluster CA: %w", err)
	}
	template := &x509.Certificate{
		SerialNumber: newSerialNumber(), Subject: pkix.Name{CommonName: "Shoal cluster " + cluster},
		NotBefore: validFrom, NotAfter: now.Add(Life),
		KeyUsage: x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, fmt.Errorf("create cluster CA: %w", err)
	}
	return load(der, key)
}

// Anonymous returns a self-signed certificate without a node ID, for a node that has not joined a
// cluster yet.
func Anonymous() (*tls.Certificate, error) {
	// A CA's certificate is self-signed, so create a throwaway CA with no cluster ID.
	a, err := New("", validFrom)
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{Certificate: [][]byte{a.Certificate.Raw}, PrivateKey: a.key}, nil
}

func load(der []byte, key *ecdsa.PrivateKey) (*Authority, error) {
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("read cluster CA: %w", err)
	}
	return &Authority{c, key}, nil
}

func newSerialNumber() *big.Int {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	b[0] &= 0x7f           // positive
	return new(big.Int).SetBytes(b[:])
}

// Request generates a private key and a PKCS #10 certificate signing request (CSR) for a node.
func Request() (key *ecdsa.PrivateKey, csr []byte, err error) {
	if key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		return nil, nil, fmt.Errorf("generate private key: %w", err)
	}
	csr, err = RequestFor(key)
	return key, csr, err
}

// RequestFor returns a certificate request for an existing key.
func RequestFor(key *ecdsa.PrivateKey) (csr []byte, err error) {
	if csr, err = x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key); err != nil {
		return nil, fmt.Errorf("create certificate request: %w", err)
	}
	return csr, nil
}

// RequestKey returns the fingerprint of the public key in a certificate request: the SHA-256 of its
// SubjectPublicKeyInfo. The fingerprint is the same for all requests with that key, although the
// requests themselves differ.
func RequestKey(csr []byte) ([]byte, error) {
	r, err := x509.ParseCertificateRequest(csr)
	if err != nil {
		return nil, fmt.Errorf("parse certificate request: %w", err)
	}
	h := sha256.Sum256(r.RawSubjectPublicKeyInfo)
	return h[:], nil
}

// Issue signs a certificate for the given node ID. It takes the public key from the request and
// ignores the rest of the request. It fails if the request's signature is invalid or the key is not
// ECDSA P-256.
//
// The certificate is valid from the start of the CA's validity, not from now, so that a node whose
// clock is behind accepts recently renewed certificates.
func (a *Authority) Issue(csr []byte, node string, now time.Time) (der []byte, err error) {
	request, err := x509.ParseCertificateRequest(csr)
	if err != nil {
		return nil, fmt.Errorf("parse certificate request: %w", err)
	}
	if err := request.CheckSignature(); err != nil {
		return nil, fmt.Errorf("verify certificate request: %w", err)
	}
	publicKey, ok := request.PublicKey.(*ecdsa.PublicKey)
	if !ok || publicKey.Curve != elliptic.P256() {
		return nil, errors.New("verify certificate request: key must be ECDSA P-256")
	}
	notAfter := now.Add(NodeLife)
	if end := a.Certificate.NotAfter; notAfter.After(end) {
		notAfter = end
	}
	template := &x509.Certificate{
		SerialNumber: newSerialNumber(),
		Subject:      pkix.Name{CommonName: node},
		URIs:         []*url.URL{{Scheme: uriScheme, Host: uriHost, Path: "/" + node}},
		NotBefore:    a.Certificate.NotBefore,
		NotAfter:     notAfter,
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if der, err = x509.CreateCertificate(rand.Reader, template, a.Certificate, publicKey, a.key); err != nil {
		return nil, fmt.Errorf("sign node certificate: %w", err)
	}
	return der, nil
}

// Seal encrypts the CA's key with secret, which must be SecretSize bytes long.
func (a *Authority) Seal(secret []byte) ([]byte, error) {
	aead, err := chacha20poly1305.NewX(secret)
	if err != nil {
		return nil, fmt.Errorf("encrypt cluster CA key: %w", err)
	}
	raw, err := x509.MarshalECPrivateKey(a.key)
	if err != nil {
		return nil, fmt.Errorf("encrypt cluster CA key: %w", err)
	}
	nonce := make([]byte, aead.NonceSize())
	_, _ = rand.Read(nonce)
	// The result is the nonce followed by the ciphertext. The certificate is the associated data, so
	// the key can be decrypted only together with that certificate.
	return aead.Seal(nonce, nonce, raw, a.Certificate.Raw), nil
}

// Open loads an Authority from its certificate and encrypted key. It returns ErrSealed if secret
// does not decrypt the key.
func Open(certificate, sealed, secret []byte) (*Authority, error) {
	aead, err := chacha20poly1305.NewX(secret)
	if err != nil {
		return nil, ErrSealed
	}
	if len(sealed) < chacha20poly1305.NonceSizeX {
		return nil, ErrSealed
	}
	raw, err := aead.Open(nil, sealed[:aead.NonceSize()], sealed[aead.NonceSize():], certificate)
	if err != nil {
		return nil, ErrSealed
	}
	key, err := x509.ParseECPrivateKey(raw)
	if err != nil {
		return nil, ErrSealed
	}
	return load(certificate, key)
}

// DigestSize is the length in bytes of the CA digest in a token.
const DigestSize = 16

// Digest returns a CA's fingerprint, which is the truncated SHA-256 of its SubjectPublicKeyInfo.
func Digest(c *x509.Certificate) (d [DigestSize]byte) {
	h := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	copy(d[:], h[:])
	return d
}
