package floating

import (
	"errors"
	"io"
	"net"

	"github.com/pion/logging"
	"github.com/pion/mdns/v2"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// nameTTL is the TTL of mDNS answers, in seconds. It matters only when the floating IP is changed
// to another address. A move to another node does not change the answer.
const nameTTL = 60

// serveName answers mDNS queries for the setting's name on one interface, until the returned
// io.Closer is closed.
func serveName(iface *net.Interface, s Setting) (io.Closer, error) {
	var v4 *ipv4.PacketConn
	var v6 *ipv6.PacketConn
	c4, err4 := net.ListenMulticastUDP("udp4", iface, &net.UDPAddr{IP: net.IPv4(224, 0, 0, 251), Port: 5353})
	if err4 == nil {
		v4 = ipv4.NewPacketConn(c4)
		// ListenMulticastUDP has joined the mDNS group. Leave it again, here and for IPv6 below,
		// because mdns.NewServer joins the group itself, and a socket cannot join twice.
		_ = v4.LeaveGroup(iface, &net.UDPAddr{IP: net.IPv4(224, 0, 0, 251)})
	}
	c6, err6 := net.ListenMulticastUDP("udp6", iface, &net.UDPAddr{IP: net.ParseIP("ff02::fb"), Port: 5353})
	if err6 == nil {
		v6 = ipv6.NewPacketConn(c6)
		_ = v6.LeaveGroup(iface, &net.UDPAddr{IP: net.ParseIP("ff02::fb")})
	}
	if err4 != nil && err6 != nil {
		return nil, errors.Join(err4, err6)
	}
	server, err := mdns.NewServer(v4, v6,
		mdns.WithInterfaces(*iface), mdns.WithLocalNames(s.Name), mdns.WithLocalAddress(s.Address.AsSlice()),
		mdns.WithResponseTTL(nameTTL), mdns.WithCacheRefresh(false),
		mdns.WithLoggerFactory(&logging.DefaultLoggerFactory{Writer: io.Discard, DefaultLogLevel: logging.LogLevelDisabled}))
	if err != nil {
		if c4 != nil {
			_ = c4.Close()
		}
		if c6 != nil {
			_ = c6.Close()
		}
		return nil, err
	}
	return server, nil
}
