package listen

import "net/netip"

// IPv6 prefix lengths that identify a client: one machine may have a whole /64, and one site a /48.
const Machine, Site = 64, 48

// Network returns the prefix that counts as one client: a whole IPv4 address, or the first bitsOf6
// bits of an IPv6 address. It returns the zero Prefix for an invalid address.
func Network(ip netip.Addr, bitsOf6 int) netip.Prefix {
	ip = ip.Unmap().WithZone("")
	bits := 32
	if ip.Is6() {
		bits = bitsOf6
	}
	p, _ := ip.Prefix(bits) // fails only for an invalid address
	return p
}
