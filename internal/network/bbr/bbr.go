// Package bbr selects the BBR congestion controller for TCP connections.
//
// Linux's default, CUBIC, slows down after every lost packet, so it cannot carry 3 Mbit/s over a
// line with 1% loss and a round trip of 80 ms. BBR measures the line's rate instead. Only the
// sender needs it. Any user may select it once the kernel module tcp_bbr is loaded.
package bbr

import (
	"net"
	"syscall"
	"time"

	"shoal/internal/network/netconn"
)

// maxLocalRoundTrip is the longest round trip on a local network. A slower peer with a private
// address is probably remote, behind a VPN or a gateway that hides public addresses.
const maxLocalRoundTrip = 20 * time.Millisecond

// Enable makes an established connection send with BBR. Selecting it any earlier would not be
// enough, because a route's controller overrides the socket's during the handshake. Wrappers such
// as *tls.Conn are unwrapped. If BBR is unavailable, the connection keeps its controller; "shoal
// doctor" reports that.
func Enable(c net.Conn) { control(c, enable) }

func control(c net.Conn, f func(fd uintptr)) {
	switch c := c.(type) {
	case syscall.Conn:
		if raw, err := c.SyscallConn(); err == nil {
			_ = raw.Control(f)
		}
	case netconn.Wrapper:
		control(c.NetConn(), f)
	}
}

// EnableIfRemote is like Enable if the peer has a public address or a long round trip. On a local
// network, CUBIC recovers within milliseconds, and BBR's pacing timers would only cost CPU time.
func EnableIfRemote(c net.Conn) {
	peer, ok := c.RemoteAddr().(*net.TCPAddr)
	if !ok || !peer.IP.IsGlobalUnicast() {
		return
	}
	control(c, func(fd uintptr) {
		if !peer.IP.IsPrivate() || roundTrip(fd) > maxLocalRoundTrip {
			enable(fd)
		}
	})
}
