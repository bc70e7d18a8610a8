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

// Federation says how the instance meets others. It does where PublicURL is an https URL with a name: that is its identity.
type Federation struct {
	Enabled bool `yaml:"enabled"`
	// Private are networks in which other instances may be though they are internal; those may also be reached without TLS.
	Private []netip.Prefix `yaml:"private"`
	// Roots is a PEM file of authorities that other instances' certificates are held against; "" for the system's.
	Roots string `yaml:"roots"`
}

// Validate reports all mistakes at once.
func (f Federation) Validate() error {
	_, err := f.Pool()
	return err
}

// Pool reads Roots; nil for the system's authorities.
func (f Federation) Pool() (*x509.CertPool, error) {
	if f.Roots == "" {
		return nil, nil
	}
	text, err := os.ReadFile(f.Roots)
	if err != nil {
		return nil, fmt.Errorf("roots cannot be read: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("roots is %s: must be a PEM file with at least one certificate", f.Roots)
	}
	return pool, nil
}

// Federated is the address under which the instance meets others, "" if it does not: an https URL of a name that the world may
// know, or, among instances of a private network, of anything in it.
func (c *Config) Federated() string {
	u, err := url.Parse(c.PublicURL)
	if !c.Federation.Enabled || err != nil || u.Scheme != "https" {
		return ""
	}
	name := strings.ToLower(u.Hostname())
	switch address, err := netip.ParseAddr(name); {
	case err == nil && !slices.ContainsFunc(c.Federation.Private, func(p netip.Prefix) bool { return p.Contains(address) }):
		return ""
	case err != nil && !strings.Contains(strings.Trim(name, "."), ".") && len(c.Federation.Private) == 0:
		return ""
	}
	return "https://" + strings.ToLower(u.Host)
}
