package listen

import (
	"net"
	"net/netip"
	"slices"
)

// OwnAddrs is like net.InterfaceAddrs, but omits the addresses that this machine must not
// advertise. These are the addresses of interfaces without a carrier, and addresses that are
// flagged as deprecated, such as the cluster's floating IP.
func OwnAddrs() ([]net.Addr, error) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil, err
	}
	unusable := unusableAddrs()
	return slices.DeleteFunc(all, func(a net.Addr) bool {
		p, err := netip.ParsePrefix(a.String())
		return err == nil && unusable[p.Addr()]
	}), nil
}

// SourceFor returns the address from which the kernel sends to remote, or the zero Addr if there is
// no route. It sends nothing.
func SourceFor(remote netip.Addr) netip.Addr {
	// Connecting a UDP socket only looks up the route, so any port will do.
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(remote, 9)))
	if err != nil {
		return netip.Addr{}
	}
	defer c.Close()
	return HostOf(c.LocalAddr())
}
