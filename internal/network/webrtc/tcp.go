package webrtc

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"shoal/internal/sys/retry"
)

// maxSharedConns limits the connections that ServeTCP takes from another listener, whose own
// clients must still find room.
const maxSharedConns = 256

// IsTCP reports whether the first bytes of a connection belong to ICE-TCP. That starts with the
// 16-bit length (RFC 4571) of a STUN message of under 512 bytes, unlike TLS or HTTP.
func IsTCP(first []byte) bool { return len(first) > 0 && first[0] <= 1 }

// ServeTCP takes over an ICE-TCP connection that has arrived on another port, such as that of HTTPS.
func (e *Endpoint) ServeTCP(c net.Conn) {
	select {
	case e.listener.slots <- struct{}{}:
		release := sync.OnceFunc(func() { <-e.listener.slots })
		e.listener.offer(&sharedConn{Conn: c, release: release})
	default:
		_ = c.Close()
	}
}

// sharedConn is a connection that counts against maxSharedConns.
type sharedConn struct {
	net.Conn
	release func()
}

func (c *sharedConn) Close() error {
	c.release()
	return c.Conn.Close()
}

// tcpListener accepts the connections of the endpoint's own port and those passed to ServeTCP.
type tcpListener struct {
	net.Listener
	conns     chan net.Conn
	slots     chan struct{}
	closed    <-chan struct{}
	cancel    context.CancelFunc
	accepting sync.WaitGroup
}

func newTCPListener(own net.Listener) *tcpListener {
	ctx, cancel := context.WithCancel(context.Background())
	l := &tcpListener{
		Listener: own,
		conns:    make(chan net.Conn),
		slots:    make(chan struct{}, maxSharedConns),
		closed:   ctx.Done(),
		cancel:   cancel,
	}
	l.accepting.Go(func() { l.acceptOwn(ctx) })
	return l
}

// acceptOwn accepts connections on the endpoint's own port. It retries after an error, because a
// crowd can use up the file descriptors for a moment.
func (l *tcpListener) acceptOwn(ctx context.Context) {
	backoff := retry.Backoff{Min: 5 * time.Millisecond, Max: time.Second}
	for {
		c, err := l.Listener.Accept()
		if err == nil {
			backoff.Reset()
			l.offer(c)
			continue
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if backoff.Wait(ctx) != nil {
			return
		}
	}
}

func (l *tcpListener) offer(c net.Conn) {
	select {
	case l.conns <- c:
	case <-l.closed:
		_ = c.Close()
	}
}

func (l *tcpListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *tcpListener) Close() error {
	l.cancel()
	defer l.accepting.Wait()
	return l.Listener.Close()
}
