//go:build linux

package testnet

import (
	"container/heap"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/testenv"
)

// Network is a switch with hosts. Safe for concurrent use.
type Network struct {
	seed   uint64
	subnet [3]byte // of the hosts' external addresses
	wg     sync.WaitGroup
	stop   chan struct{}
	wake   chan struct{} // signaled when a new packet is at the head of the queue

	mu         sync.Mutex
	hosts      []*Host
	byAddr     map[[4]byte]*Host // by Host.ExternalAddr
	directions map[[2]int]*direction
	queue      queue
	sequence   uint64 // of the latest packet; it orders packets that are due at the same time
	natDrops   int64
	closed     bool
}

// New returns an empty network, which is closed when the test ends. It requires root (see
// testenv.Root). Loss and jitter are determined by the seed and the order of each direction's
// packets.
func New(tb testing.TB, seed uint64) *Network {
	tb.Helper()
	testenv.Root(tb, "network namespaces", testenv.TUN, testenv.Cubic)
	n := &Network{
		seed: seed, subnet: [3]byte{10, 99, 0}, stop: make(chan struct{}), wake: make(chan struct{}, 1),
		byAddr: map[[4]byte]*Host{}, directions: map[[2]int]*direction{},
	}
	n.wg.Go(n.deliver)
	tb.Cleanup(func() {
		if err := n.Close(); err != nil {
			tb.Error(err)
		}
	})
	return n
}

// NewInternet is like New, but hosts get addresses in 203.0.113.0/24, which programs treat as public.
// Each host has a subnet of its own.
func NewInternet(tb testing.TB, seed uint64) *Network {
	tb.Helper()
	n := New(tb, seed)
	n.subnet = [3]byte{203, 0, 113}
	return n
}

// Host adds a machine, with the next address of 10.99.0.0/24. The name appears in error messages.
func (n *Network) Host(tb testing.TB, name string) *Host { return n.add(tb, name, false) }

// NAT adds a machine behind its own NAT router, which admits only replies. Other hosts see it at
// Host.ExternalAddr, with translated ports. Only UDP and TCP pass, not ICMP errors.
func (n *Network) NAT(tb testing.TB, name string) *Host { return n.add(tb, name, true) }

// SymmetricNAT is like NAT, but each destination sees another port, as with many mobile carriers.
func (n *Network) SymmetricNAT(tb testing.TB, name string) *Host {
	h := n.NAT(tb, name)
	n.mu.Lock()
	defer n.mu.Unlock()
	h.nat.symmetric = true
	return h
}

func (n *Network) add(tb testing.TB, name string, behindNAT bool) *Host {
	tb.Helper()
	n.mu.Lock()
	number := len(n.hosts) + 1
	if number > 250 || n.closed {
		n.mu.Unlock()
		tb.Fatalf("host %s: the network is full or closed", name)
	}
	h := &Host{Name: name, number: number, Addr: netip.AddrFrom4([4]byte{n.subnet[0], n.subnet[1], n.subnet[2], byte(number)})}
	h.ExternalAddr = h.Addr
	h.uplink = *newDirection(n.seed, number, 0) // no host has the number 0
	if behindNAT {
		h.Addr = netip.AddrFrom4([4]byte{192, 168, byte(number), 2})
		h.nat = newNAT(h.Addr.As4(), h.ExternalAddr.As4())
	}
	n.hosts = append(n.hosts, h)
	n.mu.Unlock()
	if err := h.open(); err != nil {
		tb.Fatalf("host %s: %v", name, err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.byAddr[h.ExternalAddr.As4()] = h
	n.wg.Go(func() { n.read(h) })
	return h
}

// Set applies a rule to one direction. Packets in flight are not affected.
func (n *Network) Set(from, to *Host, r Rule) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.direction(from, to).rule = r
}

// SetBetween applies a rule to both directions.
func (n *Network) SetBetween(a, b *Host, r Rule) {
	n.Set(a, b, r)
	n.Set(b, a, r)
}

// All applies a rule to every direction between the existing hosts.
func (n *Network) All(r Rule) {
	n.each(func(_, _ *Host, d *direction) { d.rule = r })
}

// LimitUplink limits a host's total outgoing bit rate, in bit/s.
func (n *Network) LimitUplink(h *Host, rate int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	h.uplink.rule.Rate = rate
}

// BlockUDP drops all UDP packets that a host sends from now on.
func (n *Network) BlockUDP(h *Host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	h.noUDP = true
}

// Cut drops all further packets in one direction.
func (n *Network) Cut(from, to *Host) { n.setCut(from, to, true) }

// Uncut undoes Cut.
func (n *Network) Uncut(from, to *Host) { n.setCut(from, to, false) }

func (n *Network) setCut(from, to *Host, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.direction(from, to).cut = cut
}

// Isolate cuts a host off from all others, both ways.
func (n *Network) Isolate(h *Host) {
	n.each(func(from, to *Host, d *direction) { d.cut = d.cut || from == h || to == h })
}

// Heal undoes all cuts. Rules are kept.
func (n *Network) Heal() {
	n.each(func(_, _ *Host, d *direction) { d.cut = false })
}

// Traffic returns the packet and byte counts of one direction so far.
func (n *Network) Traffic(from, to *Host) Traffic {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.direction(from, to).traffic
}

// NATDrops returns the number of packets that all NATs have dropped.
func (n *Network) NATDrops() int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.natDrops
}

