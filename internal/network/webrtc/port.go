package webrtc

import (
	"net"
	"net/netip"
	"sync"

	"github.com/pion/ice/v4"
	"github.com/pion/stun/v4"

	"shoal/internal/network/listen"
)

// Port carries all of a relay's connections to viewers on one UDP socket. Unlike an Endpoint, it
// serves full ICE agents, which send connectivity checks of their own. Those outgoing packets make
// a home router admit the viewer's replies. It is safe for concurrent use.
type Port struct {
	*udpMux
	conn *portConn
}

var _ ice.UDPMux = (*Port)(nil)

// NewPort returns a Port that serves on a socket until Close is called.
func NewPort(udp *net.UDPConn) *Port {
	reply := listen.NewReplyConn(udp)
	conn := &portConn{ReplyConn: reply, batches: newBatcher(reply)}
	return &Port{udpMux: newUDPMux(udp, conn), conn: conn}
}

// Number returns the local port number.
func (p *Port) Number() uint16 { return uint16(p.local.Port) }

// DefaultAddrs returns the addresses from which this machine reaches the Internet. An address is
// invalid if its family has no default route.
func DefaultAddrs() (ipv4, ipv6 netip.Addr) {
	// These documentation addresses only select a route. Nothing is sent.
	ipv4, ipv6 = listen.SourceFor(netip.MustParseAddr("192.0.2.1")), listen.SourceFor(netip.MustParseAddr("2001:db8::1"))
	if !ipv6.IsGlobalUnicast() {
		ipv6 = netip.Addr{}
	}
	return ipv4, ipv6
}

// GetListenAddresses implements ice.UDPMux. It returns only the default source address of each IP
// family. Connectivity checks leave from that address, so a firewall admits replies to no other.
func (p *Port) GetListenAddresses() []net.Addr {
	ipv4, ipv6 := DefaultAddrs()
	if !ipv4.IsValid() || !p.local.IP.IsUnspecified() {
		return p.udpMux.GetListenAddresses()
	}
	all := []net.Addr{&net.UDPAddr{IP: ipv4.AsSlice(), Port: p.local.Port}}
	if ipv6.IsValid() {
		all = append(all, &net.UDPAddr{IP: ipv6.AsSlice(), Port: p.local.Port})
	}
	return all
}

// portConn takes the responses to a Port's own STUN requests out of the packets that pion reads.
type portConn struct {
	*listen.ReplyConn
	batches *batcher
	pending sync.Map // by STUN transaction ID: the channel on which a request waits for its response
}

var _ ice.AddrPortReaderWriter = (*portConn)(nil)

func (c *portConn) ReadFromAddrPort(b []byte) (int, netip.AddrPort, error) {
	for {
		n, from, err := c.ReadFromUDPAddrPort(b)
		if err != nil {
			return n, from, err
		}
		if !stun.IsMessage(b[:n]) || !c.takeResponse(b[:n], from) {
			return n, from, nil
		}
	}
}

func (c *portConn) WriteToAddrPort(b []byte, to netip.AddrPort) (int, error) {
	return len(b), c.batches.write(b, to)
}
