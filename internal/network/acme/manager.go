package acme

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/caddyserver/certmagic"
	"go.uber.org/zap"
	"golang.org/x/net/idna"

	"shoal/cluster/state"
	"shoal/internal/sys/retry"
)

// Config selects the certificate authority (CA) and the hosts to certify.
type Config struct {
	Directory string   // directory URL (RFC 8555, section 7.1.1); "" for Let's Encrypt
	Email     string   // contact address; may be ""
	Roots     string   // PEM file of roots for verifying the directory; "" uses the system's roots
	Hosts     []string // names to obtain certificates for
	HTTPPort  int      // local HTTP port, which public port 80 must reach
	HTTPSPort int      // local HTTPS port, which public port 443 must reach

	// NoHTTPChallenge avoids a failed validation where port 80 is known to be closed.
	NoHTTPChallenge bool
	// SetTXT, if set, replaces the other challenges with dns-01. It sets a TXT record and waits until
	// that is served, or deletes the record if the value is empty.
	SetTXT func(ctx context.Context, name, value string) error
}

// Manager obtains and renews certificates. It is safe for concurrent use.
type Manager struct {
	hosts      []string
	log        *slog.Logger
	storage    *storage
	cache      *certmagic.Cache
	certConfig *certmagic.Config
	issuer     *certmagic.ACMEIssuer

	// lastFailure is the error of the last failed attempt to obtain a certificate.
	lastFailure atomic.Pointer[error]
	// failedAttempts holds the last failedAttempt for each host.
	failedAttempts sync.Map
}

// New returns a manager, which makes no requests until Run. The state machine behind p must have
// the commands from Register. The caller must call Close.
func New(cfg Config, p state.Proposer, r state.Reader, log *slog.Logger) (*Manager, error) {
	roots, err := loadRoots(cfg.Roots)
	if err != nil {
		return nil, err
	}
	zlog := zap.New(slogCore{log.With("by", "acme")})
	m := &Manager{log: log, storage: newStorage(p, r)}
	for _, host := range cfg.Hosts {
		name, err := idna.ToASCII(strings.ToLower(strings.TrimSpace(host)))
		if err != nil {
			return nil, fmt.Errorf("invalid host name %q: %w", host, err)
		}
		m.hosts = append(m.hosts, name)
	}
	m.cache = certmagic.NewCache(certmagic.CacheOptions{
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return m.certConfig, nil },
		Logger:           zlog,
	})
	m.certConfig = certmagic.New(m.cache, certmagic.Config{
		Storage: m.storage, Logger: zlog, OnEvent: m.recordFailure,
		DisableStorageCheck: true, // avoids a needless write at every start
		OCSP:                certmagic.OCSPConfig{DisableStapling: true},
	})
	m.issuer = certmagic.NewACMEIssuer(m.certConfig, certmagic.ACMEIssuer{
		CA: cfg.Directory, Email: cfg.Email, Agreed: true, TrustedRoots: roots, Logger: zlog,
		// The node already listens on these ports. certmagic finds them in use and opens no
		// listeners of its own. The HTTPChallengeHandler and TLSConfig methods answer the
		// challenges instead.
		AltHTTPPort: cfg.HTTPPort, AltTLSALPNPort: cfg.HTTPSPort,
		DisableHTTPChallenge: cfg.NoHTTPChallenge,
	})
	if cfg.SetTXT != nil {
		m.issuer.DNS01Solver = dnsSolver(cfg.SetTXT)
	}
	m.certConfig.Issuers = []certmagic.Issuer{m.issuer}
	return m, nil
}

// loadRoots reads the file of Config.Roots. It returns nil for the system's roots.
func loadRoots(file string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read ACME root certificates: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("read ACME root certificates: no PEM certificate found in %s", file)
	}
	return roots, nil
}

// Load serves the stored certificates, even expired ones, for a caller that delays Run.
func (m *Manager) Load(ctx context.Context) {
	for _, host := range m.hosts {
		_, _ = m.certConfig.CacheManagedCertificate(ctx, host) // Run obtains what is missing
	}
}

// Run loads or obtains a certificate for each host, and returns when ctx ends. Handshakes for a
// host fail until it has a certificate. From then on, certmagic renews the certificate in the
// background.
func (m *Manager) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	for _, host := range m.hosts {
		wg.Go(func() { m.obtainWithRetry(ctx, host) })
	}
	wg.Wait()
	<-ctx.Done()
	return nil
}

