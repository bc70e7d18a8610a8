package listen

import "net/netip"

// MachineBits and SiteBits are the IPv6 prefix lengths that identify a client. One machine may have
// a whole /64, and one site a /48.
const MachineBits, SiteBits = 64, 48

// ClientPrefix returns the prefix that counts as one client: a whole IPv4 address, or the first
// ipv6Bits bits of an IPv6 address. It returns the zero Prefix for an invalid address.
func ClientPrefix(ip netip.Addr, ipv6Bits int) netip.Prefix {
	ip = ip.Unmap().WithZone("")
	bits := 32
	if ip.Is6() {
		bits = ipv6Bits
	}
	p, _ := ip.Prefix(bits) // fails only for an invalid address
	return p
}
