package listen

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"time"
)

// TLSConfig selects the source of the node's certificate: files, a local certificate authority (CA)
// or ACME.
type TLSConfig struct {
	Cert    string `yaml:"cert"`     // file: certificate chain in PEM, leaf first
	Key     string `yaml:"key"`      // file: the leaf's private key in PEM
	LocalCA bool   `yaml:"local_ca"` // issue certificates from the instance's own CA
	// Hosts lists the node's names, for local_ca or acme. With local_ca, it may also list IP
	// addresses.
	Hosts []string `yaml:"hosts"`
	// ACME selects a public CA, which must be able to reach the hosts on ports 80 and 443.
	ACME bool `yaml:"acme"`
	// Directory is the ACME directory URL (RFC 8555, section 7.1.1); "" means Let's Encrypt.
	Directory string `yaml:"acme_directory"`
	Email     string `yaml:"acme_email"` // contact address for the CA
	Roots     string `yaml:"acme_roots"` // file: PEM roots for verifying a private ACME server
}

// Validate reports all invalid fields at once.
func (c TLSConfig) Validate() error {
	var errs []error
	usesFiles := c.Cert != "" || c.Key != ""
	if usesFiles && c.LocalCA {
		errs = append(errs, errors.New("local_ca cannot be combined with cert and key: choose one certificate source"))
	}
	if c.Cert == "" && c.Key != "" {
		errs = append(errs, errors.New("cert is required when key is set: specify the certificate chain file"))
	}
	if c.Key == "" && c.Cert != "" {
		errs = append(errs, errors.New("key is required when cert is set: specify the private key file"))
	}
	if c.ACME && (usesFiles || c.LocalCA) {
		errs = append(errs, errors.New("acme cannot be combined with local_ca or with cert and key: choose one certificate source"))
	}
	if c.ACME && len(c.Hosts) == 0 {
		errs = append(errs, errors.New("hosts is required when acme is enabled: list the hostnames to obtain certificates for"))
	}
	if c.Directory != "" && !isHTTPSURL(c.Directory) {
		errs = append(errs, fmt.Errorf("acme_directory is %q: must be an https:// URL", c.Directory))
	}
	for _, h := range c.Hosts {
		if _, err := netip.ParseAddr(h); err == nil && c.ACME {
			errs = append(errs, fmt.Errorf("hosts contains the IP address %s: acme requires hostnames", h))
		}
		if err := checkHost(h); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func isHTTPSURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil {
		return false
	}
	return u.Scheme == "https" && u.Host != ""
}

// Enabled reports whether a certificate source is configured.
func (c TLSConfig) Enabled() bool { return c.LocalCA || c.ACME || c.Cert != "" }

// ServerTLS returns a listener configuration for TLS 1.2 or later that prefers HTTP/2. Certificate
// files are reloaded when they change. Local CA certificates are reissued at half their lifetime or
// when the machine's addresses change. The first argument is the node's data directory. The
// SharedSecretFunc is used only for the local CA. For ACME, use internal/network/acme instead.
func (c TLSConfig) ServerTLS(dataDir string, shared SharedSecretFunc, log *slog.Logger) (*tls.Config, error) {
	return c.ServerTLSWithAliases(dataDir, shared, nil, log)
}

// ServerTLSWithAliases is like ServerTLS. Certificates of the local CA also cover the .local names
// and private addresses that the aliases function currently returns.
func (c TLSConfig) ServerTLSWithAliases(
	dataDir string,
	shared SharedSecretFunc,
	aliases func() []string,
	log *slog.Logger,
) (*tls.Config, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	var source interface{ load() (*loadedCert, error) }
	if c.LocalCA {
		source = &localCA{
			dir:          filepath.Join(dataDir, "tls"),
			hosts:        c.Hosts,
			aliases:      aliases,
			sharedSecret: shared,
			now:          time.Now,
			addrs:        net.InterfaceAddrs,
			log:          log,
		}
	} else {
		source = &certFiles{cert: c.Cert, key: c.Key}
	}
	certs, err := newCertCache(source.load, time.Now, log)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		NextProtos:     []string{"h2", "http/1.1"},
		GetCertificate: certs.get,
	}, nil
}
