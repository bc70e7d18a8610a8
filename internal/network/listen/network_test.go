package listen

import (
	"net/netip"
	"testing"
)

func TestNetwork(t *testing.T) {
	for _, tc := range []struct {
		addr, want string
		site       string
	}{
		{"192.0.2.1", "192.0.2.1/32", "192.0.2.1/32"},
		{"::ffff:192.0.2.1", "192.0.2.1/32", "192.0.2.1/32"},
		{"2001:db8:1:2:3:4:5:6", "2001:db8:1:2::/64", "2001:db8:1::/48"},
		{"fe80::1%eth0", "fe80::/64", "fe80::/48"},
	} {
		for bits, want := range map[int]string{MachineBits: tc.want, SiteBits: tc.site} {
			if got := ClientPrefix(netip.MustParseAddr(tc.addr), bits); got != netip.MustParsePrefix(want) {
				t.Errorf("%s counts as %v, want %s", tc.addr, got, want)
			}
		}
	}
	if got := ClientPrefix(netip.Addr{}, MachineBits); got.IsValid() {
		t.Errorf("no address counts as %v", got)
	}
}