// Rebind clears a host's NAT mappings, like a router restart, so that its external ports change.
func (n *Network) Rebind(h *Host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.nat != nil {
		h.nat.clearMappings()
	}
}

// each calls f, under mu, for every direction.
func (n *Network) each(f func(from, to *Host, d *direction)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, from := range n.hosts {
		for _, to := range n.hosts {
			if from != to {
				f(from, to, n.direction(from, to))
			}
		}
	}
}

// direction returns the state of one direction. The caller must hold mu.
func (n *Network) direction(from, to *Host) *direction {
	key := [2]int{from.number, to.number}
	d := n.directions[key]
	if d == nil {
		d = newDirection(n.seed, from.number, to.number)
		n.directions[key] = d
	}
	return d
}

// Close kills the remaining programs and removes the hosts. Callers of Host.Start must still wait
// for their programs.
func (n *Network) Close() error {
	n.mu.Lock()
	wasClosed := n.closed
	n.closed = true
	hosts := n.hosts
	n.mu.Unlock()
	if wasClosed {
		return nil
	}
	close(n.stop)
	var errs []error
	for _, h := range hosts {
		if err := h.close(); err != nil {
			errs = append(errs, fmt.Errorf("host %s: %w", h.Name, err))
		}
	}
	n.wg.Wait()
	return errors.Join(errs...)
}

// readBufferSize is the read buffer size, which exceeds the MTU.
const readBufferSize = 2 << 10

// read forwards a host's packets until the host is closed.
func (n *Network) read(h *Host) {
	b := make([]byte, readBufferSize)
	for {
		size, err := h.tun.Read(b)
		if err != nil {
			return
		}
		// The first four bits are the IP version. An IPv4 header has at least 20 bytes.
		if size >= 20 && b[0]>>4 == 4 {
			n.send(h, append([]byte(nil), b[:size]...), time.Now())
		} else if size >= ipv6HeaderSize+4 && b[0]>>4 == 6 {
			n.sendIPv6(h, append([]byte(nil), b[:size]...), time.Now())
		}
	}
}

// send routes an IPv4 packet to its destination. Byte 9 of its header is the protocol, and bytes 16
// to 19 are the destination address.
func (n *Network) send(from *Host, p []byte, now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	// The packet first passes the sender's uplink, which may delay or drop it.
	departures := from.uplink.arrivalTimes(now, len(p))
	if len(departures) == 0 || from.noUDP && p[9] == udp {
		return
	}
	now = departures[0]
	to := [4]byte(p[16:20])
	multicast := netip.AddrFrom4(to).IsMulticast()
	if from.nat != nil && (multicast || !from.nat.translateOut(p, now)) {
		n.natDrops++
		return
	}
	if multicast {
		n.scheduleMulticast(from, p, now)
		return
	}
	h := n.byAddr[to]
	switch {
	case h == nil || h == from: // no other host has that address, so the packet is dropped
	case h.nat != nil && !h.nat.translateIn(p, now):
		n.natDrops++
	default:
		n.schedule(from, h, p, now)
	}
}

// scheduleMulticast schedules p for every other host that is not behind a NAT. The caller must hold mu.
func (n *Network) scheduleMulticast(from *Host, p []byte, now time.Time) {
	for _, h := range n.hosts {
		isSetUp := n.byAddr[h.ExternalAddr.As4()] == h // Network.add sets this once the host is open
		if h != from && h.nat == nil && isSetUp {
			n.schedule(from, h, p, now)
		}
	}
}

// schedule schedules p, which must not be modified afterwards, for delivery. The caller must hold
// mu.
func (n *Network) schedule(from, to *Host, p []byte, now time.Time) {
	for _, at := range n.direction(from, to).arrivalTimes(now, len(p)) {
		n.sequence++
		heap.Push(&n.queue, packet{at, n.sequence, to, p})
		if n.queue[0].sequence == n.sequence { // it is due first, so deliver must reset its timer
			select {
			case n.wake <- struct{}{}:
			default:
			}
		}
	}
}

// deliver writes packets to their hosts when they are due, until the network is closed.
func (n *Network) deliver() {
	var due []packet
	for {
		var wait <-chan time.Time
		due = due[:0]
		n.mu.Lock()
		now := time.Now()
		for len(n.queue) > 0 && !n.queue[0].at.After(now) {
			due = append(due, heap.Pop(&n.queue).(packet))
		}
		if len(n.queue) > 0 {
			wait = time.After(n.queue[0].at.Sub(now))
		}
		n.mu.Unlock()
		for _, p := range due {
			// The packet is lost if the host is closing.
			_, _ = p.to.tun.Write(p.content)
		}
		if len(due) > 0 {
			continue // more may be due by now
		}
		select {
		case <-wait:
		case <-n.wake:
		case <-n.stop:
			return
		}
	}
}

// packet is a packet in flight.
type packet struct {
	at       time.Time
	sequence uint64
	to       *Host
	content  []byte
}

// queue is a min-heap of packets by delivery time.
type queue []packet

func (q queue) Len() int { return len(q) }

func (q queue) Less(i, j int) bool {
	if c := q[i].at.Compare(q[j].at); c != 0 {
		return c < 0
	}
	return q[i].sequence < q[j].sequence
}

func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }

func (q *queue) Push(x any) { *q = append(*q, x.(packet)) }

func (q *queue) Pop() any {
	last := len(*q) - 1
	p := (*q)[last]
	(*q)[last] = packet{}
	*q = (*q)[:last]
	return p
}
