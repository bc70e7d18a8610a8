package listen

import (
	"net"
	"net/netip"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// Census limits a resource that clients hold, such as connections, per address and in total. Its
// memory use is proportional to what is held. It is safe for concurrent use.
type Census struct {
	Each int // limit per IPv4 address or IPv6 /64
	All  int

	mu    sync.Mutex
	held  int
	holds map[netip.Prefix]int
}

// Take reserves a slot unless a limit is reached. leave releases it and is idempotent.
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

// Held returns the number of slots in use.
func (c *Census) Held() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.held
}

// origin returns the network that counts as one client.
func origin(addr net.Addr) netip.Prefix { return Network(HostOf(addr), Machine) }

// HostOf is the IP address of a TCP or UDP address, without a zone; the zero Addr for others.
func HostOf(addr net.Addr) netip.Addr {
	if a, ok := addr.(interface{ AddrPort() netip.AddrPort }); ok {
		return a.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}

// Places limits and counts connections that have no TCP listener, such as HTTP/3 connections on a
// shared UDP socket.
type Places struct {
	census Census

	open              prometheus.Gauge
	accepted, refused prometheus.Counter
}

// Places returns a limit of all connections in total, and of each per IPv4 address or IPv6 /64. Its
// metrics use name as the listener label.
func (m *Metrics) Places(name string, all, each int) *Places {
	return &Places{
		census: Census{All: all, Each: each},
		open:   m.open.WithLabelValues(name), accepted: m.accepted.WithLabelValues(name), refused: m.refused.WithLabelValues(name),
	}
}

// Take reserves a slot unless a limit is reached. leave releases it and is idempotent.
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
