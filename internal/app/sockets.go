package app

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"syscall"

	"shoal/internal/network/listen"
	"shoal/internal/network/webrtc"
)

// maxICETCPConnections limits the WebRTC connections over TCP. It is high because a client may try
// several of the node's addresses at once.
const maxICETCPConnections = 1024

// sockets holds the listeners. They are opened before the data directory is read, so that a port in
// use is reported at once.
type sockets struct {
	*core
	webrtc          *webrtc.Endpoint // may be off
	http            httpSockets
	webtransportUDP *net.UDPConn // nil if WebTransport is off
	attach          []attachFunc // one for each enabled protocol
}

// openSockets opens the listeners of HTTP and of every enabled protocol.
func openSockets(ctx context.Context, c *core) (_ *sockets, err error) {
	n := &sockets{core: c, webrtc: webrtc.NewEndpoint(c.cfg.ICE, c.metrics)}
	if c.cfg.WebRTC != "" {
		if err := n.listenWebRTC(ctx, c.cfg.WebRTC); err != nil {
			return nil, err
		}
	}
	if n.http, err = c.listenHTTP(ctx); err != nil {
		return nil, err
	}
	if n.webtransportUDP, err = c.listenWebTransport(ctx); err != nil {
		return nil, err
	}
	for _, open := range protocols {
		attach, err := open(ctx, c)
		if err != nil {
			return nil, err
		}
		if attach != nil {
			n.attach = append(n.attach, attach)
		}
	}
	return n, nil
}

// listenWebRTC opens the WebRTC sockets, using the same port number for UDP and TCP.
func (n *sockets) listenWebRTC(ctx context.Context, address string) error {
	host, _, _ := net.SplitHostPort(address)
	for attempt := 1; ; attempt++ {
		udp, err := n.listenUDP(ctx, "webrtc", address)
		if err != nil {
			return err
		}
		_, port, _ := net.SplitHostPort(udp.LocalAddr().String())
		tcp, err := n.listenTCP(ctx, "webrtc", net.JoinHostPort(host, port), maxICETCPConnections)
		if err == nil {
			n.webrtc.Listen(udp, tcp)
			n.onClose(func() { _ = n.webrtc.Close() })
			return nil
		}
		_ = udp.Close()
		n.addrs.Delete("webrtc")
		// If any port will do (port 0), try up to ten times to find one that is free for both
		// protocols.
		mayRetry := errors.Is(err, syscall.EADDRINUSE) && strings.HasSuffix(address, ":0") && attempt < 10
		if !mayRetry {
			return err
		}
	}
}

// listenWebTransport opens the WebTransport socket. For port 0, it first tries the HTTP port's
// number, because third-party moq-lite players use the same URL for WebTransport and WebSocket.
func (n *core) listenWebTransport(ctx context.Context) (*net.UDPConn, error) {
	if n.cfg.WebTransport == "" || n.cfg.MoQ.MaxConnections == 0 {
		return nil, nil
	}
	if host, port, _ := net.SplitHostPort(n.cfg.WebTransport); port == "0" {
		if udp, err := n.listenUDP(ctx, "webtransport", net.JoinHostPort(host, strconv.Itoa(int(n.port("http"))))); err == nil {
			return udp, nil
		}
	}
	return n.listenUDP(ctx, "webtransport", n.cfg.WebTransport)
}

// listenTCP opens a listener with a connection limit and metrics. The listener appears in
// addresses.json under the given name, and is closed with the node.
func (n *core) listenTCP(ctx context.Context, name, address string, limit int) (*listen.TCP, error) {
	l, err := openPreferringLastPort(n, name, address, func(address string) (*listen.TCP, error) {
		return listen.ListenTCP(ctx, name, address, limit, n.listenMetrics)
	})
	if err != nil {
		return nil, err
	}
	n.addrs.Set(name, l.Addr())
	n.tcpListeners[name] = l
	n.onClose(func() { _ = l.Close() })
	return l, nil
}

// listenUDP opens a socket that appears in addresses.json under the given name, and is closed with
// the node.
func (n *core) listenUDP(ctx context.Context, name, address string) (*net.UDPConn, error) {
	open := func(address string) (*net.UDPConn, error) { return listen.ListenUDP(ctx, name, address) }
	c, err := openPreferringLastPort(n, name, address, open)
	if err != nil {
		return nil, err
	}
	n.addrs.Set(name, c.LocalAddr())
	n.onClose(func() { _ = c.Close() })
	return c, nil
}

// addrPort returns the address of a listener, or the zero value if it is off.
func (n *core) addrPort(name string) netip.AddrPort {
	if a, ok := n.addrs.Get(name).(interface{ AddrPort() netip.AddrPort }); ok {
		return a.AddrPort()
	}
	return netip.AddrPort{}
}

// port returns the port of a listener, or 0 if it is off.
func (n *core) port(name string) uint16 { return n.addrPort(name).Port() }
