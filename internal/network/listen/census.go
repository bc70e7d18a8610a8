package listen

import (
	"net"
	"net/netip"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// Census bounds what others hold of a node, such as connections, by address and in all. It is as large as what is held, and
// safe for concurrent use.
type Census struct {
	Each int // of an IPv4 address, or of an IPv6 network of 64 bits, which is what a host can have
	All  int

	mu    sync.Mutex
	held  int
	holds map[netip.Prefix]int
}

// Take counts one more, unless that is too many; leave gives it back, once.
func (c *Census) Take(addr net.Addr) (leave func(), ok bool) {
	from := origin(addr)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held >= c.All || c.holds[from] >= c.Each {
		return nil, false
	}
	if c.holds == nil {
		c.holds = make(map[netip.Prefix]int)
	}
	c.held++
	c.holds[from]++
	return sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.held--
		if c.holds[from]--; c.holds[from] == 0 {
			delete(c.holds, from)
		}
	}), true
}

// Held is how many are held now.
func (c *Census) Held() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.held
}

// origin is what counts as one address.
func origin(addr net.Addr) netip.Prefix { return Network(HostOf(addr), Machine) }

// HostOf is the IP address of a TCP or UDP address, without a zone; the zero Addr for others.
func HostOf(addr net.Addr) netip.Addr {
	if a, ok := addr.(interface{ AddrPort() netip.AddrPort }); ok {
		return a.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}

// Places limit and count connections that come over a socket which others share, where no TCP listener does: HTTP/3's.
type Places struct {
	census Census

	open              prometheus.Gauge
	accepted, refused prometheus.Counter
}

// Places makes a limit of all connections, each of them from one address (IPv6: a /64), which is counted by name as those of
// listeners are.
func (m *Metrics) Places(name string, all, each int) *Places {
	return &Places{
		census: Census{All: all, Each: each},
		open:   m.open.WithLabelValues(name), accepted: m.accepted.WithLabelValues(name), refused: m.refused.WithLabelValues(name),
	}
}

// Take counts one connection more, unless that is too many; leave gives its place back, once.
func (p *Places) Take(addr net.Addr) (leave func(), ok bool) {
	given, ok := p.census.Take(addr)
	if !ok {
		p.refused.Inc()
		return nil, false
	}
	p.accepted.Inc()
	p.open.Inc()
	return sync.OnceFunc(func() {
		p.open.Dec()
		given()
	}), true
}
