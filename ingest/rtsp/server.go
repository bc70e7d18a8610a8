// Package rtsp is the RTSP server. Encoders publish to rtsp://HOST/live/KEY, and players request
// rtsp://HOST/play/UUID, which Options.Play serves. Media travels on the RTSP connection or over
// UDP.
//
// gortsplib implements the protocol. A session lasts only as long as its connection, so the
// connection limits of ingest/limit also limit the sessions. Package pull reuses this package's
// code for receiving media.
package rtsp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/bluenviron/gortsplib/v4"
	"github.com/bluenviron/gortsplib/v4/pkg/base"

	"shoal/ingest/convert"
	"shoal/ingest/limit"
)

// maxPacketSize keeps a packet to a player within the minimum IPv6 MTU.
const maxPacketSize = 1232

// Playback sends one stream to one player.
type Playback interface {
	Stream() *gortsplib.ServerStream
	// Header returns the header fields of the response to PLAY. It is called before each Run.
	Header(*gortsplib.ServerSession, *base.URL) base.Header
	// Run sends media until ctx is canceled or the stream ends. It runs again after a pause.
	Run(context.Context, *gortsplib.ServerSession) error
	Close()
}

// Options are the dependencies of a Server.
type Options struct {
	Listener  net.Listener
	RTP, RTCP *net.UDPConn // an even port and the next
	Limiter   *limit.Limiter
	Converter *convert.Converter
	// Play admits the player that sent r for the given stream and query, or returns a refusal.
	Play func(ctx context.Context, s *gortsplib.Server, r *base.Request, stream, query string, from netip.Addr) (Playback, *base.Response)
}

// Server serves RTSP on the sockets in its Options. It closes them when it stops.
type Server struct {
	opts       Options
	rtspServer *gortsplib.Server
	udp        udpRouter
	ctx        context.Context
	cancel     context.CancelFunc
	workers    sync.WaitGroup
}

// New returns a server that is not running yet.
func New(o Options) *Server {
	s := &Server{opts: o, udp: udpRouter{conn: o.RTP, routes: map[netip.AddrPort]udpRoute{}}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.rtspServer = &gortsplib.Server{
		Handler:     handler{},
		RTSPAddress: o.Listener.Addr().String(), UDPRTPAddress: o.RTP.LocalAddr().String(), UDPRTCPAddress: o.RTCP.LocalAddr().String(),
		// Effectively disable the library's timeout, because the library does not see RTP over UDP
		// and would consider such publishers idle. The limiter disconnects idle publishers instead.
		ReadTimeout:   100 * 365 * 24 * time.Hour,
		MaxPacketSize: maxPacketSize,
		Listen:        func(string, string) (net.Listener, error) { return listener{o.Listener, s}, nil },
		ListenPacket: func(_, address string) (net.PacketConn, error) {
			if address == o.RTCP.LocalAddr().String() {
				return o.RTCP, nil
			}
			return s.udp.writeOnly()
		},
	}
	return s
}

// Serve runs until Stop is called, and returns when all sessions have ended.
func (s *Server) Serve() error {
	if err := s.rtspServer.Start(); err != nil {
		return fmt.Errorf("start RTSP server: %w", err)
	}
	s.workers.Go(s.udp.run)
	defer context.AfterFunc(s.ctx, s.rtspServer.Close)()
	err := s.rtspServer.Wait()
	if s.ctx.Err() != nil {
		err = nil
	}
	s.cancel()
	_ = s.opts.RTP.Close()
	s.workers.Wait()
	return err
}

// Stop disconnects all clients.
func (s *Server) Stop() { s.cancel() }

func (s *Server) countMalformed() {
	s.opts.Limiter.Metrics.Dropped.WithLabelValues("malformed_packet").Inc()
}

// listener admits connections before the library sees them.
type listener struct {
	net.Listener
	server *Server
}

func (l listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil, err
		} else if err != nil {
			time.Sleep(100 * time.Millisecond) // out of descriptors; the library would give up
			continue
		}
		c := &client{BatchConn: BatchConn{Conn: conn}, server: l.server, remote: limit.AddrPort(conn.RemoteAddr())}
		c.reader = NewReader(readerFunc(c.readLimited))
		c.reader.OnMalformed = l.server.countMalformed
		c.ctx, c.disconnect = context.WithCancel(l.server.ctx)
		context.AfterFunc(c.ctx, func() { _ = conn.Close() })
		if c.peer, err = l.server.opts.Limiter.Admit(c.remote, c.disconnect); err == nil {
			return c, nil
		}
		c.disconnect()
	}
}
