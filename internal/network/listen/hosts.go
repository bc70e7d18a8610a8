package listen

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
)

// Hosts returns the addresses at which other devices can reach this machine: the source address of
// the default route, then other IPv4 addresses, then IPv6. It omits loopback addresses. It also
// omits link-local addresses, because they work only with the name of the viewer's network
// interface. The result is empty if the machine has no network.
func Hosts() []string {
	addrs, err := OwnAddrs()
	if err != nil {
		return nil
	}
	var hosts []string
	for _, h := range sortAddrs(addrs, defaultSourceAddr()) {
		hosts = append(hosts, h.String())
	}
	return hosts
}

// sortAddrs sorts a machine's addresses for Hosts.
func sortAddrs(addrs []net.Addr, preferred netip.Addr) []netip.Addr {
	var hosts []netip.Addr
	for _, a := range addrs {
		p, err := netip.ParsePrefix(a.String())
		if h := p.Addr().Unmap(); err == nil && !h.IsLoopback() && !h.IsLinkLocalUnicast() && !h.IsUnspecified() {
			hosts = append(hosts, h)
		}
	}
	rank := func(h netip.Addr) int {
		switch {
		case h == preferred:
			return 0
		case h.Is4():
			return 1
		}
		return 2
	}
	slices.SortStableFunc(hosts, func(a, b netip.Addr) int { return cmp.Compare(rank(a), rank(b)) })
	return hosts
}

// defaultSourceAddr returns the source address of the default route. Connecting a UDP socket looks
// up the route without sending anything. The destination is a documentation address (RFC 5737).
func defaultSourceAddr() netip.Addr {
	c, err := net.DialUDP("udp4", nil, &net.UDPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 9})
	if err != nil {
		return netip.Addr{}
	}
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}
