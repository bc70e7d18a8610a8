package app

import (
	"context"
	"net"
	"net/http"
	"net/netip"

	"shoal/internal/network/listen"
)

// A protocol opens its sockets and returns a function that attaches it to the node.
//
// Sockets are opened before the data directory is read, so that a port in use is reported at once.
// When attach runs, the node's shared parts exist. It mounts routes on n.mux and registers servers
// with n.serve and cleanups with n.onClose. A protocol that is disabled returns nil, nil.
type protocol func(ctx context.Context, n *Node) (attach func() error, err error)

// protocols are attached in this order and stopped in reverse. Sources stop first, so that the
// media they have received is still segmented, recorded and served.
var protocols = []protocol{
	listenWebRTC,
	withoutSocket(attachFirstBoot),

	// Outputs.
	withoutSocket(attachHLS),
	withoutSocket(attachWHEP),
	withoutSocket(attachFeatures),
	withoutSocket(attachTracker),
	withoutSocket(attachMesh),
	withoutSocket(attachEdge),
	withoutSocket(attachDeadAir),
	withoutSocket(attachAttendance),
	withoutSocket(attachWebhooks),
	withoutSocket(attachSite),
	withoutSocket(attachSearch),
	listenHTTP,
	listenMoQ,
	withoutSocket(attachRadio),

	withoutSocket(closeBroadcastsOnStop),

	// Sources.
	listenRTMP,
	listenIcecast,
	listenSRT,
	withoutSocket(attachWHIP),
	listenRTSP,
}

// withoutSocket makes a protocol that has no listener of its own.
func withoutSocket(attach func(*Node) error) protocol {
	return func(_ context.Context, n *Node) (func() error, error) {
		return func() error { return attach(n) }, nil
	}
}

func (n *Node) openProtocols(ctx context.Context) (all []func() error, err error) {
	for _, open := range protocols {
		attach, err := open(ctx, n)
		if err != nil {
			return nil, err
		}
		if attach != nil {
			all = append(all, attach)
		}
	}
	return all, nil
}

// serve registers a server that runs for as long as the node does.
func (n *Node) serve(a actor) { n.servers = append(n.servers, a) }

// listenTCP opens a listener with a connection limit and metrics. It appears in addresses.json
// under name and is closed with the node.
func (n *Node) listenTCP(ctx context.Context, name, address string, limit int) (*listen.TCP, error) {
	l, err := listen.ListenTCP(ctx, name, address, limit, n.listenMetrics)
	if err != nil {
		return nil, err
	}
	n.addrs[name], n.tcpListeners[name] = l.Addr(), l
	n.onClose(func() { _ = l.Close() })
	return l, nil
}

// listenUDP opens a socket that appears in addresses.json under name and is closed with the node.
func (n *Node) listenUDP(ctx context.Context, name, address string) (*net.UDPConn, error) {
	c, err := listen.ListenUDP(ctx, name, address)
	if err != nil {
		return nil, err
	}
	n.addrs[name] = c.LocalAddr()
	n.onClose(func() { _ = c.Close() })
	return c, nil
}

// port returns the port of a listener, or 0 if it is off.
func (n *Node) port(name string) uint16 {
	if a, ok := n.addrs[name].(interface{ AddrPort() netip.AddrPort }); ok {
		return a.AddrPort().Port()
	}
	return 0
}

// routes is a ServeMux that remembers its patterns, so that a test can check that none disappears.
type routes struct {
	handler  http.ServeMux
	patterns []string
}

func (r *routes) Handle(pattern string, h http.Handler) {
	r.patterns = append(r.patterns, pattern)
	r.handler.Handle(pattern, h)
}

// boundAddr returns the address of a listener, or the zero Addr if it listens on all addresses.
func (n *Node) boundAddr(name string) netip.Addr {
	if a, ok := n.Addr(name).(interface{ AddrPort() netip.AddrPort }); ok {
		if ip := a.AddrPort().Addr().Unmap(); !ip.IsUnspecified() {
			return ip
		}
	}
	return netip.Addr{}
}
