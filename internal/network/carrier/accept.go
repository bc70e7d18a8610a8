package carrier

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/gorilla/websocket"
)

// Path is the route of the TCP carrier on a node's web port.
const Path = "/cluster/link"

// handshakeTimeout limits the whole setup of a TCP connection.
const handshakeTimeout = 5 * time.Second

var upgrader = websocket.Upgrader{HandshakeTimeout: handshakeTimeout, WriteBufferSize: maxMessageSize, WriteBufferPool: new(sync.Pool)}

// ClientAddr returns the address of a request's client.
func ClientAddr(r *http.Request) net.Addr {
	addr, _ := netip.ParseAddrPort(r.RemoteAddr)
	return net.TCPAddrFromAddrPort(addr)
}

// Accept turns a request for Path into a connection, which outlives the request. The context
// applies only to the handshake. After an error, the request needs no further response.
func Accept(
	ctx context.Context,
	w http.ResponseWriter,
	r *http.Request,
	config *tls.Config,
	limits func(alpn string) Limits,
) (Conn, error) {
	ws, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return nil, err
	}
	socket := newSocket(ws)
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	// The socket is closed when this function returns or the handshake times out, unless keepOpen
	// is called first. keepOpen returns false if it is too late for that.
	keepOpen := context.AfterFunc(ctx, func() { _ = socket.Close() })
	secure := tls.Server(socket, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	const isClient = false
	c, err := newTCPConn(ctx, secure, ClientAddr(r), limits(secure.ConnectionState().NegotiatedProtocol), isClient)
	if err != nil {
		return nil, errors.Join(err, ctx.Err())
	}
	if !keepOpen() {
		return nil, ctx.Err()
	}
	return c, nil
}
