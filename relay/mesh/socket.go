package mesh

import (
	"io"
	"net"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/network/netconn"
	"shoal/relay/mesh/wire"
)

// socket carries the messages between the node and one peer.
type socket interface {
	// read returns the next message, truncated to wire.MaxRequest+1 bytes.
	read(deadline time.Time) ([]byte, error)
	write(message []byte, deadline time.Time) error
	// close makes read fail. The reason may be nil.
	close(reason *websocket.CloseError)
}

// webSocket is a viewer's socket.
type webSocket struct{ conn *websocket.Conn }

// newWebSocket returns a socket that discards unsent data when the viewer closes it. Otherwise,
// when a viewer switches to a lower quality, queued parts of the old quality would keep using the
// viewer's slow link.
func newWebSocket(conn *websocket.Conn) webSocket {
	conn.SetCloseHandler(func(code int, _ string) error {
		// The reply arrives only if nothing is queued before it.
		_ = conn.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(code, ""), time.Now().Add(closeReplyTimeout))
		reset(conn.NetConn())
		return nil
	})
	return webSocket{conn}
}

const closeReplyTimeout = 20 * time.Millisecond

// reset closes a connection and discards any unsent data in the kernel's buffer.
func reset(conn net.Conn) {
	switch c := conn.(type) {
	case netconn.LingerSetter:
		_ = c.SetLinger(0)
		_ = conn.Close()
	case netconn.Wrapper:
		reset(c.NetConn())
	}
}

func (s webSocket) read(deadline time.Time) ([]byte, error) {
	_ = s.conn.SetReadDeadline(deadline)
	_, r, err := s.conn.NextReader()
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(r, wire.MaxRequest+1))
}

func (s webSocket) write(message []byte, deadline time.Time) error {
	_ = s.conn.SetWriteDeadline(deadline)
	if isPart(message) {
		return s.conn.WriteMessage(websocket.BinaryMessage, message)
	}
	return s.conn.WriteMessage(websocket.TextMessage, message)
}

func (s webSocket) close(reason *websocket.CloseError) {
	if reason != nil {
		_ = s.conn.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(reason.Code, reason.Text), time.Now().Add(time.Second))
	}
	_ = s.conn.Close()
}
