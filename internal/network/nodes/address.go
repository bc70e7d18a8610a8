package nodes

import (
	"net"
	"net/netip"
	"slices"
)

// IsLocalHost reports whether a name or IP address means something only on a local network.
func IsLocalHost(host string) bool { return scopeOfHost(host) != publicScope }

// HasPublicAddress reports whether a node announces a domain or a public IPv4 address, as host:port.
// IPv6 addresses do not count, because machines behind a home router have public ones too.
func HasPublicAddress(addresses []string) bool {
	return slices.ContainsFunc(addresses, func(address string) bool {
		host, _, _ := net.SplitHostPort(address)
		ip, _ := netip.ParseAddr(host)
		return !ip.Is6() && !IsLocalHost(host)
	})
}
