package volunteer

import (
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"
)

const linkDelay = 20 * time.Millisecond // one way

// internet is an in-memory UDP network for synctest. It implements simnet.Router.
type internet struct {
	simnet.Simnet

	mu    sync.Mutex
	hosts map[string]*host // by address
	loss  float64          // share of the packets
}

type host struct {
	simnet.PacketReceiver
	contacted map[string]bool
	behindNAT bool // it receives only from the addresses that it has contacted
	down      bool
	busyUntil time.Time // it receives nothing before then, like a process that gets no CPU
	sent      int       // bytes
}

func newInternet(t *testing.T) *internet {
	n := &internet{hosts: map[string]*host{}}
	n.Router = n
	t.Cleanup(func() { _ = n.Close() })
	return n
}

func (n *internet) socket(t *testing.T) net.PacketConn {
	n.mu.Lock()
	address := &net.UDPAddr{IP: net.IPv4(192, 0, 2, byte(len(n.hosts)+1)), Port: 4433}
	n.mu.Unlock()
	uplink := simnet.LinkSettings{Bandwidth: 20e6}
	conn := n.NewEndpoint(address, simnet.NodeBiDiLinkSettings{Uplink: uplink, LatencyFunc: func(simnet.Packet) time.Duration {
		n.mu.Lock()
		defer n.mu.Unlock()
		return max(linkDelay, time.Until(n.hosts[address.String()].busyUntil))
	}})
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// with calls f with the host of a socket.
func (n *internet) with(conn net.PacketConn, f func(*host)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f(n.hosts[conn.LocalAddr().String()])
}

func (n *internet) AddNode(address net.Addr, r simnet.PacketReceiver) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts[address.String()] = &host{PacketReceiver: r, contacted: map[string]bool{}}
}

func (n *internet) SendPacket(p simnet.Packet) error {
	n.mu.Lock()
	from, to := n.hosts[p.From.String()], n.hosts[p.To.String()]
	from.contacted[p.To.String()] = true
	from.sent += len(p.Data) + 28 // with the IP and UDP headers
	arrives := to != nil && !from.down && !to.down && (!to.behindNAT || to.contacted[p.From.String()]) && rand.Float64() >= n.loss
	n.mu.Unlock()
	if arrives {
		to.RecvPacket(p)
	}
	return nil
}

// pipeListener accepts in-memory connections.
type pipeListener chan net.Conn

func (l pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	l <- viewerConn{far}
	return near, nil
}

func (l pipeListener) Accept() (net.Conn, error) {
	if conn, ok := <-l; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error   { close(l); return nil }
func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

type viewerConn struct{ net.Conn }

func (viewerConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }
