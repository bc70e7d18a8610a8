//go:build linux

package testnet

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"shoal/internal/testkit/testenv"
)

// LAN is an Ethernet segment: a kernel bridge in a namespace of its own, and one veth pair per
// host. Unlike a Network it has ARP, IPv6 and carrier detection, but no delay or loss.
//
// Each host has the interface eth0, with the addresses 10.98.0.N/24, fd98::N/64 and fe80::N/64.
type LAN struct {
	tb        testing.TB
	bridge    *Host
	hostCount int
}

// NewLAN creates a LAN that lasts until the test ends. It needs root and iproute2.
func NewLAN(tb testing.TB) *LAN {
	tb.Helper()
	testenv.Root(tb, "network namespaces", testenv.Bridges, testenv.IPv6)
	l := &LAN{tb: tb}
	l.bridge = newNamespace(tb, "switch")
	// Hosts start on br0. Isolate moves them to br1.
	for _, name := range []string{"br0", "br1"} {
		l.IP(l.bridge, "link add "+name+" up type bridge mcast_snooping 0 forward_delay 0")
	}
	return l
}

// Host adds a host. The first is number 1.
func (l *LAN) Host(name string) *Host {
	l.tb.Helper()
	l.hostCount++
	return l.attach(name, l.hostCount)
}

// Replace removes a host and returns a new host with the same addresses. Like a machine that has
// restarted, the new host knows none of the old host's connections.
func (l *LAN) Replace(old *Host) *Host {
	l.tb.Helper()
	l.IP(l.bridge, "link delete "+portName(old))
	return l.attach(old.Name, old.number)
}

func (l *LAN) attach(name string, number int) *Host {
	l.tb.Helper()
	h := newNamespace(l.tb, name)
	h.number = number
	l.IP(l.bridge, fmt.Sprintf("link add %s up master br0 type veth peer name eth0 netns %s", portName(h), h.Namespace()))
	// The kernel's own link-local address would become usable only after a second or two. Chromium
	// sees that as a network change, and aborts its requests.
	l.IP(h, "link set lo up", "link set eth0 addrgenmode none", "link set eth0 up",
		fmt.Sprintf("address add fe80::%d/64 dev eth0 nodad", number))
	l.Renumber(h, 0)
	return h
}

// Renumber replaces the host's global addresses with 10.98.SUBNET.N/24 and fd98:0:0:SUBNET::N/64.
func (l *LAN) Renumber(h *Host, subnet byte) {
	l.tb.Helper()
	h.Addr = netip.AddrFrom4([4]byte{10, 98, subnet, byte(h.number)})
	h.ExternalAddr = h.Addr
	l.IP(h, "address flush dev eth0 scope global",
		fmt.Sprintf("address add %s/24 dev eth0", h.Addr),
		fmt.Sprintf("address add fd98:0:0:%d::%d/64 dev eth0 nodad", subnet, h.number))
}

// LimitDownlink limits the bit rate toward a host, in bit/s, with a queue of 100 ms.
func (l *LAN) LimitDownlink(h *Host, rate int64) {
	l.tb.Helper()
	command := fmt.Sprintf("qdisc replace dev %s root tbf rate %d burst 64k latency 100ms", portName(h), rate)
	l.bridge.run(l.tb, "", "tc", strings.Fields(command)...)
}

// Unplug pulls the host's cable. The host loses its carrier, and nothing that it sends arrives.
func (l *LAN) Unplug(h *Host) {
	l.tb.Helper()
	l.IP(l.bridge, "link set "+portName(h)+" down")
}

// Isolate moves hosts to a second switch. They keep their carrier and reach only each other.
func (l *LAN) Isolate(hosts ...*Host) {
	l.tb.Helper()
	for _, h := range hosts {
		l.IP(l.bridge, "link set "+portName(h)+" master br1")
	}
}

// Reconnect reverses Unplug and Isolate.
func (l *LAN) Reconnect(hosts ...*Host) {
	l.tb.Helper()
	for _, h := range hosts {
		l.IP(l.bridge, "link set "+portName(h)+" up master br0")
	}
}

// IP runs ip(8) commands in a host and returns their output.
func (l *LAN) IP(h *Host, commands ...string) string {
	l.tb.Helper()
	return h.ip(l.tb, commands...)
}

func (h *Host) ip(tb testing.TB, commands ...string) string {
	tb.Helper()
	return h.run(tb, strings.Join(commands, "\n")+"\n", "ip", "-batch", "-")
}

// run runs a program on the host with the given input, and returns its output.
func (h *Host) run(tb testing.TB, input, program string, args ...string) string {
	tb.Helper()
	cmd := exec.Command(testenv.Program(tb, program), args...)
	var out strings.Builder
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &out, &out
	err := h.Start(cmd)
	if err == nil {
		err = cmd.Wait()
	}
	if err != nil {
		tb.Fatalf("%s %q on %s: %v: %s", program, input, h.Name, err, &out)
	}
	return out.String()
}

// HasAddress reports whether the host's interface has the address.
func (l *LAN) HasAddress(h *Host, addr netip.Addr) bool {
	l.tb.Helper()
	return strings.Contains(l.IP(h, "address show dev eth0"), " "+addr.String()+"/")
}

func portName(h *Host) string { return fmt.Sprint("port", h.number) }

// newNamespace creates a host without interfaces.
func newNamespace(tb testing.TB, name string) *Host {
	tb.Helper()
	h := &Host{Name: name, tasks: make(chan func()), threadDone: make(chan struct{})}
	opened := make(chan error)
	onThread(func() {
		defer close(h.threadDone)
		err := unix.Unshare(unix.CLONE_NEWNET)
		if err == nil {
			h.nsFile, err = os.Open("/proc/thread-self/ns/net")
		}
		opened <- err
		if err != nil {
			return
		}
		for f := range h.tasks {
			f()
		}
	})
	if err := <-opened; err != nil {
		testenv.Missing(tb, "cannot create a network namespace: %v", err)
	}
	tb.Cleanup(func() {
		h.mu.Lock()
		h.closed = true
		h.mu.Unlock()
		close(h.tasks) // ends the thread, and with it the programs that it started
		<-h.threadDone
		_ = h.nsFile.Close()
	})
	return h
}
