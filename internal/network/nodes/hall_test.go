package nodes

import (
	"net/netip"
	"testing"
)

func TestInHall(t *testing.T) {
	campus := Subnets{netip.MustParsePrefix("198.51.100.7/24"), netip.MustParsePrefix("2001:db8:1::7/128")}
	for addr, want := range map[string]bool{
		"198.51.100.200":        true,
		"::ffff:198.51.100.200": true,
		"2001:db8:1::9":         true,
		"192.168.1.7":           true,
		"100.64.0.9":            true,
		"127.0.0.1":             true,
		"fe80::7%eth0":          true,
		"198.51.101.200":        false,
		"2001:db8:2::9":         false,
		"0.0.0.0":               false,
	} {
		if got := campus.InHall(netip.MustParseAddr(addr)); got != want {
			t.Errorf("InHall(%s) = %t, want %t", addr, got, want)
		}
	}
}
