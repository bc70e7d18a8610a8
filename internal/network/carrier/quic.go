package carrier

import (
	"context"
	"net"
	"sync"

	"github.com/quic-go/quic-go"
)

// QUIC adapts a QUIC connection to Conn.
func QUIC(c *quic.Conn) Conn { return quicConn{c} }

type quicConn struct{ *quic.Conn }

func (c quicConn) Open(ctx context.Context) (Stream, error)   { return c.wrap(c.OpenStreamSync(ctx)) }
func (c quicConn) Accept(ctx context.Context) (Stream, error) { return c.wrap(c.AcceptStream(ctx)) }

func (c quicConn) wrap(s *quic.Stream, err error) (Stream, error) {
	if err != nil {
		return nil, err
	}
	return &quicStream{Stream: s, conn: c.Conn}, nil
}

type quicStream struct {
	*quic.Stream
	conn      *quic.Conn
	writing   sync.Mutex // quic-go forbids Close during a Write
	closeOnce sync.Once
}

func (s *quicStream) LocalAddr() net.Addr  { return s.conn.LocalAddr() }
func (s *quicStream) RemoteAddr() net.Addr { return s.conn.RemoteAddr() }

func (s *quicStream) Write(b []byte) (int, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.Stream.Write(b)
}

func (s *quicStream) CloseWrite() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.Stream.Close()
}

func (s *quicStream) Close() error {
	s.closeOnce.Do(func() {
		s.CancelRead(0)
		// If a Write is in progress, abort it instead of waiting, because Close must not block.
		if !s.writing.TryLock() {
			s.CancelWrite(0)
			return
		}
		defer s.writing.Unlock()
		_ = s.Stream.Close() // fails only if the stream was already reset
	})
	return nil
}

func (s *quicStream) Reset(code quic.StreamErrorCode) {
	s.CancelWrite(code)
	s.CancelRead(code)
}
