package link

import (
	"context"
	"errors"
	"net"

	"github.com/quic-go/quic-go"

	"shoal/internal/network/carrier"
	"shoal/internal/network/rpc"
)

// QUIC error codes for closing a connection. CodeNoError is a normal close, CodeRevoked means that
// the invitation was revoked, and CodeProtocol reports a protocol violation.
const (
	CodeNoError  quic.ApplicationErrorCode = 0
	CodeRevoked  quic.ApplicationErrorCode = 1
	CodeProtocol quic.ApplicationErrorCode = 2
	CodeReplaced quic.ApplicationErrorCode = 3 // the same relay has connected again
)

// Conn is a connection between a relay and a node. The relay opens the control stream, and then one
// stream for each media request (see package relay/peer). The node opens one stream for each swarm.
type Conn struct {
	*quic.Conn
	TCP carrier.Conn // set instead of Conn; only the methods declared here may then be called
}

func (c Conn) carrier() carrier.Conn {
	if c.TCP != nil {
		return c.TCP
	}
	return carrier.QUIC(c.Conn)
}

// Open opens a stream.
func (c Conn) Open(ctx context.Context) (net.Conn, error) { return c.carrier().Open(ctx) }

// Accept waits for the other side's next stream.
func (c Conn) Accept(ctx context.Context) (net.Conn, error) { return c.carrier().Accept(ctx) }

// Context returns a context that ends with the connection.
func (c Conn) Context() context.Context { return c.carrier().Context() }

// RemoteAddr returns the other side's address.
func (c Conn) RemoteAddr() net.Addr { return c.carrier().RemoteAddr() }

// ConnectionState returns the result of the handshake.
func (c Conn) ConnectionState() quic.ConnectionState { return c.carrier().ConnectionState() }

// ConnectionStats returns the round-trip time and the byte counts.
func (c Conn) ConnectionStats() quic.ConnectionStats { return c.carrier().ConnectionStats() }

// Close closes the connection and tells the other side why. Only the first call has an effect.
func (c Conn) Close(code quic.ApplicationErrorCode, reason string) {
	_ = c.carrier().CloseWithError(code, reason)
}

// Reject closes the connection because the other side violated the protocol.
func (c Conn) Reject(reason error) { c.Close(CodeProtocol, reason.Error()) }

// ReadMessage reads a line and parses it. If the line is too large or invalid, ReadMessage rejects
// the connection.
func ReadMessage[T any](c Conn, lines *rpc.Conn, parse func([]byte) (T, error)) (message T, err error) {
	var line rpc.Line
	err = lines.Receive(&line)
	if errors.Is(err, rpc.ErrTooLarge) {
		c.Reject(err)
	}
	if err != nil {
		return message, err
	}
	message, err = parse([]byte(line))
	if err != nil {
		c.Reject(err)
	}
	return message, err
}
