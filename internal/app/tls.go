package app

import (
	"context"
	"net/http"
	"path/filepath"
	"time"

	"shoal/internal/network/acme"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
)

// certificatesCheck names the readiness check that fails until ACME has provided a certificate.
const certificatesCheck = "certificates"

// setUpTLS loads certificates from files, the instance's own certificate authority or ACME.
func (n *identity) setUpTLS() (err error) {
	tlsCfg := n.cfg.TLS
	if tlsCfg.LocalCA {
		n.mux.Handle("GET /ca.pem", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			// This content type makes devices offer to trust the certificate.
			w.Header().Set("Content-Type", "application/x-x509-ca-cert")
			http.ServeFile(w, r, filepath.Join(n.cfg.Data, listen.CAFile))
		}))
	}
	switch {
	case n.cfg.HTTPS == "":
		return nil
	case !tlsCfg.ACME:
		n.tls, err = tlsCfg.ServerTLSWithAliases(n.cfg.Data, n.sharedSecret, n.floating.Aliases, n.log)
		return err
	}
	n.acme, err = acme.New(acme.Config{
		Directory: tlsCfg.Directory, Email: tlsCfg.Email, Roots: tlsCfg.Roots, Hosts: tlsCfg.Hosts,
		HTTPPort: int(n.port("http")), HTTPSPort: int(n.port("https")),
	}, n.cluster, n.cluster, n.log)
	if err != nil {
		return err
	}
	n.onClose(n.acme.Close)
	n.health.Ready(certificatesCheck, n.acme.Ready)
	n.tls = n.acme.TLSConfig()
	return nil
}

// redirectToHTTPS redirects plain HTTP requests for the public host once it has a certificate.
func (n *identity) redirectToHTTPS(next http.Handler) http.Handler {
	switch {
	case n.acme != nil:
		return httpd.RedirectToHTTPS(n.cfg.PublicURL, n.acme.HasCertificate, next)
	case n.tls != nil:
		return httpd.RedirectToHTTPS(n.cfg.PublicURL, nil, next)
	}
	return next
}

// sharedSecret returns the cluster-wide secret with the given name. If the secret does not exist
// yet, sharedSecret stores and returns the value that the caller has generated.
func (n *identity) sharedSecret(name, generated string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	return n.catalog.Secret(ctx, name, func() string { return generated })
}
