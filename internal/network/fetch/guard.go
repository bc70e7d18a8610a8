package fetch

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
)

// ErrForbidden says that an address is none that may be reached: it is internal, or the request would go there in the clear.
var ErrForbidden = errors.New("destination not allowed")

// special are networks that are not the public Internet, beside those that netip knows (IANA's special-purpose address
// registries; RFC 6890).
var special = prefixes(
	"0.0.0.0/8", "100.64.0.0/10", "192.0.0.0/24", "192.0.2.0/24", "192.88.99.0/24", "198.18.0.0/15", "198.51.100.0/24",
	"203.0.113.0/24", "240.0.0.0/4", "2001::/23", "2001:db8::/32", "2002::/16", "3fff::/20",
)

// global is what of IPv6 is given out for the Internet: all else is reserved, or means something here alone.
var global = netip.MustParsePrefix("2000::/3")

// translated is where IPv6 holds an IPv4 address (RFC 6052), in the last four bytes.
var translated = netip.MustParsePrefix("64:ff9b::/96")

func prefixes(all ...string) []netip.Prefix {
	out := make([]netip.Prefix, len(all))
	for i, s := range all {
		out[i] = netip.MustParsePrefix(s)
	}
	return out
}

// internal says whether an address is not one of the public Internet.
func internal(ip netip.Addr) bool {
	ip = ip.Unmap().WithZone("")
	if translated.Contains(ip) {
		b := ip.As16()
		return internal(netip.AddrFrom4([4]byte(b[12:])))
	}
	return !ip.IsGlobalUnicast() || ip.IsPrivate() || ip.Is6() && !global.Contains(ip) || within(special, ip)
}

func within(all []netip.Prefix, ip netip.Addr) bool {
	return slices.ContainsFunc(all, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// addresses are this host's own, with their networks.
func addresses() []net.Addr {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil // then there is hardly a network to reach
	}
	return all
}

// beside says whether an address of IPv6 is in a network that this host is in. Things at home have public addresses there, and what keeps
// strangers from them is a router that is not between them and us. Whoever has one of IPv4, too, is reached by that.
func beside(ip netip.Addr, own []net.Addr) bool {
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.To4() == nil && n.Contains(ip.AsSlice())
	})
}

// judge says what is wrong with a connection to an address, which is what a name has resolved to.
func (c *Client) judge(address string, plain bool) error {
	a, err := netip.ParseAddrPort(address)
	if err != nil {
		return fmt.Errorf("%w: invalid address %q", ErrForbidden, address)
	}
	ip := a.Addr().Unmap().WithZone("")
	switch private := within(c.o.Private, ip); {
	case private:
		return nil
	case internal(ip) || ip.Is6() && beside(ip, addresses()):
		return fmt.Errorf("%w: %s is a private or internal address", ErrForbidden, ip)
	case plain:
		return fmt.Errorf("%w: HTTPS is required for %s", ErrForbidden, ip)
	}
	return nil
}
