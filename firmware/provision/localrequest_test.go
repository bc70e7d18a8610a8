package provision

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestIsLocalRequest(t *testing.T) {
	own := []net.Addr{
		&net.IPNet{IP: net.ParseIP("2001:db8:1::5"), Mask: net.CIDRMask(128, 128)},
		&net.IPNet{IP: net.ParseIP("203.0.113.5"), Mask: net.CIDRMask(24, 32)},
	}
	const lan = "192.168.1.7:5000"
	for _, tc := range []struct {
		client, host, header string
		want                 bool
	}{
		{lan, "shoal.local", "Origin: http://shoal.local", true},
		{lan, "SHOAL2.local.:80", "", true},
		{lan, "shoal", "", true},
		{lan, "shoal.lan", "", true},
		{lan, "192.168.1.5", "", true},
		{"169.254.1.1:5000", "169.254.1.2", "", true},
		{"[fe80::1%eth0]:5000", "shoal.local", "", true},
		{"[::ffff:10.42.0.9]:5000", "10.42.0.1", "", true},
		{"[2001:db8:1::9]:5000", "[2001:db8:1::5]", "", true},

		{"[2001:db8:2::9]:5000", "shoal.local", "", false},
		{"203.0.113.9:5000", "shoal.local", "", false},
		{"another node", "shoal.local", "", false},
		{lan, "203.0.113.5", "", false}, // a router that forwards a port
		{lan, "example.com", "Origin: http://example.com", false},
		{lan, "shoal.local.example.com", "", false},
		{lan, "shoal.local", "Origin: http://example.com", false},
		{lan, "shoal.local", "Origin: null", false},
		{lan, "shoal.local", "Sec-Fetch-Site: cross-site", false},
		{lan, "shoal.local", "X-Forwarded-For: 192.168.1.8", false},
		{lan, "shoal.local", "X-Forwarded-Proto: https", false},
		{lan, "shoal.local", "Forwarded: for=192.168.1.8", false},
		{lan, "shoal.local", "X-Real-IP: 192.168.1.8", false},
	} {
		r := httptest.NewRequest(http.MethodPost, "/", nil)
		r.RemoteAddr, r.Host = tc.client, tc.host
		if name, value, ok := strings.Cut(tc.header, ": "); ok {
			r.Header.Set(name, value)
		}
		if got := IsLocalRequest(r, own); got != tc.want {
			t.Errorf("%+v: got %t", tc, got)
		}
	}
}
