package volunteer

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/pion/stun/v4"
	"golang.org/x/sync/singleflight"

	"shoal/internal/network/nodes"
	"shoal/internal/network/portmap"
	"shoal/internal/network/webrtc"
	"shoal/internal/sys/retry"
	"shoal/relay/volunteer/link"
)

// A relay is usually behind a home router. This file finds the public addresses at which viewers
// can reach its UDP port. It asks a node's STUN server which address the relay's packets come from
// (the "seen" address), and can ask the router to forward the port (the "granted" address). A probe
// tests whether an unsolicited packet from the Internet arrives. A link is a connection to one
// viewer.

const (
	probeInterval = 30 * time.Second
	// seenTTL is how long links share one answer from a STUN server. It is shorter than any
	// router's UDP timeout.
	seenTTL        = 10 * time.Second
	resolveTimeout = time.Second
	maxSTUNServers = 8
)

// viewerPort is the UDP port on which the relay serves viewers. It finds out how the Internet can
// reach that port.
type viewerPort struct {
	*webrtc.Port
	relay   *Relay
	lookups singleflight.Group

	mu         sync.Mutex
	mapping    *portmap.Mapping // nil until the router has been asked
	ipv4, ipv6 string           // see link.Reachability
	lastSeen   struct {         // the last result of seenAddress
		stunURI string
		addr    netip.AddrPort
		at      time.Time
	}
}

func newViewerPort(r *Relay) *viewerPort {
	return &viewerPort{Port: webrtc.NewPort(r.opts.ViewerConn), relay: r, ipv4: link.PortUnknown, ipv6: link.PortUnknown}
}

