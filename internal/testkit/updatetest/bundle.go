package updatetest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	random "math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// Signer builds real RAUC bundles with its own key.
type Signer struct {
	tb        testing.TB
	cert, key string
}

// NewSigner generates a key and a self-signed certificate.
func NewSigner(tb testing.TB) *Signer {
	tb.Helper()
	testenv.Program(tb, "rauc")
	testenv.Program(tb, "mksquashfs")
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NoError(tb, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Shoal test"}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	assert.NoError(tb, err)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	assert.NoError(tb, err)
	dir := tb.TempDir()
	s := &Signer{tb, filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")}
	write(tb, s.cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}))
	write(tb, s.key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	return s
}

// Bundle returns a verity bundle whose root image is incompressible and has the given size in
// bytes.
func (s *Signer) Bundle(board, version string, size int) []byte {
	s.tb.Helper()
	content, file := s.tb.TempDir(), filepath.Join(s.tb.TempDir(), "test.raucb")
	image := make([]byte, size)
	_, _ = random.NewChaCha8([32]byte{}).Read(image)
	write(s.tb, filepath.Join(content, "root.img"), image)
	write(s.tb, filepath.Join(content, "manifest.raucm"), fmt.Appendf(nil,
		"[update]\ncompatible=shoal-%s\nversion=%s\n[bundle]\nformat=verity\n[image.rootfs]\nfilename=root.img\n", board, version))
	if out, err := exec.Command("rauc", "bundle", "--cert", s.cert, "--key", s.key, content, file).CombinedOutput(); err != nil {
		s.tb.Fatalf("rauc bundle: %v\n%s", err, out)
	}
	bundle, err := os.ReadFile(file)
	assert.NoError(s.tb, err)
	return bundle
}

func write(tb testing.TB, path string, content []byte) {
	tb.Helper()
	assert.NoError(tb, os.MkdirAll(filepath.Dir(path), 0o700))
	assert.NoError(tb, os.WriteFile(path, content, 0o600))
}
