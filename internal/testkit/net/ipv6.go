//go:build linux

package testnet

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"testing"
	"time"

	"shoal/internal/testkit/testenv"
)

const ipv6HeaderSize = 40

// ipv6Flow is a connection as one of its hosts sees it.
type ipv6Flow struct {
	protocol              byte
	remote                *Host
	localPort, remotePort [2]byte
}

// EnableIPv6 gives each host the address 2001:db8:N::2 in a /64 of its own. A host behind a NAT
// gets a firewall that admits only replies, but translates nothing (RFC 6092). Call it before
// starting programs on the hosts. It needs iproute2.
func (n *Network) EnableIPv6(tb testing.TB, hosts ...*Host) {
	tb.Helper()
	testenv.Root(tb, "network namespaces", testenv.IPv6)
	for _, h := range hosts {
		addr := netip.MustParseAddr(fmt.Sprintf("2001:db8:%d::2", h.number))
		h.setSysctl(tb, "ipv6/conf/"+device+"/addr_gen_mode", "1") // no link-local address; see openTUN
		h.setSysctl(tb, "ipv6/conf/"+device+"/disable_ipv6", "0")
		h.ip(tb, fmt.Sprintf("address add %s/64 dev %s nodad", addr, device), "route add ::/0 dev "+device+" congctl cubic")
		n.mu.Lock()
		h.IPv6, h.ipv6Flows = addr, map[ipv6Flow]bool{}
		n.mu.Unlock()
	}
}

// setSysctl changes a setting below /proc/sys/net in the host's namespace.
func (h *Host) setSysctl(tb testing.TB, name, value string) {
	tb.Helper()
	var writeErr error
	enterErr := h.Do(func() { writeErr = os.WriteFile("/proc/sys/net/"+name, []byte(value), 0) })
	if err := errors.Join(enterErr, writeErr); err != nil {
		testenv.Missing(tb, "cannot configure host %s: %v", h.Name, err)
	}
}

// sendIPv6 is like send, for unicast UDP and TCP without extension headers.
func (n *Network) sendIPv6(from *Host, p []byte, now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	// In the IPv6 header, byte 6 is the protocol and the destination address starts at byte 24.
	protocol, destination := p[6], netip.AddrFrom16([16]byte(p[24:]))
	i := slices.IndexFunc(n.hosts, func(h *Host) bool { return h.IPv6 == destination })
	isAllowed := protocol == tcp || protocol == udp && !from.noUDP
	if i < 0 || !from.IPv6.IsValid() || !isAllowed {
		return
	}
	to := n.hosts[i]
	fromPort, toPort := [2]byte(p[ipv6HeaderSize:]), [2]byte(p[ipv6HeaderSize+2:])
	for _, departure := range from.uplink.arrivalTimes(now, len(p)) {
		outgoing := ipv6Flow{protocol: protocol, remote: to, localPort: fromPort, remotePort: toPort}
		incoming := ipv6Flow{protocol: protocol, remote: from, localPort: toPort, remotePort: fromPort}
		from.ipv6Flows[outgoing] = true
		// A host behind a NAT has a firewall, which admits only the flows on which that host has sent.
		if to.nat != nil && !to.ipv6Flows[incoming] {
			n.natDrops++
			return
		}
		n.schedule(from, to, p, departure)
	}
}