// obtainWithRetry tries to obtain a host's certificate until it succeeds or ctx ends. certmagic
// retries most errors from the certificate authority by itself, but it stops after 30 days and does
// not retry storage errors.
func (m *Manager) obtainWithRetry(ctx context.Context, host string) {
	backoff := retry.Backoff{Min: time.Minute, Max: 6 * time.Hour}
	for {
		attemptCtx, cancel := cancelOnLockLoss(ctx)
		err := m.obtain(attemptCtx, host)
		cancel(nil)
		if err == nil || ctx.Err() != nil {
			return
		}
		if errors.Is(context.Cause(attemptCtx), errLockLost) {
			continue // another node may have the certificate by now
		}
		delay := backoff.Next()
		m.log.Error("failed to obtain certificate; retrying", "host", host, "delay", delay, "error", err)
		if retry.Sleep(ctx, delay) != nil {
			return
		}
	}
}

// obtain puts a current certificate into the cache. Despite their names, certmagic's Async methods
// block; unlike the Sync methods, they never prompt on the terminal.
func (m *Manager) obtain(ctx context.Context, host string) error {
	// ObtainCertAsync does nothing if a certificate is stored.
	if err := m.certConfig.ObtainCertAsync(ctx, host); err != nil {
		return err
	}
	old, err := m.certConfig.CacheManagedCertificate(ctx, host)
	// The stored certificate is enough if it loads and is not due for renewal.
	if err == nil && !old.NeedsRenewal(m.certConfig) {
		return nil
	}
	// A node killed during a renewal can leave the new key with the old certificate, which then
	// fails to load. Renewing repairs that too.
	const force = false // do not renew a certificate that another node has just renewed
	if err := m.certConfig.RenewCertAsync(ctx, host, force); err != nil {
		return err
	}
	renewed, err := m.certConfig.CacheManagedCertificate(ctx, host)
	// The cache now holds both certificates. Remove the old one, so that it is no longer served.
	if err == nil && !old.Empty() && renewed.Hash() != old.Hash() {
		m.cache.Remove([]string{old.Hash()})
	}
	return err
}

// Ready returns an error while no host has a valid certificate. One certified host is enough, so
// that a retired domain does not take the whole cluster out of a load balancer.
func (m *Manager) Ready(context.Context) error {
	if !slices.ContainsFunc(m.hosts, m.HasCertificate) {
		return fmt.Errorf("waiting for a certificate for %s", strings.Join(m.hosts, ", "))
	}
	return nil
}

// Diagnose is like Ready, but on failure it returns the certificate authority's last error if there
// is one.
func (m *Manager) Diagnose() error {
	err := m.Ready(context.Background())
	if failure := m.lastFailure.Load(); err != nil && failure != nil {
		return *failure
	}
	return err
}

// recordFailure saves the error of a failed attempt for Diagnose and RenewalErrors. It uses
// certmagic's events, because certmagic retries without returning the error.
func (m *Manager) recordFailure(_ context.Context, event string, data map[string]any) error {
	if err, ok := data["error"].(error); ok && event == "cert_failed" {
		m.lastFailure.Store(&err)
		host, _ := data["identifier"].(string)
		// Also store the host's current certificate, so that a later renewal shows that this
		// failure is over.
		current, _, _ := m.newest(host)
		m.failedAttempts.Store(host, failedAttempt{err: err, current: current})
	}
	return nil
}

// TLSConfig returns a listener configuration that also answers the tls-alpn-01 challenge (RFC
// 8737).
func (m *Manager) TLSConfig() *tls.Config {
	c := m.certConfig.TLSConfig()
	c.MinVersion = tls.VersionTLS12
	c.NextProtos = append([]string{"h2", "http/1.1"}, c.NextProtos...)
	return c
}

// Manages reports whether a lowercase name is one of the hosts.
func (m *Manager) Manages(name string) bool { return slices.Contains(m.hosts, name) }

// GetCertificate is the function of the same name in TLSConfig.
func (m *Manager) GetCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	return m.certConfig.GetCertificate(hello)
}

// HasCertificate reports whether there is an unexpired certificate for name.
func (m *Manager) HasCertificate(name string) bool {
	return slices.ContainsFunc(m.cache.AllMatchingCertificates(name), func(c certmagic.Certificate) bool { return !c.Expired() })
}

// HTTPChallengeHandler answers http-01 challenges (RFC 8555, section 8.3) for a certificate that
// any node has requested, and passes other requests to h.
func (m *Manager) HTTPChallengeHandler(h http.Handler) http.Handler {
	return m.issuer.HTTPChallengeHandler(h)
}

// Close stops the manager's goroutines.
func (m *Manager) Close() {
	m.storage.close()
	m.cache.Stop()
}
