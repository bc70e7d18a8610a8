package moq

import (
	"bufio"
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync"
	"syscall"

	"github.com/gorilla/websocket"
	"golang.org/x/sys/unix"

	"shoal/internal/network/netconn"
	"shoal/relay/moq/qmux"
)

// These socket limits keep a slow viewer's backlog out of the kernel, where audio would wait behind
// video that cannot be skipped. maxUnsentBytes is still large enough to accept a usual batch in one
// write.
const socketBufferSize, maxUnsentBytes = 192 << 10, 64 << 10

var upgrader = websocket.Upgrader{
	// The pool stays empty, because qmux writes to the socket itself.
	ReadBufferSize: 256, WriteBufferPool: &sync.Pool{},
	// Any origin may connect, because access needs a token, not a cookie.
	CheckOrigin: func(*http.Request) bool { return true },
	// Accept sends the error response.
	Error: func(http.ResponseWriter, *http.Request, int, error) {},
}

// ServeHTTP accepts a session over WebSocket and returns once it is connected.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.Accept(w, r, WebSocket, func() (Conn, error) {
		for _, protocol := range Protocols() {
			name := qmux.SubprotocolPrefix + protocol
			if !slices.Contains(websocket.Subprotocols(r), name) {
				continue
			}
			ws, err := upgrader.Upgrade(hijacker{w}, r, http.Header{"Sec-Websocket-Protocol": {name}})
			if err != nil {
				return nil, err
			}
			limitBuffer(ws.NetConn())
			conn := qmux.Serve(ws)
			// This client wants media before it sends anything, so do not wait for its flow-control
			// limits.
			if r.URL.Query().Has(preloadKey) {
				conn.AssumeCredit(preloadCredit)
			}
			return socketConn{conn, protocol}, nil
		}
		return nil, errors.New("expected a WebSocket with subprotocol " + qmux.SubprotocolPrefix + lite05)
	})
}

// limitBuffer applies socketBufferSize and maxUnsentBytes to the TCP socket underneath conn.
func limitBuffer(conn net.Conn) {
	switch c := conn.(type) {
	case syscall.Conn:
		// The kernel's own limits apply if this fails.
		if raw, err := c.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) {
				_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_SNDBUF, socketBufferSize)
				_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsentBytes)
			})
		}
	case netconn.Wrapper:
		limitBuffer(c.NetConn())
	}
}

// socketConn adapts a QMux connection over WebSocket to the Conn interface.
type socketConn struct {
	*qmux.Conn
	protocol string
}

var (
	_ notifier = socketConn{}
	_ flusher  = socketConn{}
	_ notifier = (*qmux.Stream)(nil)
	_ queuer   = (*qmux.Stream)(nil)
)

func (c socketConn) Protocol() string { return c.protocol }

func (c socketConn) AcceptStream(ctx context.Context) (Stream, error) {
	return c.Conn.AcceptStream(ctx)
}

func (c socketConn) OpenUniStream(ctx context.Context) (SendStream, error) {
	return c.Conn.OpenUniStream(ctx)
}

// hijacker hijacks the connection through wrapped ResponseWriters. The WebSocket upgrader cannot
// unwrap them itself.
type hijacker struct{ http.ResponseWriter }

var _ http.Hijacker = hijacker{}

func (h hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return http.NewResponseController(h.ResponseWriter).Hijack()
}
