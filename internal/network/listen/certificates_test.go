package listen

import (
	"bytes"
	"crypto/tls"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/sys/atomicfile"
	"shoal/internal/testkit/assert"
)

type fakeClock struct {
	mu sync.Mutex
	at time.Time
}

func newFakeClock() *fakeClock {
	return &fakeClock{at: time.Date(2027, time.March, 1, 12, 0, 0, 0, time.UTC)}
}

func (c *fakeClock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at
}

func (c *fakeClock) advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.at = c.at.Add(d)
}

func serial(t *testing.T, cert *tls.Certificate, err error) string {
	t.Helper()
	assert.NoError(t, err)
	return cert.Leaf.SerialNumber.String()
}

// TestCertificateFilesAreReloaded replaces the files, as a renewal tool does.
func TestCertificateFilesAreReloaded(t *testing.T) {
	c := newFakeClock()
	dir := t.TempDir()
	f := certFiles{cert: filepath.Join(dir, "site.pem"), key: filepath.Join(dir, "site-key.pem")}
	put := func() string {
		t.Helper()
		a := newTestCA(t, c)
		l, err := a.load()
		assert.NoError(t, err)
		for from, to := range map[string]string{"server.pem": f.cert, "server-key.pem": f.key} {
			text, err := os.ReadFile(a.path(from))
			assert.NoError(t, err)
			assert.NoError(t, atomicfile.Write(to, text, 0o600))
		}
		return l.cert.Leaf.SerialNumber.String()
	}

	var out bytes.Buffer
	first := put()
	certs, err := newCertCache(f.load, c.now, slog.New(slog.NewTextHandler(&out, nil)))
	assert.NoError(t, err)
	expect := func(what, want string) {
		t.Helper()
		cert, err := certs.get(nil)
		if got := serial(t, cert, err); got != want {
			t.Errorf("%s: serves %s, want %s", what, got, want)
		}
	}
	expect("at first", first)

	second := put()
	expect("before ten seconds are over", first)
	c.advance(reloadInterval)
	expect("after ten seconds", second)

	assert.NoError(t, os.WriteFile(f.key, []byte("half a fi"), 0o600))
	c.advance(reloadInterval)
	expect("with a broken file", second)
	if !strings.Contains(out.String(), "keeping the current one") {
		t.Errorf("the failure was not logged: %s", out.String())
	}
	assert.NoError(t, os.Remove(f.key))
	c.advance(reloadInterval)
	expect("without the file", second)

	third := put()
	c.advance(reloadInterval)
	expect("after the file is repaired", third)
}

func TestConcurrentHandshakes(t *testing.T) {
	c := newFakeClock()
	cert := &tls.Certificate{Leaf: mustLeaf(t, c)}
	var loads int // unsynchronized, so that the race detector finds concurrent loads
	certs, err := newCertCache(func() (*loadedCert, error) {
		loads++
		return &loadedCert{cert, func() bool { return true }}, nil
	}, c.now, slog.New(slog.DiscardHandler))
	assert.NoError(t, err)
	c.advance(reloadInterval)
	var wg sync.WaitGroup
	for range 20 {
		wg.Go(func() {
			if got, err := certs.get(nil); err != nil || got != cert {
				t.Error(got, err)
			}
		})
	}
	wg.Wait()
	if loads != 2 {
		t.Errorf("loaded %d times, want once at first and once for all the handshakes", loads)
	}
}

func TestUnreadableCertificateFiles(t *testing.T) {
	dir := t.TempDir()
	junk := filepath.Join(dir, "junk.pem")
	assert.NoError(t, os.WriteFile(junk, []byte("junk"), 0o600))
	for _, f := range []certFiles{{cert: filepath.Join(dir, "none.pem"), key: junk}, {cert: junk, key: junk}} {
		cfg := TLSConfig{Cert: f.cert, Key: f.key}
		if _, err := cfg.ServerTLS(dir, nil, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), f.cert) {
			t.Errorf("%v: %v; want an error that names the file", f, err)
		}
	}
}
