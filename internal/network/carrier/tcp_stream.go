package carrier

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/libp2p/go-yamux/v5"
	"github.com/quic-go/quic-go"
)

// tcpStream gives a yamux stream the behavior of a QUIC stream.
type tcpStream struct {
	*yamux.Stream
	conn    *tcpConn
	writing sync.Mutex
	ctx     context.Context // ends when the stream or its connection is closed
	cancel  context.CancelCauseFunc
}

func newTCPStream(c *tcpConn, inner *yamux.Stream) *tcpStream {
	s := &tcpStream{Stream: inner, conn: c}
	s.ctx, s.cancel = context.WithCancelCause(c.ctx)
	context.AfterFunc(s.ctx, s.finish)
	return s
}

// finish interrupts pending calls and tells the peer that the stream has ended. It has its own
// goroutine, because yamux blocks while the connection's queue is full.
func (s *tcpStream) finish() {
	_ = s.SetDeadline(time.Unix(1, 0)) // a deadline in the past
	cause := context.Cause(s.ctx)
	if reset, ok := errors.AsType[*quic.StreamError](cause); ok {
		_ = s.ResetWithError(uint32(reset.ErrorCode))
	} else if cause == net.ErrClosed { // set by Close; errors.Is would also match the connection's own errors
		// The stream was closed normally. First end the data, so that the peer can read all of it.
		// The reset that follows then only stops the peer from writing more.
		_ = s.Stream.CloseWrite()
		_ = s.Stream.Reset()
	}
}

func (s *tcpStream) RemoteAddr() net.Addr { return s.conn.remote }

func (s *tcpStream) Read(b []byte) (int, error) {
	if s.ctx.Err() != nil {
		return 0, context.Cause(s.ctx)
	}
	n, err := s.Stream.Read(b)
	if n > 0 {
		// After a read, yamux may send a window update to the peer. An error that comes with data
		// is from that update, so the data is valid and the error is dropped.
		return n, nil
	}
	if err == io.EOF {
		return 0, err
	}
	return 0, s.translate(err)
}

func (s *tcpStream) Write(b []byte) (int, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.ctx.Err() != nil {
		return 0, context.Cause(s.ctx)
	}
	n, err := s.Stream.Write(b)
	return n, s.translate(err)
}

func (s *tcpStream) CloseWrite() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.ctx.Err() != nil {
		return context.Cause(s.ctx)
	}
	return s.translate(s.Stream.CloseWrite())
}

func (s *tcpStream) Close() error {
	// If a Write is in progress, abort it instead of waiting, because Close must not block.
	if !s.writing.TryLock() {
		s.Reset(0)
		return nil
	}
	defer s.writing.Unlock()
	s.cancel(net.ErrClosed)
	return nil
}

func (s *tcpStream) Reset(code quic.StreamErrorCode) { s.cancel(&quic.StreamError{ErrorCode: code}) }

// translate is like tcpConn.translate. If the stream has ended, it returns the reason instead of
// err, which may only be the timeout that finish uses to interrupt calls.
func (s *tcpStream) translate(err error) error {
	if err != nil && s.ctx.Err() != nil {
		return context.Cause(s.ctx)
	}
	return s.conn.translate(err)
}

// translate converts an error of yamux to the one that a QUIC stream would return.
func (c *tcpConn) translate(err error) error {
	switch reset, isReset := errors.AsType[*yamux.StreamError](err); {
	case err == nil:
		return nil
	case isReset:
		return &quic.StreamError{Remote: reset.Remote, ErrorCode: quic.StreamErrorCode(reset.ErrorCode)}
	case c.session.IsClosed():
		<-c.ctx.Done() // wait until run has recorded why the connection ended
		return context.Cause(c.ctx)
	case errors.Is(err, yamux.ErrTimeout):
		return os.ErrDeadlineExceeded
	case errors.Is(err, yamux.ErrStreamClosed):
		return net.ErrClosed
	}
	return err
}
