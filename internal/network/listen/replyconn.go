package listen

import (
	"bytes"
	"net"
	"net/netip"
	"sync"
	"syscall"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// maxReplyRoutes limits the peers in each of a ReplyConn's two tables.
const maxReplyRoutes = 4096

// ReplyConn is a UDP socket that sends to each peer from the address that the peer last contacted.
// On a wildcard socket the kernel would choose the source address by route, and clients of a
// secondary address, such as a floating IP, would drop the replies.
//
// Only one goroutine may read, with ReadFromUDPAddrPort. Any goroutine may write.
type ReplyConn struct {
	*net.UDPConn
	oob [128]byte

	mu sync.RWMutex
	// These tables map each peer to the control message (IP_PKTINFO) that selects the source
	// address. When current is full, it replaces previous, so silent peers expire.
	current, previous map[netip.AddrPort][]byte
}

// NewReplyConn wraps udp. If the socket cannot report packet information (IP_PKTINFO), the kernel
// chooses the source address as usual.
func NewReplyConn(udp *net.UDPConn) *ReplyConn {
	// A wildcard socket must report each packet's destination address. Try the IPv6 option first,
	// and the IPv4 option if that fails.
	if HostOf(udp.LocalAddr()).IsUnspecified() && ipv6.NewPacketConn(udp).SetControlMessage(ipv6.FlagDst, true) != nil {
		_ = ipv4.NewPacketConn(udp).SetControlMessage(ipv4.FlagDst, true)
	}
	return &ReplyConn{UDPConn: udp, current: map[netip.AddrPort][]byte{}}
}

// ReadFromUDPAddrPort reads a datagram and records its destination address.
func (c *ReplyConn) ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error) {
	n, oobn, _, from, err := c.ReadMsgUDPAddrPort(b, c.oob[:])
	if err != nil {
		return n, from, err
	}
	if oobn == 0 { // no control message, so the destination address is unknown
		return n, from, nil
	}
	// Clear the interface index, so that replies follow the routing table as usual.
	if info := c.oob[syscall.CmsgLen(0):]; from.Addr().Is4() {
		clear(info[:4]) // ipi_ifindex in struct in_pktinfo
	} else {
		clear(info[16:20]) // ipi6_ifindex in struct in6_pktinfo
	}
	// Only this goroutine changes the table, so it reads it without the lock.
	if peer := unmapped(from); !bytes.Equal(c.current[peer], c.oob[:oobn]) {
		c.mu.Lock()
		if len(c.current) >= maxReplyRoutes {
			c.previous, c.current = c.current, map[netip.AddrPort][]byte{}
		}
		c.current[peer] = bytes.Clone(c.oob[:oobn])
		c.mu.Unlock()
	}
	return n, from, err
}

// sourceFor returns the control message that selects the source address for a peer, or nil.
func (c *ReplyConn) sourceFor(to netip.AddrPort) []byte {
	c.mu.RLock()
	source, ok := c.current[unmapped(to)]
	if !ok {
		source = c.previous[unmapped(to)]
	}
	c.mu.RUnlock()
	return source
}

// WriteToUDPAddrPort sends a datagram.
func (c *ReplyConn) WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error) {
	source := c.sourceFor(to)
	if source == nil {
		return c.UDPConn.WriteToUDPAddrPort(b, to)
	}
	n, _, err := c.WriteMsgUDPAddrPort(b, source, to)
	return n, err
}

// WriteTo implements net.PacketConn.
func (c *ReplyConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if udp, ok := to.(*net.UDPAddr); ok {
		return c.WriteToUDPAddrPort(b, unmapped(udp.AddrPort()))
	}
	return c.UDPConn.WriteTo(b, to)
}

func unmapped(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }
