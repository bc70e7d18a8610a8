package config

import (
	"crypto/x509"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
)

// Federation configures ActivityPub federation. Config.PublicURL is the instance's identity in the
// fediverse, and must be an https URL with a hostname.
type Federation struct {
	Enabled bool `yaml:"enabled"`
	// PrivateNetworks lists internal networks in which other instances may be reached, even without
	// TLS.
	PrivateNetworks []netip.Prefix `yaml:"private"`
	// RootCAFile is a PEM file of CAs for verifying other instances; "" means the system's CAs.
	RootCAFile string `yaml:"roots"`
}

// Validate checks that RootCAFile can be loaded.
func (f Federation) Validate() error {
	_, err := f.CertPool()
	return err
}

// CertPool loads RootCAFile. It returns nil for the system's CAs.
func (f Federation) CertPool() (*x509.CertPool, error) {
	if f.RootCAFile == "" {
		return nil, nil
	}
	text, err := os.ReadFile(f.RootCAFile)
	if err != nil {
		return nil, fmt.Errorf("roots cannot be read: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("roots is %s: must be a PEM file with at least one certificate", f.RootCAFile)
	}
	return pool, nil
}

// FederationURL returns the instance's base URL for federation, or "" if it does not federate. The
// URL must use https. Its host must be a domain name, unless Federation.PrivateNetworks allows an
// IP address or a single-label name.
func (c *Config) FederationURL() string {
	u, err := url.Parse(c.PublicURL)
	if err != nil {
		return ""
	}
	if !c.Federation.Enabled || u.Scheme != "https" {
		return ""
	}
	name := strings.ToLower(u.Hostname())
	address, err := netip.ParseAddr(name)
	isIP := err == nil
	isSingleLabel := !isIP && !strings.Contains(strings.Trim(name, "."), ".")
	switch {
	case isIP && !slices.ContainsFunc(c.Federation.PrivateNetworks, func(p netip.Prefix) bool { return p.Contains(address) }):
		return ""
	case isSingleLabel && len(c.Federation.PrivateNetworks) == 0:
		return ""
	}
	return "https://" + strings.ToLower(u.Host)
}
