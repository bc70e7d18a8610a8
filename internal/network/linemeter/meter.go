// Package linemeter measures a node's Internet line from the TCP connections of outside viewers. It
// sends nothing itself. Other traffic to those viewers is counted as the outputs report it.
//
// A slow viewer delays only its own data, but a full line delays everyone's. While data waits for
// most viewers at once, the sum of their delivery rates is therefore the line's speed. A keyframe or
// a newcomer's backlog causes such a moment well before the line is full on average.
package linemeter

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/sys/retry"
)

const (
	// The time between two samples grows with the number of sockets, which bounds the CPU cost.
	minInterval       = 100 * time.Millisecond
	maxInterval       = time.Second
	intervalPerSocket = time.Millisecond
	// Warmup is how long a new connection's bytes are left out of Reading.Sustained. They are a page
	// or a backlog, which do not recur.
	Warmup = 2 * time.Second
)

// Reading is the state of the line.
type Reading struct {
	// Speed is what the line carries to viewers, in bit/s of TCP payload. It is 0 if it is unknown.
	Speed int64
	// Delivered is the total number of bytes that outside viewers have acknowledged, or were sent
	// without a watched connection.
	Delivered int64
	// Sustained is the part of Delivered that is not due to downloads or new connections.
	Sustained int64
	// Congested reports that most outside viewers are falling behind.
	Congested bool
}

// Meter watches connections. It is safe for concurrent use.
type Meter struct {
	locate        Locator
	viewerBitRate atomic.Int64
	wake          chan struct{}

	mu       sync.Mutex
	added    []*socket
	links    map[netip.Prefix]bool // the node's own networks, as seen in accepted connections
	reading  Reading
	reported map[netip.Addr]int64 // bytes since the last sample

	// Owned by Run.
	sockets   []*socket
	estimator estimator
	ledger    ledger
}

// Locator reports whether a client is outside, if it knows the router better than the address tells.
type Locator func(netip.Addr) (outside, known bool)

// New returns a Meter. Call Run to keep it up to date.
func New(locate Locator) *Meter {
	return &Meter{
		locate:   locate,
		wake:     make(chan struct{}, 1),
		links:    map[netip.Prefix]bool{},
		reported: map[netip.Addr]int64{},
		ledger:   ledger{accounts: map[netip.Addr]*account{}},
	}
}

// IsOutside reports whether traffic to an address crosses the line.
func (m *Meter) IsOutside(addr netip.Addr) bool {
	addr = addr.Unmap()
	if outside, known := m.locate(addr); known {
		return outside
	}
	if !addr.IsGlobalUnicast() || addr.IsPrivate() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return !m.links[networkOf(addr)]
}

// networkOf returns an IPv4 address itself, or the /64 of an IPv6 address.
func networkOf(addr netip.Addr) netip.Prefix {
	addr = addr.Unmap().WithZone("")
	return netip.PrefixFrom(addr, min(64, addr.BitLen())).Masked()
}

// viewerOf returns a key that is the same for connections that may share a slow link of their own.
// A private address belongs to a router that hides its clients, so each connection counts there.
func viewerOf(peer netip.AddrPort) netip.AddrPort {
	if peer.Addr().Unmap().IsPrivate() {
		return peer
	}
	return netip.AddrPortFrom(networkOf(peer.Addr()).Addr(), 0)
}

// SetViewerBitRate sets the most that one viewer needs, in bit/s. Beyond it, a connection is taken
// for a download. With 0, none is.
func (m *Meter) SetViewerBitRate(bitRate int64) { m.viewerBitRate.Store(bitRate) }

// Watch measures an accepted connection until it is closed, if its peer is outside.
func (m *Meter) Watch(c *net.TCPConn) {
	local := networkOf(c.LocalAddr().(*net.TCPAddr).AddrPort().Addr())
	peer := c.RemoteAddr().(*net.TCPAddr).AddrPort()
	if local.Addr().Is6() || local == networkOf(peer.Addr()) {
		m.mu.Lock()
		m.links[local] = true
		m.mu.Unlock()
	}
	if !m.IsOutside(peer.Addr()) {
		return
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return // the connection is closed already
	}
	m.mu.Lock()
	m.added = append(m.added, &socket{flow: flow{openedAt: time.Now()}, raw: raw, peer: peer.Addr(), viewer: viewerOf(peer)})
	m.mu.Unlock()
	retry.Wake(m.wake)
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

// Run samples the connections until ctx ends. It sleeps while the line is unused.
func (m *Meter) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		if len(m.sockets) == 0 && len(m.ledger.accounts) == 0 {
			select {
			case <-m.wake:
			case <-ctx.Done():
			}
		}
		m.sample(time.Now())
		interval := time.Duration(len(m.sockets)) * intervalPerSocket
		_ = retry.Sleep(ctx, min(max(interval, minInterval), maxInterval)) // the loop checks ctx
	}
	return nil
}

func (m *Meter) sample(now time.Time) {
	m.mu.Lock()
	m.sockets = append(m.sockets, m.added...)
	m.added = nil
	for addr, bytes := range m.reported {
		m.ledger.add(addr, bytes, now)
	}
	clear(m.reported)
	m.mu.Unlock()

	var total, sustained int64
	viewers := map[netip.AddrPort]condition{}
	m.sockets = slices.DeleteFunc(m.sockets, func(s *socket) bool {
		info, ok := readInfo(s.raw)
		if !ok {
			return true
		}
		m.ledger.add(s.peer, s.written-info.written, now)
		s.written = info.written
		delivered, c := s.update(info, now)
		total += delivered
		sustained += s.sustain(delivered, m.viewerBitRate.Load(), now)
		if c != idle {
			viewers[s.viewer] = max(viewers[s.viewer], c)
		}
		return false
	})
	unwatched, unwatchedSustained := m.ledger.settle(m.viewerBitRate.Load(), now)
	elapsed := min(now.Sub(m.estimator.sampledAt), maxInterval)
	m.estimator.add(now, total+m.ledger.expected(elapsed), commonCondition(viewers))

	m.mu.Lock()
	defer m.mu.Unlock()
	m.reading.Speed = m.estimator.speed()
	m.reading.Congested = m.estimator.isCongested(now)
	m.reading.Delivered += total + unwatched
	m.reading.Sustained += sustained + unwatchedSustained
}
