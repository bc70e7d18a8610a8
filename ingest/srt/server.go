// Package srt accepts MPEG-TS from SRT callers in live mode (draft-sharabayko-srt-01). Call
// receives it from a listener instead.
//
// gosrt provides the wire format, encryption and loss recovery. This package has its own socket
// loop and handshake instead of using gosrt's Listener. That Listener discards the last packets
// when the sender closes, does not repeat a lost handshake response, and does not follow the
// sender's clock as it drifts.
//
// One goroutine reads the socket and owns the transport state of all connections. It wakes once per
// tick rather than per packet. Each connection has one more goroutine, for its session.
package srt

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	srtnet "github.com/datarhei/gosrt/net"
	"github.com/datarhei/gosrt/packet"
	"golang.org/x/sys/unix"

	"shoal/ingest/convert"
	"shoal/ingest/limit"
	"shoal/internal/live/broadcast"
)

const (
	// readInterval is the interval between reads. Wake-ups are most of the CPU cost of a stream.
	readInterval = 20 * time.Millisecond
	// recoveryInterval replaces readInterval while packets are missing, to leave time for more
	// retransmissions.
	recoveryInterval = 5 * time.Millisecond
	// burstPause replaces readInterval after burstSize datagrams, so that the socket does not
	// overflow.
	burstPause, burstSize = 2 * time.Millisecond, 64
	// maxReads limits how many datagrams are read before payload is delivered to the sessions
	// again.
	maxReads = 1024
)

// Options holds the settings and dependencies of a Server.
type Options struct {
	// Passphrase is required of every encoder. If it is empty, encryption is refused.
	Passphrase string
	Limiter    *limit.Limiter
	Converter  *convert.Converter
	Log        *slog.Logger
}

// Server accepts encoders on one UDP socket.
type Server struct {
	opts     Options
	socket   *socket
	cookies  *srtnet.SYNCookie
	conns    map[uint32]*conn // by our socket ID
	callers  map[caller]*conn
	sessions sync.WaitGroup
}

// caller identifies a connection during its handshake.
type caller struct {
	addr netip.AddrPort
	id   uint32 // the caller's own socket ID
}

// New returns a server that takes over the socket of udp. The caller must close the server.
func New(udp *net.UDPConn, o Options) (*Server, error) {
	cookies, err := srtnet.NewSYNCookie(udp.LocalAddr().String(), nil)
	if err != nil {
		return nil, fmt.Errorf("create SRT cookie secret: %w", err)
	}
	socket, err := newSocket(udp)
	if err != nil {
		return nil, fmt.Errorf("set up SRT socket: %w", err)
	}
	return &Server{opts: o, socket: socket, cookies: cookies, conns: map[uint32]*conn{}, callers: map[caller]*conn{}}, nil
}

// Run serves until ctx ends. It then disconnects all encoders and waits for their sessions.
func (s *Server) Run(ctx context.Context) error {
	defer s.sessions.Wait()
	defer func() {
		for _, c := range s.conns {
			s.remove(c, broadcast.ErrStopping)
		}
	}()
	for ctx.Err() == nil {
		if len(s.conns) == 0 {
			// If wait fails, for example because no descriptor is free, the loop polls instead.
			_ = s.socket.wait(ctx)
		}
		count := s.receive(ctx)
		now, pause := time.Now(), readInterval
		for _, c := range s.conns {
			awaitsMissingPackets := c.receiver.recoverUntil > now.Sub(c.start)
			if awaitsMissingPackets {
				pause = recoveryInterval
			}
			if err := c.tick(now); err != nil {
				s.remove(c, err)
			}
		}
		if count >= burstSize {
			pause = burstPause
		}
		time.Sleep(pause)
	}
	return nil
}

// receive handles the queued datagrams and returns their number.
func (s *Server) receive(ctx context.Context) (count int) {
	for now := time.Now(); count < maxReads; count++ {
		datagram, from, ok := s.socket.read()
		if !ok {
			break
		}
		s.handle(ctx, datagram, from, now)
	}
	return count
}

// Close releases the socket. Run must have returned, if it was called.
func (s *Server) Close() error { return unix.Close(s.socket.fd) }

// handle passes a datagram to the handshake or to its connection. A datagram for a connection must
// come from that connection's address. A connected socket (see Call) has finished its handshake,
// and the kernel checks the sender's address for it.
func (s *Server) handle(ctx context.Context, datagram []byte, from route, now time.Time) {
	if len(datagram) < headerSize {
		return
	}
	p, err := packet.NewPacketFromData(nil, datagram)
	if err != nil {
		return
	}
	h := p.Header()
	if h.IsControlPacket && h.ControlType == packet.CTRLTYPE_HANDSHAKE && !s.socket.connected {
		// The connection keeps the route, but the next read overwrites the socket's buffer.
		from.packetInfo = bytes.Clone(from.packetInfo)
		s.handshake(ctx, p, from, now)
		return
	}
	c := s.conns[h.DestinationSocketId]
	if c == nil {
		return
	}
	isFromPeer := s.socket.connected || c.route.remote == from.remote
	if !isFromPeer {
		return
	}
	if err := c.handle(p, now); err != nil {
		s.remove(c, err)
	}
}

// remove ends a connection. Its session reads the remaining payload, and then gets the given error.
func (s *Server) remove(c *conn, cause error) {
	delete(s.conns, c.id)
	delete(s.callers, c.caller)
	c.close(cause)
}
