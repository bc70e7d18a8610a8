package httpd

import (
	"io"
	"net"
	"sync"

	"shoal/internal/network/netconn"
)

// The fast path (see fastPath) answers simple requests without net/http. At a connection's first
// other request, it hands the connection over to net/http with the types in this file.

// handoffListener passes to net/http the connections that the fast path hands over.
type handoffListener struct {
	net.Listener
	conns  chan net.Conn
	failed chan error
	once   sync.Once
	closed chan struct{}
}

// push passes c to net/http, or closes it if the listener is closed.
func (h *handoffListener) push(c net.Conn) {
	select {
	case h.conns <- c:
	case <-h.closed:
		_ = c.Close()
	}
}

// Accept returns the next connection that the fast path hands over.
func (h *handoffListener) Accept() (net.Conn, error) {
	select {
	case c := <-h.conns:
		return c, nil
	case err := <-h.failed:
		return nil, err
	case <-h.closed:
		return nil, net.ErrClosed
	}
}

// Close also closes the underlying listener.
func (h *handoffListener) Close() error {
	h.once.Do(func() { close(h.closed) })
	return h.Listener.Close()
}

// replayConn is a connection that first replays the bytes that the fast path has read.
type replayConn struct {
	net.Conn
	unread []byte
}

var (
	_ netconn.Wrapper    = (*replayConn)(nil)
	_ netconn.HalfCloser = (*replayConn)(nil)
	_ io.ReaderFrom      = (*replayConn)(nil)
)

func (c *replayConn) Read(p []byte) (int, error) {
	if len(c.unread) > 0 {
		n := copy(p, c.unread)
		if c.unread = c.unread[n:]; len(c.unread) == 0 {
			c.unread = nil // release the buffer
		}
		return n, nil
	}
	return c.Conn.Read(p)
}

// NetConn returns the underlying connection, for setting socket options.
func (c *replayConn) NetConn() net.Conn { return c.Conn }

// CloseWrite half-closes the connection. net/http calls it after an error response, so that the
// client can read the response.
func (c *replayConn) CloseWrite() error {
	if halfCloser, ok := c.Conn.(netconn.HalfCloser); ok {
		return halfCloser.CloseWrite()
	}
	return c.Conn.Close()
}

// ReadFrom preserves the underlying connection's sendfile support.
func (c *replayConn) ReadFrom(r io.Reader) (int64, error) { return io.Copy(c.Conn, r) }
