package transport

import (
	"errors"
	"net"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// stream adapts a QUIC stream to net.Conn. Like *net.TCPConn, it also has CloseWrite.
type stream struct {
	link *link
	s    *quic.Stream

	writeMu   sync.Mutex // quic-go forbids Close during a Write
	closeOnce sync.Once
}

func newStream(l *link, s *quic.Stream) *stream {
	l.openStreams.Add(1)
	return &stream{link: l, s: s}
}

func (c *stream) Read(b []byte) (int, error) {
	n, err := c.s.Read(b)
	return n, mapStreamError(err)
}

func (c *stream) Write(b []byte) (int, error) {
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	n, err := c.s.Write(b)
	return n, mapStreamError(err)
}

// CloseWrite closes the sending side. The peer reads EOF after the data already written.
func (c *stream) CloseWrite() error {
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	return c.s.Close()
}

// Close closes both directions. Data already written is still delivered, and incoming data is
// discarded. If a Write is in progress, it fails and the peer reads an error instead of EOF.
func (c *stream) Close() error {
	c.closeOnce.Do(func() {
		c.s.CancelRead(streamClosed)
		if c.writeMu.TryLock() {
			_ = c.s.Close() // fails only if the stream was already reset
			c.writeMu.Unlock()
		} else {
			c.s.CancelWrite(streamClosed)
		}
		c.link.openStreams.Add(-1)
	})
	return nil
}

// abort resets both directions with an error code.
func (c *stream) abort(code quic.StreamErrorCode) {
	c.s.CancelWrite(code)
	c.s.CancelRead(code)
	c.closeOnce.Do(func() { c.link.openStreams.Add(-1) })
}

func (c *stream) LocalAddr() net.Addr                { return nodeAddr(c.link.t.opts.ID) }
func (c *stream) RemoteAddr() net.Addr               { return nodeAddr(c.link.peer.id) }
func (c *stream) SetDeadline(t time.Time) error      { return c.s.SetDeadline(t) }
func (c *stream) SetReadDeadline(t time.Time) error  { return c.s.SetReadDeadline(t) }
func (c *stream) SetWriteDeadline(t time.Time) error { return c.s.SetWriteDeadline(t) }

// mapStreamError maps QUIC stream errors to net.ErrClosed and ErrService.
func mapStreamError(err error) error {
	var reset *quic.StreamError
	if errors.As(err, &reset) {
		switch {
		case !reset.Remote:
			return net.ErrClosed
		case reset.ErrorCode == streamUnknownService:
			return ErrService
		}
	}
	if errors.Is(err, quic.ErrStreamClosed) {
		return net.ErrClosed
	}
	return err
}

// nodeAddr is a node ID as a net.Addr. Raft uses IDs as addresses, because IP addresses change.
type nodeAddr string

func (nodeAddr) Network() string  { return "shoal" }
func (a nodeAddr) String() string { return string(a) }
