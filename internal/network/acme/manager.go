package acme

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"

	"github.com/caddyserver/certmagic"
	"go.uber.org/zap"

	"shoal/cluster/state"
)

// Config says which authority is asked for what.
type Config struct {
	Directory string   // the authority's directory (RFC 8555, section 7.1.1), a URL; "" for Let's Encrypt's
	Email     string   // whom the authority may write to; may be ""
	Roots     string   // a file with the certificates, in PEM, that the directory's own is checked with; "" for the system's
	Hosts     []string // names to have certificates for
	HTTPPort  int      // where the node itself listens for HTTP: the authority comes to port 80, which must lead there
	HTTPSPort int      // and for HTTPS, likewise 443
}

// Manager has certificates for the hosts, and keeps them fresh. Safe for concurrent use.
type Manager struct {
	hosts  []string
	cache  *certmagic.Cache
	magic  *certmagic.Config
	issuer *certmagic.ACMEIssuer
}

// New makes a manager. The commands of Register must be known to whoever takes the proposals. It asks nobody anything before
// Manage. The caller closes it.
func New(cfg Config, p state.Proposer, r state.Reader, log *slog.Logger) (*Manager, error) {
	var roots *x509.CertPool
	if cfg.Roots != "" {
		text, err := os.ReadFile(cfg.Roots)
		if err != nil {
			return nil, fmt.Errorf("read ACME root certificates: %w", err)
		}
		if roots = x509.NewCertPool(); !roots.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("read ACME root certificates: no PEM certificate found in %s", cfg.Roots)
		}
	}
	zlog := zap.New(core{log.With("by", "acme")})
	m := &Manager{hosts: cfg.Hosts}
	m.cache = certmagic.NewCache(certmagic.CacheOptions{
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return m.magic, nil },
		Logger:           zlog,
	})
	m.magic = certmagic.New(m.cache, certmagic.Config{
		Storage: newStorage(p, r), Logger: zlog,
		DisableStorageCheck: true, // a write for nothing at every start
		OCSP:                certmagic.OCSPConfig{DisableStapling: true},
	})
	m.issuer = certmagic.NewACMEIssuer(m.magic, certmagic.ACMEIssuer{
		CA: cfg.Directory, Email: cfg.Email, Agreed: true, TrustedRoots: roots, Logger: zlog,
		// Those are our own sockets: certmagic finds them in use and leaves the challenges to Challenges and TLS.
		AltHTTPPort: cfg.HTTPPort, AltTLSALPNPort: cfg.HTTPSPort,
	})
	m.magic.Issuers = []certmagic.Issuer{m.issuer}
	return m, nil
}

// Manage begins to get and renew certificates, in the background: until the first one is there, handshakes fail. One that is
// in the state already is served at once.
func (m *Manager) Manage(ctx context.Context) error {
	if err := m.magic.ManageAsync(ctx, m.hosts); err != nil {
		return fmt.Errorf("manage certificates for %v: %w", m.hosts, err)
	}
	return nil
}

// TLS makes the configuration of a TLS listener, which also answers the challenge tls-alpn-01 (RFC 8737).
func (m *Manager) TLS() *tls.Config {
	c := m.magic.TLSConfig()
	c.MinVersion = tls.VersionTLS12
	c.NextProtos = append([]string{"h2", "http/1.1"}, c.NextProtos...)
	return c
}

// Has says whether there is a certificate for a name.
func (m *Manager) Has(name string) bool {
	return slices.ContainsFunc(m.cache.AllMatchingCertificates(name), func(c certmagic.Certificate) bool { return !c.Expired() })
}

// Challenges answers the challenge http-01 (RFC 8555, section 8.3), whichever node has asked for the certificate, and passes
// everything else on.
func (m *Manager) Challenges(h http.Handler) http.Handler { return m.issuer.HTTPChallengeHandler(h) }

// Close ends all goroutines.
func (m *Manager) Close() { m.cache.Stop() }
