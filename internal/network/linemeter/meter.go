// Package linemeter detects that a node's Internet line is full, and protects the viewers who were
// there first. It watches the TCP connections of outside viewers, and sends nothing itself. Other
// traffic to those viewers is counted as the outputs report it.
//
// A backlog alone proves nothing, because a viewer's own link may be slow. But a slow link keeps
// delivering at its usual rate while data is waiting. If several viewers who played well fall
// behind at once and receive less than before, they must share a link that is full. The total rate
// is then the speed of that link. docs/design/limits.md has the rules.
package linemeter

import (
	"net"
	"net/netip"
	"sync"

	"shoal/internal/sys/retry"
)

// Reading is the state of the line. Speeds are in bit/s of TCP payload.
type Reading struct {
	// Speed is what the line carries to viewers. It is 0 unless the line was lately seen to be full.
	Speed int64
	// LastSpeed is the latest Speed, or any clearly higher rate since. It remains after Speed has
	// expired, so it must not be used to limit anyone.
	LastSpeed int64
	// Tentative reports that Speed comes from a crowd in which nobody had played well. The crowd may
	// share a slow link far away, so a newcomer should be admitted to find out.
	Tentative bool
	// Retesting reports that Speed is about to expire. Pages and downloads should then get a little
	// more than Speed leaves for them. If the line is still full, that confirms Speed.
	Retesting bool
	// Congested reports that the line is making viewers fall behind.
	Congested bool
	// Surplus is the number of viewers for whom Speed has no room.
	Surplus int
	// Throttled is the number of viewers who are slowed down to protect earlier ones.
	Throttled int
	// Delivered is the total number of bytes that outside viewers have acknowledged, or were sent
	// without a watched connection.
	Delivered int64
	// Sustained is the part of Delivered that is not due to pages, downloads or a player's first burst.
	Sustained int64
}

// Policy is what the Meter needs to know about the node.
type Policy struct {
	// ViewerBitRate is the most that one viewer needs, in bit/s, or 0 if it is unknown.
	ViewerBitRate int64
	// Throttles is true if the Meter may slow the latest viewers of a full line.
	Throttles bool
}

// Meter watches connections. It is safe for concurrent use.
type Meter struct {
	isOutside func(netip.Addr) bool
	wake      chan struct{}

	mu       sync.Mutex
	policy   Policy
	sockets  map[netip.AddrPort]*socket // by peer
	reading  Reading
	reported map[netip.Addr]int64    // bytes since the last sample
	favored  map[netip.AddrPort]bool // viewers, since the last sample

	// Owned by Run.
	timeline  timeline
	viewers   map[netip.AddrPort]*viewer // see viewerOf
	estimator estimator
	ledger    ledger
}

// New returns a Meter for the clients for which isOutside is true. Call Run to keep it up to date.
func New(isOutside func(netip.Addr) bool) *Meter {
	return &Meter{
		isOutside: isOutside,
		wake:      make(chan struct{}, 1),
		sockets:   map[netip.AddrPort]*socket{},
		reported:  map[netip.Addr]int64{},
		favored:   map[netip.AddrPort]bool{},
		viewers:   map[netip.AddrPort]*viewer{},
		ledger:    ledger{accounts: map[netip.Addr]*account{}},
	}
}

// IsOutside reports whether traffic to an address crosses the line.
func (m *Meter) IsOutside(addr netip.Addr) bool { return m.isOutside(addr.Unmap()) }

// SetPolicy applies from the next sample.
func (m *Meter) SetPolicy(p Policy) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.policy = p
}

// Watch measures an accepted connection until it is closed, if its peer is outside.
func (m *Meter) Watch(c *net.TCPConn) {
	raw, err := c.SyscallConn()
	if err != nil {
		return // the connection is closed already
	}
	m.WatchConn(tcpConn{raw}, c.RemoteAddr().(*net.TCPAddr).AddrPort())
}

// WatchConn is like Watch, for any implementation of a connection.
func (m *Meter) WatchConn(c Conn, peer netip.AddrPort) {
	if !m.IsOutside(peer.Addr()) {
		return
	}
	peer = unmap(peer)
	m.mu.Lock()
	m.sockets[peer] = &socket{conn: c, peer: peer}
	m.mu.Unlock()
	retry.Wake(m.wake)
}

// Mark declares the purpose of a peer's connection, until done is called and its data has arrived.
// It does nothing if the connection is not watched.
func (m *Meter) Mark(peer netip.AddrPort, purpose Purpose) (done func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.sockets[unmap(peer)]
	if s == nil {
		return func() {}
	}
	s.marked = purpose
	s.marks++
	s.wasMarked = true
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		s.marks--
	}
}

// Favor exempts a client from throttling for as long as it stays connected. It has no effect for a
// private address. Such an address belongs to a router that hides many clients, whose connections
// cannot be told apart.
func (m *Meter) Favor(client netip.Addr) {
	if !m.IsOutside(client) {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.favored[viewerOf(unmap(netip.AddrPortFrom(client, 0)))] = true
}

func unmap(peer netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(peer.Addr().Unmap(), peer.Port())
}

// Count records bytes that an output has sent to a viewer, by any transport. Bytes that pass a
// watched connection are not counted twice.
func (m *Meter) Count(to netip.Addr, bytes int64) {
	if !m.IsOutside(to) {
		return
	}
	m.mu.Lock()
	m.reported[to] += bytes
	m.mu.Unlock()
	retry.Wake(m.wake)
}

// Reading returns the latest sample.
func (m *Meter) Reading() Reading {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.reading
}
