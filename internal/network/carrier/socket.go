package carrier

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/network/bbr"
)

const (
	maxMessageSize = 32 << 10 // a WebSocket message holds one TLS record or handshake flight
	// maxUntrustedBytes limits what a peer may send before Trust. It fits a handshake and a join.
	maxUntrustedBytes = 128 << 10
	idleTimeout       = 3 * pingInterval
	writeTimeout      = 20 * time.Second
)

var errUntrusted = fmt.Errorf("unauthenticated peer sent more than %d bytes", maxUntrustedBytes)

// socket presents a WebSocket as a stream of bytes. It sets its own deadlines, and relies on the
// TLS connection above it to serialize reads and to serialize writes.
type socket struct {
	net.Conn
	ws      *websocket.Conn
	message io.Reader // the rest of the current message, or nil

	trusted        atomic.Bool
	sent, received atomic.Uint64
	openedAt       time.Time
	receivedAt     atomic.Int64 // nanoseconds after openedAt
}

func newSocket(ws *websocket.Conn) *socket {
	ws.SetReadLimit(maxMessageSize)
	conn := ws.NetConn()
	// Embed the connection below the web port's TLS, because closing a TLS connection can block.
	if outer, ok := conn.(*tls.Conn); ok {
		conn = outer.NetConn()
	}
	bbr.Enable(conn)
	return &socket{Conn: conn, ws: ws, openedAt: time.Now()}
}

func (s *socket) Read(b []byte) (n int, err error) {
	_ = s.SetReadDeadline(time.Now().Add(idleTimeout))
	for n == 0 && err == nil && len(b) > 0 {
		if s.message == nil {
			_, s.message, err = s.ws.NextReader()
			continue
		}
		n, err = s.message.Read(b)
		if err == io.EOF {
			s.message, err = nil, nil // only this message has ended, not the connection
		}
	}
	s.receivedAt.Store(int64(time.Since(s.openedAt)))
	if s.received.Add(uint64(n)) > maxUntrustedBytes && !s.trusted.Load() {
		return 0, errUntrusted
	}
	return n, err
}

func (s *socket) Write(b []byte) (int, error) {
	_ = s.ws.SetWriteDeadline(time.Now().Add(writeTimeout))
	if err := s.ws.WriteMessage(websocket.BinaryMessage, b); err != nil {
		return 0, err
	}
	s.sent.Add(uint64(len(b)))
	return len(b), nil
}
