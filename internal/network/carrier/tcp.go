package carrier

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-yamux/v5"
	"github.com/quic-go/quic-go"

	"shoal/internal/sys/retry"
)

const (
	pingInterval = 2 * time.Second
	frameSize    = 16 << 10 // one TLS record
	// closeTimeout is how long a closed connection waits for the peer to read the reason.
	closeTimeout = time.Second
	maxCloseSize = 512
)

// Limits bounds the memory that the peer of a TCP connection can occupy.
type Limits struct {
	Streams uint32 // streams that the peer may have open; further ones are reset
	Window  uint32 // unread bytes per stream; at least 256 KiB are always allowed
}

// tcpConn implements Conn with yamux. Its goroutines end within closeTimeout of its context.
//
// Yamux cannot send a reason for closing. The client's first stream is therefore reserved for that:
// the side that closes writes the error code (a uvarint) and the reason, and the other hangs up.
type tcpConn struct {
	socket   *socket
	state    tls.ConnectionState
	remote   net.Addr
	session  *yamux.Session
	incoming chan *yamux.Stream
	ctx      context.Context
	cancel   context.CancelCauseFunc

	rtt, minRTT atomic.Int64 // nanoseconds
}

// abruptConn closes a TLS connection without the alert, which would block on a full socket.
type abruptConn struct{ *tls.Conn }

func (c abruptConn) Close() error { return c.NetConn().Close() }

// newTCPConn starts multiplexing on a TLS connection over a socket, after its handshake. The caller
// must close the socket if ctx ends first.
func newTCPConn(ctx context.Context, secure *tls.Conn, remote net.Addr, limits Limits, isClient bool) (_ *tcpConn, err error) {
	config := yamux.DefaultConfig()
	config.LogOutput, config.ReadBufSize, config.MaxMessageSize = io.Discard, 0, frameSize
	config.EnableKeepAlive, config.ConnectionWriteTimeout = false, writeTimeout // ping replaces keep-alives
	config.MaxIncomingStreams = limits.Streams + 1                              // one more for the stream that carries the close reason
	// A stream stays in the backlog even after it was reset, so a low limit needs some spare room.
	config.AcceptBacklog = max(int(config.MaxIncomingStreams), 8)
	config.InitialStreamWindowSize = max(config.InitialStreamWindowSize, limits.Window)
	config.MaxStreamWindowSize = config.InitialStreamWindowSize

	c := &tcpConn{socket: secure.NetConn().(*socket), state: secure.ConnectionState(), remote: remote, incoming: make(chan *yamux.Stream)}
	// closing is the stream that is reserved for the close reason. The client opens it and the
	// server accepts it. The nil arguments mean that yamux needs no memory manager.
	var closing *yamux.Stream
	if isClient {
		c.session, err = yamux.Client(abruptConn{secure}, config, nil)
		if err == nil {
			closing, err = c.session.OpenStream(ctx)
		}
	} else if c.session, err = yamux.Server(abruptConn{secure}, config, nil); err == nil {
		closing, err = c.session.AcceptStream()
	}
	if err != nil {
		return nil, err
	}
	c.ctx, c.cancel = context.WithCancelCause(context.Background())
	go c.run(closing)
	return c, nil
}

// run serves the connection until either side closes it.
func (c *tcpConn) run(closing *yamux.Stream) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(c.acceptStreams)
	tasks.Go(c.ping)
	tasks.Go(func() {
		c.cancel(readClose(closing))
		_ = c.session.Close()
	})
	<-c.ctx.Done()
	// If this side has closed the connection, send the reason, and give the peer closeTimeout to
	// hang up.
	if reason, ok := errors.AsType[*quic.ApplicationError](context.Cause(c.ctx)); ok && !reason.Remote {
		defer time.AfterFunc(closeTimeout, func() { _ = c.session.Close() }).Stop()
		_, _ = closing.Write(appendClose(nil, reason))
		_ = closing.CloseWrite()
		<-c.session.CloseChan()
	}
}

func appendClose(b []byte, e *quic.ApplicationError) []byte {
	return append(binary.AppendUvarint(b, uint64(e.ErrorCode)), e.ErrorMessage...)
}

// readClose waits until the peer closes the connection or the connection fails, and returns why.
func readClose(r io.Reader) error {
	b, err := io.ReadAll(io.LimitReader(r, maxCloseSize))
	if code, n := binary.Uvarint(b); n > 0 {
		return &quic.ApplicationError{Remote: true, ErrorCode: quic.ApplicationErrorCode(code), ErrorMessage: string(b[n:])}
	}
	if err == nil {
		return errors.New("invalid close message")
	}
	// The error is not wrapped, so that it cannot pass for a stream's EOF or deadline.
	return fmt.Errorf("TCP connection lost: %s", err.Error())
}

func (c *tcpConn) acceptStreams() {
	for {
		s, err := c.session.AcceptStream()
		if err != nil {
			return
		}
		select {
		case c.incoming <- s:
		case <-c.ctx.Done():
			return
		}
	}
}

// ping keeps the connection from becoming idle and measures the round-trip time. The kernel's TCP
// statistics cannot be used for that, because they cover only the path to a reverse proxy, if there
// is one.
func (c *tcpConn) ping() {
	for range retry.Poll(c.ctx, pingInterval) {
		if rtt, err := c.session.Ping(); err == nil {
			c.rtt.Store(int64(rtt))
			if least := c.minRTT.Load(); least == 0 || int64(rtt) < least {
				c.minRTT.Store(int64(rtt))
			}
		}
	}
}

func (c *tcpConn) Open(ctx context.Context) (Stream, error) {
	if err := errors.Join(context.Cause(c.ctx), ctx.Err()); err != nil {
		return nil, err
	}
	s, err := c.session.OpenStream(ctx)
	if err != nil {
		return nil, c.translate(err)
	}
	return newTCPStream(c, s), nil
}

func (c *tcpConn) Accept(ctx context.Context) (Stream, error) {
	select {
	case s := <-c.incoming:
		return newTCPStream(c, s), nil
	case <-c.ctx.Done():
		return nil, context.Cause(c.ctx)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *tcpConn) CloseWithError(code quic.ApplicationErrorCode, reason string) error {
	c.cancel(&quic.ApplicationError{ErrorCode: code, ErrorMessage: reason})
	return nil
}

func (c *tcpConn) Context() context.Context              { return c.ctx }
func (c *tcpConn) RemoteAddr() net.Addr                  { return c.remote }
func (c *tcpConn) ConnectionState() quic.ConnectionState { return quic.ConnectionState{TLS: c.state} }

func (c *tcpConn) ConnectionStats() quic.ConnectionStats {
	return quic.ConnectionStats{
		SmoothedRTT: time.Duration(c.rtt.Load()), MinRTT: time.Duration(c.minRTT.Load()),
		BytesSent: c.socket.sent.Load(), BytesReceived: c.socket.received.Load(),
	}
}
