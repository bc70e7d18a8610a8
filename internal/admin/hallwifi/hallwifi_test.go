package hallwifi

import (
	"cmp"
	"net/http/httptest"
	"net/netip"
	"testing"
)

func TestFind(t *testing.T) {
	const hall = "http://a.local"
	board := func(id, http string, addresses ...string) Board {
		return Board{ID: id, Addresses: addresses, HTTP: []netip.AddrPort{netip.MustParseAddrPort(http)}}
	}
	boards := []Board{
		board("a", "192.168.0.2:80", "[::ffff:203.0.113.7]:5000", "192.168.0.2:4433", "[2001:db8:1::2]:4433"),
		board("b", "10.0.0.5:8080", "203.0.113.20:5000"),
		board("c", "10.1.0.5:80", "127.0.0.1:5000"),
	}
	for _, tc := range []struct{ name, remote, forwardedFor, wantNear string }{
		{"same address", "203.0.113.7:1", "", hall},
		{"next address", "203.0.113.8:1", "", ""},
		{"second venue", "203.0.113.20:1", "", "http://b.local:8080"},
		{"same IPv6 subnet", "[2001:db8:1::99]:1", "", hall},
		{"next IPv6 subnet", "[2001:db8:1:1::2]:1", "", ""},
		{"private source", "192.168.0.2:1", "", ""},
		{"local proxy shared with the board", "127.0.0.1:1", "", ""},
		{"trusted proxy", "203.0.113.7:0", "203.0.113.7", hall},
		{"two trusted proxies", "203.0.113.7:0", "203.0.113.7, 198.51.100.1", hall},
		{"untrusted header", "203.0.113.8:1", "203.0.113.7", ""},
		{"CDN shared with the board", "203.0.113.7:1", "198.51.100.9", ""},
		{"trusted proxy that adds ports", "203.0.113.7:0", "203.0.113.7:50123", hall},
		{"CDN before such a proxy", "203.0.113.7:0", "198.51.100.9, 203.0.113.7:50123", ""},
		{"that CDN before a trusted proxy", "203.0.113.7:0", "203.0.113.7, 198.51.100.9, 203.0.113.7", ""},
	} {
		r := httptest.NewRequest("POST", "/", nil)
		r.RemoteAddr = tc.remote
		if tc.forwardedFor != "" {
			r.Header.Set("X-Forwarded-For", tc.forwardedFor)
		}
		got, near := Find(r, boards)
		if got != cmp.Or(tc.wantNear, hall) || near != (tc.wantNear != "") {
			t.Errorf("%s: got %q and near=%t, want to be near %q", tc.name, got, near, tc.wantNear)
		}
	}
}
