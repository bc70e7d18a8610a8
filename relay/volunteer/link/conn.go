package link

import (
	"context"
	"errors"
	"net"
	"sync"

	"github.com/quic-go/quic-go"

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
type Conn struct{ *quic.Conn }

// Open opens a stream.
func (c Conn) Open(ctx context.Context) (net.Conn, error) {
	s, err := c.OpenStreamSync(ctx)
	if err != nil {
		return nil, err
	}
	return &stream{Stream: s, conn: c.Conn}, nil
}

// Accept waits for the other side's next stream.
func (c Conn) Accept(ctx context.Context) (net.Conn, error) {
	s, err := c.AcceptStream(ctx)
	if err != nil {
		return nil, err
	}
	return &stream{Stream: s, conn: c.Conn}, nil
}

// Close closes the connection and tells the other side why. Only the first call has an effect.
func (c Conn) Close(code quic.ApplicationErrorCode, reason string) {
	_ = c.CloseWithError(code, reason)
}

// Reject closes the connection because the other side violated the protocol.
func (c Conn) Reject(reason error) { c.Close(CodeProtocol, reason.Error()) }

// ReadMessage reads a line and parses it. If the line is too large or invalid, ReadMessage rejects
// the connection.
func ReadMessage[T any](c Conn, lines *rpc.Conn, parse func([]byte) (T, error)) (message T, err error) {
	var line rpc.Line
	if err = lines.Receive(&line); err == nil {
		message, err = parse([]byte(line))
	} else if !errors.Is(err, rpc.ErrTooLarge) {
		return message, err
	}
	if err != nil {
		c.Reject(err)
	}
	return message, err
}

// stream adapts a QUIC stream to net.Conn.
type stream struct {
	*quic.Stream
	conn    *quic.Conn
	writing sync.Mutex // quic-go forbids Close during a Write
}

func (s *stream) LocalAddr() net.Addr  { return s.conn.LocalAddr() }
func (s *stream) RemoteAddr() net.Addr { return s.conn.RemoteAddr() }

func (s *stream) Write(b []byte) (int, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.Stream.Write(b)
}

// Close closes both directions. Data that was already written is still delivered, unless a Write is
// in progress.
func (s *stream) Close() error {
	s.CancelRead(0)
	if !s.writing.TryLock() {
		s.CancelWrite(0)
		return nil
	}
	defer s.writing.Unlock()
	return s.Stream.Close()
}
