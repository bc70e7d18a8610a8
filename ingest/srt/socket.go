package srt

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/datarhei/gosrt/packet"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"
)

const (
	// socketBufferSize holds the keyframes that arrive between two ticks. The kernel may grant
	// less.
	socketBufferSize = 4 << 20
	maxDatagramSize  = 1500
	headerSize       = 16
)

// socket is a non-blocking UDP socket that is not registered with Go's network poller. The poller
// would wake a thread for every datagram, even when no goroutine is waiting to read. Only one
// goroutine may read, but any goroutine may send.
type socket struct {
	fd        int
	connected bool // to a listener; see Call
	data      [maxDatagramSize]byte
	oob       [64]byte
}

// route holds the addressing needed to reply to a peer.
type route struct {
	remote netip.AddrPort
	zone   uint32
	// packetInfo is the packet information that came with the peer's datagram. Sending it back
	// makes a machine with several addresses reply from the address that the peer contacted.
	packetInfo []byte
}

// newSocket takes the socket from udp, which it closes.
func newSocket(udp *net.UDPConn) (*socket, error) {
	defer udp.Close()
	_ = udp.SetReadBuffer(socketBufferSize)
	// On a socket that listens on all addresses, ask for each datagram's destination address (see
	// route.packetInfo). Try IPv6 first, which fails on an IPv4 socket. If both fail, the kernel
	// picks the source address of replies.
	listensOnAll := udp.LocalAddr().(*net.UDPAddr).IP.IsUnspecified()
	if listensOnAll && ipv6.NewPacketConn(udp).SetControlMessage(ipv6.FlagDst, true) != nil {
		_ = ipv4.NewPacketConn(udp).SetControlMessage(ipv4.FlagDst, true)
	}
	raw, err := udp.SyscallConn()
	if err != nil {
		return nil, err
	}
	s := &socket{}
	controlErr := raw.Control(func(fd uintptr) { s.fd, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	return s, errors.Join(controlErr, err)
}

// wait blocks until a datagram is queued or ctx ends. It registers a duplicate of the descriptor
// with Go's poller for that time.
func (s *socket) wait(ctx context.Context) error {
	fd, err := unix.FcntlInt(uintptr(s.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(fd), "srt")
	defer f.Close()
	// When ctx ends, a deadline in the past interrupts the read.
	defer context.AfterFunc(ctx, func() { _ = f.SetReadDeadline(time.Unix(1, 0)) })()
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Read(func(fd uintptr) bool {
		_, _, err := unix.Recvfrom(int(fd), s.data[:], unix.MSG_PEEK)
		return !errors.Is(err, unix.EAGAIN)
	})
}

// read returns the next queued datagram, if any. The results are valid until the next call.
func (s *socket) read() (datagram []byte, from route, ok bool) {
	n, oobn, _, addr, err := unix.Recvmsg(s.fd, s.data[:], s.oob[:], 0)
	if err != nil {
		return nil, from, false // errors on a UDP socket are transient
	}
	switch a := addr.(type) {
	case *unix.SockaddrInet4:
		from.remote = netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port))
	case *unix.SockaddrInet6:
		from.remote, from.zone = netip.AddrPortFrom(netip.AddrFrom16(a.Addr), uint16(a.Port)), a.ZoneId
	}
	from.packetInfo = s.oob[:oobn]
	return s.data[:n], from, true
}

// send ignores errors, because SRT treats a packet that was not sent like a lost packet.
func (s *socket) send(to route, datagram []byte) {
	ip, port := to.remote.Addr(), int(to.remote.Port())
	var addr unix.Sockaddr = &unix.SockaddrInet6{Addr: ip.As16(), Port: port, ZoneId: to.zone}
	if s.connected {
		addr = nil
	} else if ip.Is4() {
		addr = &unix.SockaddrInet4{Addr: ip.As4(), Port: port}
	}
	_ = unix.Sendmsg(s.fd, datagram, to.packetInfo, addr, 0)
}

// encodeControl encodes a control packet. A nil body stands for the padding that libsrt expects.
func encodeControl(h packet.PacketHeader, body packet.CIF) []byte {
	p := packet.NewPacket(nil)
	defer p.Decommission()
	h.IsControlPacket = true
	*p.Header() = h
	if body == nil {
		p.SetData(make([]byte, 4))
	} else {
		_ = p.MarshalCIF(body) // writes to memory
	}
	var b bytes.Buffer
	_ = p.Marshal(&b)
	return b.Bytes()
}
