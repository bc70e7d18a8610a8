package listen

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"
	"time"
)

// reloadInterval is the interval between checks for a stale certificate.
const reloadInterval = 10 * time.Second

// loadedCert is a certificate with a function that reports whether to reload it.
type loadedCert struct {
	cert  *tls.Certificate
	stale func() bool // cheap: called every ten seconds
}

// certCache caches the result of load and reloads it when it is stale.
type certCache struct {
	load func() (*loadedCert, error)
	now  func() time.Time
	log  *slog.Logger

	current   atomic.Pointer[loadedCert]
	lastCheck atomic.Int64 // in Unix nanoseconds; the goroutine that updates it performs the check
}

func newCertCache(load func() (*loadedCert, error), now func() time.Time, log *slog.Logger) (*certCache, error) {
	first, err := load()
	if err != nil {
		return nil, err
	}
	c := &certCache{load: load, now: now, log: log}
	c.current.Store(first)
	c.lastCheck.Store(now().UnixNano())
	return c, nil
}

// get implements tls.Config.GetCertificate. One handshake per reloadInterval checks for a new
// certificate, and other handshakes do not wait for that check.
func (c *certCache) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	current := c.current.Load()
	now, last := c.now().UnixNano(), c.lastCheck.Load()
	since := time.Duration(now - last) // negative if the clock was set back
	checkedRecently := since >= 0 && since < reloadInterval
	if checkedRecently || !c.lastCheck.CompareAndSwap(last, now) {
		return current.cert, nil
	}
	if !current.stale() {
		return current.cert, nil
	}
	fresh, err := c.load()
	if err != nil {
		// The files may be in the middle of being replaced, so keep the old certificate.
		c.log.Warn("failed to load new TLS certificate; keeping the current one", "error", err)
		return current.cert, nil
	}
	c.current.Store(fresh)
	c.log.Info("TLS certificate reloaded", "until", fresh.cert.Leaf.NotAfter)
	return fresh.cert, nil
}

// certFiles loads an externally managed certificate and key.
type certFiles struct{ cert, key string }

// fileState detects that a file was replaced or modified.
type fileState struct {
	modTime time.Time
	size    int64
}

func (f *certFiles) load() (*loadedCert, error) {
	before, err := f.stat()
	if err != nil {
		return nil, fmt.Errorf("read TLS certificate: %w", err)
	}
	cert, err := tls.LoadX509KeyPair(f.cert, f.key)
	if err != nil {
		return nil, fmt.Errorf("load TLS certificate from %s and %s: %w", f.cert, f.key, err)
	}
	return &loadedCert{cert: &cert, stale: func() bool {
		after, err := f.stat()
		if err != nil {
			return true
		}
		return after != before
	}}, nil
}

func (f *certFiles) stat() (states [2]fileState, err error) {
	for i, name := range []string{f.cert, f.key} {
		info, err := os.Stat(name)
		if err != nil {
			return states, err
		}
		states[i] = fileState{info.ModTime(), info.Size()}
	}
	return states, nil
}
