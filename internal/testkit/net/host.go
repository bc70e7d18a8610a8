//go:build linux

package testnet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// Host is a simulated machine with its own network namespace. It is safe for concurrent use.
type Host struct {
	Name         string
	Addr         netip.Addr // interface address
	ExternalAddr netip.Addr // address that others see; differs from Addr behind a NAT
	IPv6         netip.Addr // set by Network.EnableIPv6

	number     int
	nat        *nat              // guarded by the network's mu; nil without a NAT
	uplink     direction         // carries all packets from this host; guarded by the network's mu
	noUDP      bool              // guarded by the network's mu
	ipv6Flows  map[ipv6Flow]bool // what the firewall admits; guarded by the network's mu
	tun        *os.File
	nsFile     *os.File // keeps the namespace alive, and is used with setns
	tasks      chan func()
	threadDone chan struct{} // closed when the thread that starts programs has ended

	mu      sync.Mutex
	started []*os.Process
	closed  bool
}

// open creates the namespace.
func (h *Host) open() error {
	h.tasks, h.threadDone = make(chan func()), make(chan struct{})
	opened := make(chan error, 1)
	onThread(func() { h.runThread(opened) })
	return <-opened
}

// runThread creates the namespace and starts programs in it. It runs on a dedicated thread that
// ends with the host. The kernel kills those programs when the thread ends.
func (h *Host) runThread(opened chan<- error) {
	defer close(h.threadDone)
	err := unix.Unshare(unix.CLONE_NEWNET)
	if err != nil {
		err = fmt.Errorf("make a network namespace: %w", err)
	} else if h.nsFile, err = os.Open("/proc/thread-self/ns/net"); err == nil {
		if h.tun, err = openTUN(h.Addr); err != nil {
			err = errors.Join(err, h.nsFile.Close())
		}
	}
	opened <- err
	if err != nil {
		return
	}
	for f := range h.tasks {
		f()
	}
}

// close kills the host's programs and releases its namespace.
func (h *Host) close() error {
	h.mu.Lock()
	if h.closed || h.tun == nil {
		h.mu.Unlock()
		return nil
	}
	h.closed = true
	for _, p := range h.started {
		_ = p.Kill() // it may have ended
	}
	h.mu.Unlock()
	close(h.tasks)
	<-h.threadDone
	return errors.Join(h.tun.Close(), h.nsFile.Close())
}

// errClosed reports that a host is closed.
var errClosed = errors.New("the network is closed")

// Start is like cmd.Start, but runs the program on the host. The program is killed when the network
// is closed or this process dies. The caller must wait for it, and may pause and resume it with
// SIGSTOP and SIGCONT.
func (h *Host) Start(cmd *exec.Cmd) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return errClosed
	}
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = new(syscall.SysProcAttr)
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	started := make(chan error)
	h.tasks <- func() { started <- cmd.Start() } // a child inherits the thread's namespace
	if err := <-started; err != nil {
		return fmt.Errorf("start a program on %s: %w", h.Name, err)
	}
	h.started = append(h.started, cmd.Process)
	return nil
}

// Do calls f on a thread in the host's namespace. Sockets that f creates belong to that namespace,
// unless f creates them on another goroutine.
func (h *Host) Do(f func()) error {
	done := make(chan error, 1)
	onThread(func() {
		if err := h.enter(); err != nil {
			done <- fmt.Errorf("enter %s: %w", h.Name, err)
			return
		}
		// This is deferred so that Do also returns if f ends its goroutine, as Fatal does.
		defer func() { done <- nil }()
		f()
	})
	return <-done
}

// Namespace returns a path to the host's network namespace, for nsenter.
func (h *Host) Namespace() string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), h.nsFile.Fd()) }

// enter moves the calling thread into the namespace.
func (h *Host) enter() error {
	raw, err := h.nsFile.SyscallConn()
	if err != nil {
		return err
	}
	var setnsErr error
	if err := raw.Control(func(fd uintptr) { setnsErr = unix.Setns(int(fd), unix.CLONE_NEWNET) }); err != nil {
		return err
	}
	return setnsErr
}

// Dial connects from the host; address is an IP address with a port.
func (h *Host) Dial(ctx context.Context, network, address string) (c net.Conn, err error) {
	if _, perr := netip.ParseAddrPort(address); perr != nil {
		// Hostnames are refused, because the resolver would run on other threads, outside the
		// host's namespace.
		return nil, fmt.Errorf("dial from %s: %w", h.Name, perr)
	}
	if derr := h.Do(func() { c, err = new(net.Dialer).DialContext(ctx, network, address) }); derr != nil {
		return nil, derr
	}
	return c, err
}

// Listen opens a TCP listener on the host. Port 0 picks a free port.
func (h *Host) Listen(port uint16) (l net.Listener, err error) {
	at := netip.AddrPortFrom(h.Addr, port)
	if derr := h.Do(func() { l, err = net.ListenTCP("tcp4", net.TCPAddrFromAddrPort(at)) }); derr != nil {
		return nil, derr
	}
	return l, err
}

// ListenUDP opens a UDP socket on the host. Port 0 picks a free port.
func (h *Host) ListenUDP(port uint16) (c *net.UDPConn, err error) {
	at := netip.AddrPortFrom(h.Addr, port)
	if derr := h.Do(func() { c, err = net.ListenUDP("udp4", net.UDPAddrFromAddrPort(at)) }); derr != nil {
		return nil, derr
	}
	return c, err
}

// HTTP returns a client that connects from the host. Requests to the host's own address bypass the
// switch, so a test can still reach an isolated node.
func (h *Host) HTTP() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: h.Dial, MaxIdleConnsPerHost: 4}}
}