// externalPorts returns the ports of the router that may lead to the relay. These are the port that
// a STUN server has seen, the one that the router has granted, and the relay's own port number,
// in case that was forwarded by hand.
func (p *viewerPort) externalPorts(seen netip.AddrPort) []uint16 {
	ports := []uint16{seen.Port(), p.Number()}
	if granted := p.granted(); granted.Port() != 0 && seen.Addr().Is4() {
		ports = append(ports, granted.Port())
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

func (p *viewerPort) granted() netip.AddrPort {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mapping == nil {
		return netip.AddrPort{}
	}
	return p.mapping.External
}

// candidates returns the addresses to offer a viewer besides the machine's own.
func (p *viewerPort) candidates(ctx context.Context, n *node, stunURI string) (all []netip.AddrPort) {
	if seen := p.seenAddress(ctx, n, stunURI); seen.IsValid() {
		for _, port := range p.externalPorts(seen) {
			all = append(all, netip.AddrPortFrom(seen.Addr(), port))
		}
	}
	// The address that the router has granted works even if the node is on the relay's own network, or
	// has no STUN server.
	if granted := p.granted(); nodes.IsPublic(granted.Addr()) && !slices.Contains(all, granted) {
		all = append(all, granted)
	}
	return all
}

// seenAddress returns the IPv4 address and port from which a node's STUN server sees the relay's
// packets. The result is invalid if the lookup fails. Links share one answer for seenTTL.
func (p *viewerPort) seenAddress(ctx context.Context, n *node, stunURI string) netip.AddrPort {
	answer, _, _ := p.lookups.Do(stunURI, func() (any, error) {
		p.mu.Lock()
		last := p.lastSeen
		p.mu.Unlock()
		if last.stunURI != stunURI || !last.addr.IsValid() || time.Since(last.at) > seenTTL {
			// After a failed lookup the address is invalid, so the next call tries again.
			last.addr, _, _ = p.Lookup(ctx, p.stunServers(ctx, n, stunURI, "ip4"))
			last.stunURI, last.at = stunURI, time.Now()
			p.mu.Lock()
			p.lastSeen = last
			p.mu.Unlock()
		}
		return last.addr, nil
	})
	return answer.(netip.AddrPort)
}

// stunServers resolves a node's STUN server in one address family. The URI usually names the IP
// address that the relay has dialed, so the other family comes from the node's other addresses.
func (p *viewerPort) stunServers(ctx context.Context, n *node, stunURI, family string) (servers []netip.AddrPort) {
	uri, err := stun.ParseURI(stunURI)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	resolve := func(host string) {
		ips, _ := net.DefaultResolver.LookupNetIP(ctx, family, host)
		for _, ip := range ips {
			servers = append(servers, netip.AddrPortFrom(ip.Unmap(), uint16(uri.Port)))
		}
	}
	resolve(uri.Host)
	if len(servers) == 0 {
		p.relay.mu.Lock()
		sameNode := slices.DeleteFunc(slices.Clone(n.directive.Nodes), func(other link.Peer) bool { return other.ID != n.id })
		p.relay.mu.Unlock()
		for _, address := range p.relay.allAddresses(sameNode) {
			host, _, _ := net.SplitHostPort(address)
			resolve(host)
		}
	}
	return servers[:min(len(servers), maxSTUNServers)]
}

// keepMapped asks the router to forward the port until ctx ends.
func (p *viewerPort) keepMapped(ctx context.Context) {
	portmap.Run(ctx, "Shoal relay", p.Number(), func(m portmap.Mapping) {
		p.mu.Lock()
		previous := p.mapping
		p.mapping = &m
		p.mu.Unlock()
		switch log := p.relay.opts.Log; {
		case previous != nil && previous.External == m.External: // unchanged, so log nothing
		case m.Err != nil:
			log.Warn("the router did not forward the relay's port; retrying", "port", p.Number(), "error", m.Err)
		default:
			log.Info("the router forwards the relay's port", "port", p.Number(), "external", m.External.Port())
		}
	})
}

// prober is a connected node whose STUN server answers probes.
type prober struct {
	node    *node
	stunURI string
}

func (r *Relay) probers() (all []prober) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.nodes {
		if n.directive.STUN != "" {
			all = append(all, prober{node: n, stunURI: n.directive.STUN})
		}
	}
	return all
}

// keepProbing tests the port regularly, and whenever the nodes or the mapping change, until ctx
// ends.
func (p *viewerPort) keepProbing(ctx context.Context) {
	var lastProbers []prober
	var lastGranted netip.AddrPort
	var lastAt time.Time
	for range retry.Poll(ctx, time.Second) {
		probers, granted := p.relay.probers(), p.granted()
		if slices.Equal(probers, lastProbers) && granted == lastGranted && time.Since(lastAt) < probeInterval {
			continue
		}
		ipv4 := p.probe(ctx, probers, "ip4")
		ipv6 := link.PortAbsent
		if _, own := webrtc.DefaultAddrs(); nodes.IsPublic(own) {
			ipv6 = p.probe(ctx, probers, "ip6")
		}
		p.mu.Lock()
		p.ipv4, p.ipv6 = ipv4, ipv6
		p.mu.Unlock()
		lastProbers, lastGranted, lastAt = probers, granted, time.Now()
	}
}

// probe tests one address family, with the first node that sees the relay across the Internet.
func (p *viewerPort) probe(ctx context.Context, probers []prober, family string) string {
	for _, via := range probers {
		seen, server, ok := p.Lookup(ctx, p.stunServers(ctx, via.node, via.stunURI, family))
		// The relay's own network is its public IPv4 address, or its IPv6 /64.
		ownNetwork := netip.PrefixFrom(seen.Addr(), min(seen.Addr().BitLen(), 64))
		if !ok || !nodes.IsPublic(seen.Addr()) || ownNetwork.Contains(server.Addr()) {
			continue // this node does not answer, or is on the relay's own network
		}
		if p.Probe(ctx, server, p.externalPorts(seen)) {
			return link.PortOpen
		}
		return link.PortClosed
	}
	return link.PortUnknown
}

// reachability returns the result of the last test. The receiver may be nil.
func (p *viewerPort) reachability() link.Reachability {
	if p == nil {
		return link.Reachability{IPv4: link.PortUnknown, IPv6: link.PortUnknown}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return link.Reachability{Port: int(p.Number()), IPv4: p.ipv4, IPv6: p.ipv6, RandomPort: p.relay.opts.RandomPort}
}

// describeRouter fills in what the relay's owner needs in order to open the port.
func (p *viewerPort) describeRouter(s *Status) {
	if own, _ := webrtc.DefaultAddrs(); own.IsValid() {
		s.LocalAddress = own.String()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch m := p.mapping; {
	case !p.relay.opts.MapPort: // s.Router stays "off"
	case m == nil:
		s.Router = "asking"
	case m.Err != nil:
		s.Router, s.RouterProblem = "failed", m.Err.Error()
	case p.ipv4 == link.PortClosed && m.External.Addr().IsGlobalUnicast() && !nodes.IsPublic(m.External.Addr()):
		s.Router = "nested" // the router's own address is not public, so it is behind another NAT
	default:
		s.Router = "granted"
	}
}
