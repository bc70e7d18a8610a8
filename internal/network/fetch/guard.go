package fetch

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
)

// ErrForbidden reports a destination that is internal or would be reached without TLS.
var ErrForbidden = errors.New("destination not allowed")

// specialNetworks lists the non-public networks that netip does not recognize (IANA's
// special-purpose address registries; RFC 6890).
var specialNetworks = prefixes(
	"0.0.0.0/8", "100.64.0.0/10", "192.0.0.0/24", "192.0.2.0/24", "192.88.99.0/24", "198.18.0.0/15", "198.51.100.0/24",
	"203.0.113.0/24", "240.0.0.0/4", "2001::/23", "2001:db8::/32", "2002::/16", "3fff::/20",
)

// globalUnicast is the IPv6 global unicast range. All other IPv6 addresses are reserved or local.
var globalUnicast = netip.MustParsePrefix("2000::/3")

// nat64Prefix is the NAT64 prefix, whose last four bytes are an IPv4 address (RFC 6052).
var nat64Prefix = netip.MustParsePrefix("64:ff9b::/96")

func prefixes(all ...string) []netip.Prefix {
	out := make([]netip.Prefix, len(all))
	for i, s := range all {
		out[i] = netip.MustParsePrefix(s)
	}
	return out
}

// isInternal reports whether ip is outside the public Internet.
func isInternal(ip netip.Addr) bool {
	ip = ip.Unmap().WithZone("")
	if nat64Prefix.Contains(ip) {
		b := ip.As16()
		return isInternal(netip.AddrFrom4([4]byte(b[12:])))
	}
	return !ip.IsGlobalUnicast() || ip.IsPrivate() || ip.Is6() && !globalUnicast.Contains(ip) || containsAddr(specialNetworks, ip)
}

func containsAddr(all []netip.Prefix, ip netip.Addr) bool {
	return slices.ContainsFunc(all, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// interfaceAddrs returns this host's interface addresses with their prefixes.
func interfaceAddrs() []net.Addr {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil // the network is probably unusable anyway
	}
	return all
}

// isOnLink reports whether an IPv6 address is on one of this host's networks. Such addresses are
// refused because home devices have public IPv6 addresses and rely on the router's firewall, which
// does not protect them from this host. A server on the same network that also has a public IPv4
// address can still be reached at that address.
func isOnLink(ip netip.Addr, ownAddrs []net.Addr) bool {
	return slices.ContainsFunc(ownAddrs, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.To4() == nil && n.Contains(ip.AsSlice())
	})
}

// checkAddress returns an error if connecting to the resolved address is forbidden.
func (c *Client) checkAddress(address string, plaintext bool) error {
	a, err := netip.ParseAddrPort(address)
	if err != nil {
		return fmt.Errorf("%w: invalid address %q", ErrForbidden, address)
	}
	ip := a.Addr().Unmap().WithZone("")
	switch allowed := containsAddr(c.o.Private, ip); {
	case allowed:
		return nil
	case isInternal(ip) || ip.Is6() && isOnLink(ip, interfaceAddrs()):
		return fmt.Errorf("%w: %s is a private or internal address", ErrForbidden, ip)
	case plaintext:
		return fmt.Errorf("%w: HTTPS is required for %s", ErrForbidden, ip)
	}
	return nil
}
