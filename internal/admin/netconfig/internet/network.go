package internet

import (
	"net/netip"
	"time"

	"shoal/internal/network/nodes"
	"shoal/internal/network/portmap"
)

// localNetworkTTL spares a busy node from asking the kernel for each request or packet.
const localNetworkTTL = 2 * time.Second

// localNetwork describes the node's surroundings at one time.
type localNetwork struct {
	gateway netip.Addr // zero if there is none
	subnets nodes.Subnets
	readAt  time.Time
}

func readLocalNetwork() *localNetwork {
	n := &localNetwork{subnets: nodes.ReadSubnets(), readAt: time.Now()}
	n.gateway, _ = portmap.DefaultGateway()
	return n
}

// localNetwork returns a recent result of readLocalNetwork.
func (s *Service) localNetwork() *localNetwork {
	n := s.network.Load()
	if n == nil || time.Since(n.readAt) > localNetworkTTL {
		n = readLocalNetwork()
		s.network.Store(n)
	}
	return n
}

// isRouter reports whether an address is the router's. Some routers replace the source of forwarded
// connections with their own, so such a client may be anywhere.
func (n *localNetwork) isRouter(a netip.Addr) bool { return a.IsValid() && a == n.gateway }

// isNeighbor reports whether a client is on one of the node's own subnets, and is not the router.
func (n *localNetwork) isNeighbor(a netip.Addr) bool {
	return !n.isRouter(a) && n.subnets.Contains(a)
}

// isOutside reports whether a client may be on the Internet. Other private subnets and VPNs are not.
func (n *localNetwork) isOutside(a netip.Addr) bool {
	return n.isRouter(a) || !n.subnets.InHall(a)
}

// isNeighbor and isOutside read the network afresh, for the checks that guard the node.
func isNeighbor(a netip.Addr) bool { return readLocalNetwork().isNeighbor(a) }
func isOutside(a netip.Addr) bool  { return readLocalNetwork().isOutside(a) }
