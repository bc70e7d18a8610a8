package config

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestFederated(t *testing.T) {
	private := []netip.Prefix{netip.MustParsePrefix("192.168.1.0/24")}
	for _, tc := range []struct {
		url     string
		private []netip.Prefix
		want    string
	}{
		{"", nil, ""},
		{"https://Live.Example.org", nil, "https://live.example.org"},
		{"https://live.example.org:8443/", nil, "https://live.example.org:8443"},
		{"http://live.example.org", nil, ""},
		{"https://shoal", nil, ""},
		{"https://shoal", private, "https://shoal"},
		{"https://192.168.1.7", nil, ""},
		{"https://192.168.1.7:8443", private, "https://192.168.1.7:8443"},
		{"https://10.0.0.7", private, ""},
		{"https://203.0.113.7", private, ""},
	} {
		c := Default()
		c.PublicURL, c.Federation.PrivateNetworks = tc.url, tc.private
		if got := c.FederationURL(); got != tc.want {
			t.Errorf("%s with private networks %v: %q, want %q", tc.url, tc.private, got, tc.want)
		}
		if c.Federation.Enabled = false; c.FederationURL() != "" {
			t.Errorf("%s: federation is not off", tc.url)
		}
	}
}

func TestRoots(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "empty.pem")
	assert.NoError(t, os.WriteFile(empty, nil, 0o600))
	for _, path := range []string{empty, empty + "-not"} {
		if (Federation{RootCAFile: path}).Validate() == nil {
			t.Errorf("%s was accepted", path)
		}
	}
	if pool, err := (Federation{}).CertPool(); pool != nil || err != nil {
		t.Errorf("%v, %v", pool, err)
	}
}
