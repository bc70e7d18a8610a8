package ca

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

var now = time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)

func authority(t testing.TB) *Authority {
	t.Helper()
	a, err := New("c", now)
	assert.NoError(t, err)
	return a
}

func TestIssue(t *testing.T) {
	a := authority(t)
	_, csr, err := Request()
	assert.NoError(t, err)
	der, err := a.Issue(csr, "n1", now)
	assert.NoError(t, err)
	c, err := x509.ParseCertificate(der)
	assert.NoError(t, err)
	roots := x509.NewCertPool()
	roots.AddCert(a.Certificate)
	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth} {
		if _, err := c.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now.Add(NodeLife - time.Hour), KeyUsages: []x509.ExtKeyUsage{use}}); err != nil {
			t.Error(err)
		}
	}
	renewed, err := a.Issue(csr, "n1", now.Add(NodeLife/2))
	assert.NoError(t, err)
	if c, err := x509.ParseCertificate(renewed); err != nil || c.NotBefore.After(now) || !c.NotAfter.Equal(now.Add(NodeLife*3/2)) {
		t.Errorf("a board whose clock is stuck at %v would reject the renewed certificate (%v)", now, err)
	}
	if len(c.URIs) != 1 || c.URIs[0].String() != "shoal://node/n1" {
		t.Errorf("URIs = %v", c.URIs)
	}
	late, err := a.Issue(csr, "n1", now.Add(Life-time.Hour))
	assert.NoError(t, err)
	if c, err := x509.ParseCertificate(late); err != nil || c.NotAfter.After(a.Certificate.NotAfter) {
		t.Errorf("the certificate outlives its CA (%v)", err)
	}
	csr[len(csr)-1] ^= 1
	if _, err := a.Issue(csr, "n1", now); err == nil {
		t.Error("accepted a request with an invalid signature")
	}
	other, err := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	assert.NoError(t, err)
	csr, err = x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, other)
	assert.NoError(t, err)
	if _, err := a.Issue(csr, "n1", now); err == nil {
		t.Error("accepted an unsupported key type")
	}
}

func TestSeal(t *testing.T) {
	a, secret := authority(t), bytes.Repeat([]byte{7}, SecretSize)
	sealed, err := a.Seal(secret)
	assert.NoError(t, err)
	b, err := Open(a.Certificate.Raw, sealed, secret)
	if err != nil || !b.key.Equal(a.key) || Digest(b.Certificate) != Digest(a.Certificate) {
		t.Errorf("the unsealed key differs (%v)", err)
	}
	bad := bytes.Clone(sealed)
	bad[len(bad)/2] ^= 1
	for name, open := range map[string]func() (*Authority, error){
		"damaged":       func() (*Authority, error) { return Open(a.Certificate.Raw, bad, secret) },
		"short":         func() (*Authority, error) { return Open(a.Certificate.Raw, sealed[:10], secret) },
		"other secret":  func() (*Authority, error) { return Open(a.Certificate.Raw, sealed, make([]byte, SecretSize)) },
		"no secret":     func() (*Authority, error) { return Open(a.Certificate.Raw, sealed, nil) },
		"other cluster": func() (*Authority, error) { return Open(authority(t).Certificate.Raw, sealed, secret) },
	} {
		if _, err := open(); !errors.Is(err, ErrSealed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestToken(t *testing.T) {
	k := NewToken(Digest(authority(t).Certificate))
	text := k.String()
	for _, s := range []string{text, strings.ToLower(text), " " + text + "\n"} {
		got, err := ParseToken(s)
		if err != nil || got.String() != text || !bytes.Equal(got.Key(), k.Key()) {
			t.Errorf("%q: %v, %v", s, got, err)
		}
	}
	for _, s := range []string{"", "SHOAL1", text[:len(text)-1], text + "A", strings.Replace(text, "SHOAL1", "SHOAL2", 1), strings.Replace(text, "-", "", 1), strings.Repeat("A", 300)} {
		if _, err := ParseToken(s); !errors.Is(err, ErrToken) {
			t.Errorf("%q: %v", s, err)
		}
	}
	if q, err := QR(text); err != nil || strings.Count(q, "\n") > 32 {
		t.Errorf("the QR code has %d lines (%v)", strings.Count(q, "\n"), err)
	}
}

func FuzzParseToken(f *testing.F) {
	f.Add(NewToken([DigestSize]byte{1}).String())
	f.Add("SHOAL1-A-B-C")
	f.Fuzz(func(t *testing.T, s string) {
		k, err := ParseToken(s)
		if err == nil && k.String() != strings.ToUpper(strings.TrimSpace(s)) {
			t.Errorf("%q became %q", s, k)
		}
	})
}
