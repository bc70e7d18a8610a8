package nodes

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"testing"
)

func TestViewerURL(t *testing.T) {
	const lan, public = "http://192.168.1.12:8080", "http://203.0.113.12:8080"
	addresses := httpAddresses(
		&Member{Addresses: []string{"172.17.0.1:4433", "[fd00::12]:4433", "192.168.1.12:4433", "203.0.113.12:4433", "n2.example:4433"}},
		&SoftState{HTTPPort: 8080},
	)
	for name, tt := range map[string]struct {
		url, from, header, configured, want string
	}{
		"by address":           {url: "http://192.168.1.11:8080", from: "192.168.1.50", want: lan},
		"by local name":        {url: "http://shoal.local", from: "192.168.1.50", want: lan},
		"routed guest VLAN":    {url: "http://192.168.1.11", from: "172.20.0.5", want: lan},
		"global IPv6 on link":  {url: "http://shoal.local", from: "[2001:db8::50]", want: "http://172.17.0.1:8080"},
		"IPv6 elsewhere":       {url: "http://shoal.local", from: "[2001:db8:1::50]", want: public},
		"Internet":             {url: "http://live.example.org", from: "198.51.100.7", want: public},
		"Internet, local Host": {url: "http://192.168.1.11", from: "198.51.100.7", want: public},
		"source NAT":           {url: "http://live.example.org", from: "172.17.0.1", want: public},
		"proxy":                {url: "http://192.168.1.11", from: "192.168.1.2", header: "X-Forwarded-For"},
		"HTTP/1.0 proxy":       {url: "http://192.168.1.11", from: "192.168.1.2", header: "HTTP/1.0"},
		"silent local proxy":   {url: "http://shoal", from: "127.0.0.1"},
		"localhost":            {url: "http://localhost:8080", from: "127.0.0.1"},
		"HTTPS":                {url: "https://shoal.local", from: "192.168.1.50"},

		"configured":              {url: "http://shoal.local", from: "192.168.1.50", configured: "http://n2.lan", want: "http://n2.lan"},
		"configured, HTTPS":       {url: "https://live.example.org", from: "198.51.100.7", configured: "https://n2.example.org", want: "https://n2.example.org"},
		"configured, mixed":       {url: "https://live.example.org", from: "198.51.100.7", configured: "http://n2.example.org"},
		"configured for the LAN":  {url: "http://live.example.org", from: "198.51.100.7", configured: lan},
		"configured behind proxy": {url: "http://127.0.0.1", from: "127.0.0.1", header: "Forwarded", configured: "https://n2.example.org", want: "https://n2.example.org"},
	} {
		local := &net.TCPAddr{IP: net.ParseIP("2001:db8::11")}
		r := httptest.NewRequestWithContext(context.WithValue(t.Context(), http.LocalAddrContextKey, local), http.MethodGet, tt.url, nil)
		r.RemoteAddr = tt.from + ":50000"
		if tt.header == "HTTP/1.0" {
			r.ProtoMinor = 0
		} else if tt.header != "" {
			r.Header.Set(tt.header, "198.51.100.7")
		}
		if got := ViewerOf(r).URL(&Route{URL: tt.configured, HTTP: addresses}); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestOnlyTheBoundAddressIsOffered(t *testing.T) {
	member := &Member{Addresses: []string{"192.168.1.12:4433"}}
	for bound, want := range map[string][]netip.AddrPort{"127.0.0.1": {netip.MustParseAddrPort("127.0.0.1:80")}, "::1": nil} {
		s, err := ParseSoftState((&SoftState{HTTPPort: 80, HTTPAddr: netip.MustParseAddr(bound)}).Append(nil))
		if got := httpAddresses(member, &s); err != nil || !slices.Equal(got, want) {
			t.Errorf("bound to %s: got %v, want %v (%v)", bound, got, want, err)
		}
	}
}
