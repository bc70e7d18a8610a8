//go:build linux

package testnet

import (
	"container/heap"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/testenv"
)

// Network is a switch with hosts. Safe for concurrent use.
type Network struct {
	seed uint64
	wg   sync.WaitGroup
	stop chan struct{}
	wake chan struct{} // has a token when something is queued that is due before all others

	mu         sync.Mutex
	hosts      []*Host
	at         map[[4]byte]*Host // by the address outside
	directions map[[2]int]*direction
	queue      queue
	sequence   uint64
	refused    int64
	closed     bool
}

// New makes a network without hosts, which is closed when the test ends. The test is skipped if it does not run as root. What
// the switch does to the packets of a direction depends on the seed and their order.
func New(tb testing.TB, seed uint64) *Network {
	tb.Helper()
	if os.Geteuid() != 0 {
		testenv.Missing(tb, "network namespaces require root")
	}
	n := &Network{
		seed: seed, stop: make(chan struct{}), wake: make(chan struct{}, 1),
		at: map[[4]byte]*Host{}, directions: map[[2]int]*direction{},
	}
	n.wg.Go(n.deliver)
	tb.Cleanup(func() {
		if err := n.Close(); err != nil {
			tb.Error(err)
		}
	})
	return n
}

// Host adds a machine, with the next address of 10.99.0.0/24. The name is for errors.
func (n *Network) Host(tb testing.TB, name string) *Host { return n.add(tb, name, false) }

// NAT adds a machine behind a router of its own: it reaches the others, and nobody reaches it who was not spoken to first.
// Others see it under Outside, and under other ports. Only UDP and TCP pass; errors by ICMP do not.
func (n *Network) NAT(tb testing.TB, name string) *Host { return n.add(tb, name, true) }

func (n *Network) add(tb testing.TB, name string, behind bool) *Host {
	tb.Helper()
	n.mu.Lock()
	number := len(n.hosts) + 1
	if number > 250 || n.closed {
		n.mu.Unlock()
		tb.Fatalf("host %s: the network is full or closed", name)
	}
	h := &Host{Name: name, number: number, Addr: netip.AddrFrom4([4]byte{10, 99, 0, byte(number)})}
	h.Outside, h.uplink = h.Addr, *newDirection(n.seed, number, 0)
	if behind {
		h.Addr = netip.AddrFrom4([4]byte{192, 168, byte(number), 2})
		h.nat = newNAT(h.Addr.As4(), h.Outside.As4())
	}
	n.hosts = append(n.hosts, h)
	n.mu.Unlock()
	if err := h.open(); err != nil {
		tb.Fatalf("host %s: %v", name, err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.at[h.Outside.As4()] = h
	n.wg.Go(func() { n.read(h) })
	return h
}

// Set puts a rule on one direction. What is on its way stays.
func (n *Network) Set(from, to *Host, r Rule) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.direction(from, to).rule = r
}

// Between puts a rule on both directions.
func (n *Network) Between(a, b *Host, r Rule) {
	n.Set(a, b, r)
	n.Set(b, a, r)
}

// All puts a rule on every direction between the hosts that there are.
func (n *Network) All(r Rule) {
	n.each(func(_, _ *Host, d *direction) { d.rule = r })
}

// LimitUplink limits the bits per second that a host sends to all others together.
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

// Cut lets nothing pass in one direction any more.
func (n *Network) Cut(from, to *Host) { n.set(from, to, true) }

// Mend undoes Cut.
func (n *Network) Mend(from, to *Host) { n.set(from, to, false) }

func (n *Network) set(from, to *Host, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.direction(from, to).cut = cut
}

// Isolate cuts a host off from all others, both ways.
func (n *Network) Isolate(h *Host) {
	n.each(func(from, to *Host, d *direction) { d.cut = d.cut || from == h || to == h })
}

// Heal mends every direction. Rules stay.
func (n *Network) Heal() {
	n.each(func(_, _ *Host, d *direction) { d.cut = false })
}

// Traffic is what a direction has carried so far.
func (n *Network) Traffic(from, to *Host) Traffic {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.direction(from, to).traffic
}

// Refused counts the packets that routers have turned away, of all hosts.
func (n *Network) Refused() int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.refused
}

// Rebind has the router of a host behind a NAT forget everything, as when it starts anew: others see the host under other
// ports from now on.
func (n *Network) Rebind(h *Host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.nat != nil {
		h.nat.forget()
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

// direction gives one, under mu.
func (n *Network) direction(from, to *Host) *direction {
	key := [2]int{from.number, to.number}
	d := n.directions[key]
	if d == nil {
		d = newDirection(n.seed, from.number, to.number)
		n.directions[key] = d
	}
	return d
}

// Close ends all programs that are left and takes the hosts away. Whoever has started a program waits for it.
func (n *Network) Close() error {
	n.mu.Lock()
	again := n.closed
	n.closed = true
	hosts := n.hosts
	n.mu.Unlock()
	if again {
		return nil
	}
	close(n.stop)
	var all []error
	for _, h := range hosts {
		if err := h.close(); err != nil {
			all = append(all, fmt.Errorf("host %s: %w", h.Name, err))
		}
	}
	n.wg.Wait()
	return errors.Join(all...)
}

// longest is more than a packet may have: that is the interface's MTU.
const longest = 2 << 10

// read takes a host's packets until it is closed.
func (n *Network) read(h *Host) {
	b := make([]byte, longest)
	for {
		k, err := h.tun.Read(b)
		if err != nil {
			return
		}
		if k >= 20 && b[0]>>4 == 4 {
			n.send(h, append([]byte(nil), b[:k]...), time.Now())
		}
	}
}

// send queues a packet for whom it is for.
func (n *Network) send(from *Host, p []byte, now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	departures := from.uplink.pass(now, len(p))
	if len(departures) == 0 || from.noUDP && p[9] == udp {
		return
	}
	now = departures[0]
	to := [4]byte(p[16:20])
	many := netip.AddrFrom4(to).IsMulticast()
	if from.nat != nil && (many || !from.nat.out(p, now)) {
		n.refused++
		return
	}
	if many {
		for _, h := range n.hosts {
			if h != from && h.nat == nil && n.at[h.Outside.As4()] == h {
				n.carry(from, h, p, now)
			}
		}
		return
	}
	h := n.at[to]
	switch {
	case h == nil || h == from:
	case h.nat != nil && !h.nat.in(p, now):
		n.refused++
	default:
		n.carry(from, h, p, now)
	}
}

// carry queues a packet for a host, which is not changed any more, under mu.
func (n *Network) carry(from, to *Host, p []byte, now time.Time) {
	for _, at := range n.direction(from, to).pass(now, len(p)) {
		n.sequence++
		heap.Push(&n.queue, packet{at, n.sequence, to, p})
		if n.queue[0].sequence == n.sequence {
			select {
			case n.wake <- struct{}{}:
			default:
			}
		}
	}
}

// deliver hands over what is due, until the network is closed.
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
			// A host that is being taken away does not take it: it is lost, as on any line.
			_, _ = p.to.tun.Write(p.content)
		}
		if len(due) > 0 {
			continue // that took a moment
		}
		select {
		case <-wait:
		case <-n.wake:
		case <-n.stop:
			return
		}
	}
}

// packet is one on its way.
type packet struct {
	at       time.Time
	sequence uint64
	to       *Host
	content  []byte
}

// queue has the packet that is due first in front: a heap.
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
