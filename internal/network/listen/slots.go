package listen

import (
	"net"
	"net/netip"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// SlotCounter limits a resource that clients hold, such as connections, per address and in total.
// Its memory use is proportional to what is held. It is safe for concurrent use.
type SlotCounter struct {
	MaxPerClient int // limit per IPv4 address or IPv6 /64
	MaxTotal     int

	mu        sync.Mutex
	used      int
	byNetwork map[netip.Prefix]int
}

// Take reserves a slot for the client at addr, or returns false if a limit is reached. The returned
// function frees the slot, and may be called more than once.
func (c *SlotCounter) Take(addr net.Addr) (release func(), ok bool) {
	from := clientNetwork(addr)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.used >= c.MaxTotal || c.byNetwork[from] >= c.MaxPerClient {
		return nil, false
	}
	if c.byNetwork == nil {
		c.byNetwork = make(map[netip.Prefix]int)
	}
	c.used++
	c.byNetwork[from]++
	return sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.used--
		c.byNetwork[from]--
		if c.byNetwork[from] == 0 {
			delete(c.byNetwork, from)
		}
	}), true
}

// InUse returns the number of slots in use.
func (c *SlotCounter) InUse() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.used
}

// clientNetwork returns the network that counts as one client.
func clientNetwork(addr net.Addr) netip.Prefix { return ClientPrefix(HostOf(addr), MachineBits) }

// HostOf returns the IP address of a TCP or UDP address, without a zone. For any other kind of
// address, it returns the zero Addr.
func HostOf(addr net.Addr) netip.Addr {
	if a, ok := addr.(interface{ AddrPort() netip.AddrPort }); ok {
		return a.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}

// ConnLimiter limits and counts open connections. It is for connections that have no TCP listener,
// such as HTTP/3 connections on a shared UDP socket.
type ConnLimiter struct {
	slots SlotCounter

	open              prometheus.Gauge
	accepted, refused prometheus.Counter
}

// NewConnLimiter returns a connection limiter that allows maxTotal connections, and maxPerClient
// for each IPv4 address or IPv6 /64. Its metrics use name as the listener label.
func (m *Metrics) NewConnLimiter(name string, maxTotal, maxPerClient int) *ConnLimiter {
	return &ConnLimiter{
		slots: SlotCounter{MaxTotal: maxTotal, MaxPerClient: maxPerClient},
		open:  m.open.WithLabelValues(name), accepted: m.accepted.WithLabelValues(name), refused: m.refused.WithLabelValues(name),
	}
}

// Take reserves a slot for the client at addr, or returns false if a limit is reached. The returned
// function frees the slot, and may be called more than once.
func (p *ConnLimiter) Take(addr net.Addr) (release func(), ok bool) {
	releaseSlot, ok := p.slots.Take(addr)
	if !ok {
		p.refused.Inc()
		return nil, false
	}
	p.accepted.Inc()
	p.open.Inc()
	return sync.OnceFunc(func() {
		p.open.Dec()
		releaseSlot()
	}), true
}
