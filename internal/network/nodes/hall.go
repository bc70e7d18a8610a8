package nodes

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"
)

// subnetsTTL spares a busy node from asking the kernel for each request or packet.
const subnetsTTL = 2 * time.Second

// Subnets holds this machine's addresses, each with the length of its subnet.
type Subnets []netip.Prefix

// ReadSubnets returns the current subnets, or none if they cannot be read.
func ReadSubnets() Subnets {
	var subnets Subnets
	own, _ := net.InterfaceAddrs() // none after an error
	for _, a := range own {
		if subnet, err := netip.ParsePrefix(a.String()); err == nil {
			subnets = append(subnets, subnet)
		}
	}
	return subnets
}

// Contains reports whether an address is reached without a router.
func (s Subnets) Contains(ip netip.Addr) bool {
	ip = ip.Unmap().WithZone("")
	return slices.ContainsFunc(s, func(subnet netip.Prefix) bool { return subnet.Contains(ip) })
}

// InHall reports whether a client is on the local network. That includes all private addresses, and
// the machine's own subnets even if their addresses are public, as on a campus.
func (s Subnets) InHall(ip netip.Addr) bool {
	if scope := scopeOf(ip); scope != publicScope {
		return scope != noScope
	}
	return s.Contains(ip) || slices.ContainsFunc(s, func(subnet netip.Prefix) bool { return shareIPv6Link(subnet.Addr(), ip) })
}

// shareIPv6Link reports whether two IPv6 addresses are in the same /64. It assumes that length,
// because an address from DHCPv6 does not come with the length of its subnet.
func shareIPv6Link(own, client netip.Addr) bool {
	return own.Unmap().Is6() && netip.PrefixFrom(own, 64).Contains(client.WithZone(""))
}

type recentSubnets struct {
	Subnets
	readAt time.Time
}

var cachedSubnets atomic.Pointer[recentSubnets]

// InHall is like Subnets.InHall, for a recent result of ReadSubnets.
func InHall(ip netip.Addr) bool {
	if !IsPublic(ip) {
		return Subnets{}.InHall(ip) // the subnets matter only for a public address
	}
	recent := cachedSubnets.Load()
	if recent == nil || time.Since(recent.readAt).Abs() > subnetsTTL {
		recent = &recentSubnets{Subnets: ReadSubnets(), readAt: time.Now()}
		cachedSubnets.Store(recent)
	}
	return recent.InHall(ip)
}

// SenderInHall is like InHall for the sender of a request. It also accepts a sender in the same
// IPv6 /64 as the local address of its connection. The machine may have gained that address so
// recently that the cached subnets lack it.
func SenderInHall(r *http.Request, from netip.Addr) bool {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(interface{ AddrPort() netip.AddrPort })
	return InHall(from) || ok && shareIPv6Link(local.AddrPort().Addr(), from)
}
