package listen

import "net/netip"

// How many bits of an IPv6 address say whose it is: one machine may have a whole /64, and one site a /48.
const Machine, Site = 64, 48

// Network is what counts as one address: an IPv4 address, or so many bits of an IPv6 address. It is the zero Prefix for no address: all
// without one are one.
func Network(ip netip.Addr, bitsOf6 int) netip.Prefix {
	ip = ip.Unmap().WithZone("")
	bits := 32
	if ip.Is6() {
		bits = bitsOf6
	}
	p, _ := ip.Prefix(bits) // fails for no address alone
	return p
}
