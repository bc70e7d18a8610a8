// Package carrier provides encrypted connections with many streams, over QUIC or TCP.
//
// QUIC is the default between machines. TCP is for networks that block UDP, and for lossy lines,
// which quic-go's congestion controller (Reno) cannot fill. Its layers are:
//
//	streams     yamux
//	TLS 1.3     the same certificates and ALPN protocols as over QUIC
//	WebSocket   on the server's web port, so that it passes firewalls and reverse proxies
//	TCP         with BBR; the web port may add its own TLS
//
// Both carriers report closed connections and reset streams with quic-go's error types. The streams
// of a TCP connection share one queue, so urgent traffic needs its own connection.
package carrier

import (
	"context"
	"net"
	"time"

	"github.com/quic-go/quic-go"
)

// Conn is a connection on which either side can open streams. Apart from Open and Accept, its
// methods are those of *quic.Conn.
type Conn interface {
	Open(context.Context) (Stream, error)
	Accept(context.Context) (Stream, error)

	Context() context.Context
	CloseWithError(quic.ApplicationErrorCode, string) error
	ConnectionState() quic.ConnectionState
	ConnectionStats() quic.ConnectionStats
	RemoteAddr() net.Addr
}

// Stream is a bidirectional stream. Its Close never blocks and closes both directions: data already
// written is still delivered, and the peer's writes fail. If a Write is in progress, it fails and
// the peer reads an error instead of EOF.
type Stream interface {
	net.Conn
	// CloseWrite closes the sending side. The peer reads EOF after the data already written.
	CloseWrite() error
	// Reset abandons both directions. The peer gets a *quic.StreamError with the code.
	Reset(quic.StreamErrorCode)
}

// The optional methods of a connection to another node or a relay.
type (
	// Supersedable is a connection that can be reopened on a better carrier.
	Supersedable interface {
		// Superseded reports whether a new connection would use a better carrier.
		Superseded() bool
	}
	// Switcher is a connection whose opener may move to another carrier.
	Switcher interface {
		// Switching reports whether the opener is probably moving now.
		Switching() bool
	}
	// RTTReporter is a connection that measures its round-trip time.
	RTTReporter interface {
		// MinRTT returns the shortest round-trip time, or 0 if it is unknown.
		MinRTT() time.Duration
	}
)

// IsTCP reports whether a connection uses the TCP carrier.
func IsTCP(c Conn) bool {
	_, ok := c.(*tcpConn)
	return ok
}

// ReceivedWithin reports whether c is a TCP connection on which data has arrived in the last d.
func ReceivedWithin(c Conn, d time.Duration) bool {
	tcp, ok := c.(*tcpConn)
	if !ok {
		return false
	}
	age := time.Since(tcp.socket.openedAt)
	ageAtLastRead := time.Duration(tcp.socket.receivedAt.Load())
	return age-ageAtLastRead < d
}

// Trust lifts a TCP connection's limit on the bytes that an unauthenticated peer may send. QUIC
// needs no such limit, because it has flow control for the whole connection.
func Trust(c Conn) {
	if c, ok := c.(*tcpConn); ok {
		c.socket.trusted.Store(true)
	}
}

type bulkKey struct{}

// WithBulk marks the streams that are opened with the returned context as large transfers, which
// must not delay the live media of the same service.
func WithBulk(ctx context.Context) context.Context { return context.WithValue(ctx, bulkKey{}, true) }

// IsBulk reports whether a context comes from WithBulk.
func IsBulk(ctx context.Context) bool { return ctx.Value(bulkKey{}) != nil }
