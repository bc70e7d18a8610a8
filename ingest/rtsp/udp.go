package rtsp

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	pion "github.com/pion/rtp"

	"shoal/internal/network/listen"
)

const (
	// reorderDelay is how long the receiver waits for a missing UDP packet.
	reorderDelay = 100 * time.Millisecond
	// udpQueueSize holds a 1.4 MB keyframe.
	udpQueueSize      = 1024
	udpReadBufferSize = 4 << 20
)

// datagram is an RTP packet that waits for its publisher's goroutine.
type datagram struct {
	track  int
	packet *pion.Packet
	at     time.Time
}

type udpRoute struct {
	track int
	queue chan datagram
}

// udpRouter reads the RTP port and routes each packet to its publisher. The library is not used for
// this, because it holds back 64 packets after each loss, which is seconds of audio. The library
// would also run every publisher on one goroutine.
type udpRouter struct {
	conn *net.UDPConn

	mu     sync.RWMutex
	routes map[netip.AddrPort]udpRoute
}

// writeOnly returns a second handle to the socket, on which every read fails. The library uses this
// handle to send to players. The library's read loop exits at the first error, so it does not
// compete for incoming packets.
func (u *udpRouter) writeOnly() (net.PacketConn, error) {
	file, err := u.conn.File()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	c, err := net.FilePacketConn(file)
	if err != nil {
		return nil, err
	}
	return c, c.SetReadDeadline(time.Unix(1, 0)) // a deadline in the past makes every read fail
}

// add routes the packets from an address to a publisher. It returns false if another publisher
// sends from that address.
func (u *udpRouter) add(from netip.AddrPort, r udpRoute) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if other, taken := u.routes[from]; taken && other.queue != r.queue {
		return false
	}
	u.routes[from] = r
	return true
}

func (u *udpRouter) remove(queue chan datagram) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for from, r := range u.routes {
		if r.queue == queue {
			delete(u.routes, from)
		}
	}
}

// run routes incoming packets until the socket is closed.
func (u *udpRouter) run() {
	_ = u.conn.SetReadBuffer(udpReadBufferSize) // shoal doctor reports a low system limit
	buffer := make([]byte, 1<<16)
	for {
		n, from, err := u.conn.ReadFromUDPAddrPort(buffer)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue
		}
		u.mu.RLock()
		r, ok := u.routes[netip.AddrPortFrom(from.Addr().Unmap(), from.Port())]
		u.mu.RUnlock()
		if !ok {
			continue
		}
		p := new(pion.Packet)
		if p.Unmarshal(bytes.Clone(buffer[:n])) != nil {
			continue
		}
		select {
		case r.queue <- datagram{r.track, p, time.Now()}:
		default: // counted as lost when the next packet arrives
		}
	}
}

// repliesFromContactedAddress reports whether RTP over UDP would come from the address that the
// client used for its RTSP connection. Players drop packets from any other address. The library
// cannot choose the source address, and the kernel never chooses a floating IP.
func (c *client) repliesFromContactedAddress() bool {
	if !listen.HostOf(c.server.opts.RTP.LocalAddr()).IsUnspecified() {
		return true
	}
	source := listen.SourceFor(c.remote.Addr())
	return !source.IsValid() || source == listen.HostOf(c.LocalAddr())
}
