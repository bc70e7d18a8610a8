package app

import (
	"context"
	"crypto/tls"
	"net/http"
	"path/filepath"
	"time"

	"shoal/internal/network/acme"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
)

// certificatesCheck names the readiness check that fails until ACME has provided a certificate.
const certificatesCheck = "certificates"

// setUpTLS loads certificates from files or the instance's own certificate authority, and adds
// those from ACME.
func (n *identity) setUpTLS(ctx context.Context) (err error) {
	// own configures the certificates that do not come from ACME.
	own := n.cfg.TLS
	if own.ACME && n.cfg.HTTPS != "" {
		n.acme, err = n.newACMEManager(acme.Config{Hosts: own.Hosts, HTTPPort: int(n.port("http")), HTTPSPort: int(n.port("https"))})
		if err != nil {
			return err
		}
		n.onClose(n.acme.Close)
		n.health.Ready(certificatesCheck, n.acme.Ready)
		own = listen.TLSConfig{LocalCA: true} // for addresses and local names
	}
	n.internet = n.newInternet()
	if own.Cert == "" {
		n.mux.Handle("GET /ca.pem", http.HandlerFunc(n.serveCA))
	}
	if n.cfg.HTTPS == "" {
		return nil
	}
	if n.tls, err = n.loadCertificates(own); err != nil {
		return err
	}
	n.startHTTPS(ctx, n.tls)
	return nil
}

// loadCertificates returns the configuration of the HTTPS listener.
func (n *identity) loadCertificates(own listen.TLSConfig) (*tls.Config, error) {
	ownTLS, err := own.ServerTLSWithAliases(n.cfg.Data, n.sharedSecret, n.floating.Aliases, n.log)
	if err != nil {
		return nil, err
	}
	return n.internet.TLSConfig(ownTLS), nil
}

// startHTTPS sends the certificates to httpsActor, which waits for them and then serves HTTPS. The
// HTTPS socket must be open.
func (n *identity) startHTTPS(ctx context.Context, certificates *tls.Config) {
	n.internet.LoadCertificates(ctx)
	n.httpsReady <- certificates
}

// hasHTTPS reports whether HTTPS is on.
func (n *sockets) hasHTTPS() bool { return n.http.secure.Get() != nil }

// serveCA serves the certificate of the local authority while HTTPS is on.
func (n *identity) serveCA(w http.ResponseWriter, r *http.Request) {
	if !n.hasHTTPS() {
		http.NotFound(w, r)
		return
	}
	// This content type makes devices offer to trust the certificate.
	w.Header().Set("Content-Type", "application/x-x509-ca-cert")
	http.ServeFile(w, r, filepath.Join(n.cfg.Data, listen.CAFile))
}

// newACMEManager returns a manager that uses the configured certificate authority.
func (n *identity) newACMEManager(c acme.Config) (*acme.Manager, error) {
	c.Directory, c.Email, c.Roots = n.cfg.TLS.Directory, n.cfg.TLS.Email, n.cfg.TLS.Roots
	// All nodes share the account and the certificates, so they are read from committed state.
	return acme.New(c, n.cluster, n.cluster, n.log)
}

// trustedTLS returns a configuration that never uses the local certificate authority, or nil.
func (n *identity) trustedTLS() *tls.Config {
	switch {
	case n.acme != nil:
		return n.acme.TLSConfig()
	case n.cfg.TLS.LocalCA:
		return nil
	}
	return n.tls
}

// redirectToHTTPS redirects plain HTTP requests for the public host once it has a certificate.
func (n *identity) redirectToHTTPS(next http.Handler) http.Handler {
	if n.acme != nil {
		return httpd.RedirectToHTTPS(n.cfg.PublicURL, n.acme.HasCertificate, next)
	}
	return httpd.RedirectToHTTPS(n.cfg.PublicURL, func(string) bool { return n.hasHTTPS() }, next)
}

// sharedSecret returns the cluster-wide secret with the given name. If the secret does not exist
// yet, sharedSecret stores and returns the value that the caller has generated.
func (n *identity) sharedSecret(name, generated string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	return n.catalog.Secret(ctx, name, func() string { return generated })
}
