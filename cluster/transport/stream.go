package transport

import (
	"errors"
	"net"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"shoal/internal/network/carrier"
)

// stream is one bidirectional stream on a link, which is a QUIC or TCP connection to a peer. Its
// addresses are node IDs. Like *net.TCPConn, it also has CloseWrite.
type stream struct {
	carrier.Stream
	link      *link
	preferred linkKind // the best kind of link for the stream's service; set only on the side that opened it
	closeOnce sync.Once
}

var (
	_ carrier.Stream       = (*stream)(nil)
	_ carrier.Supersedable = (*stream)(nil)
	_ carrier.Switcher     = (*stream)(nil)
	_ carrier.RTTReporter  = (*stream)(nil)
)

func newStream(l *link, s carrier.Stream) *stream {
	l.openStreams.Add(1)
	return &stream{Stream: s, link: l}
}

func (c *stream) Read(b []byte) (int, error) {
	n, err := c.Stream.Read(b)
	return n, mapStreamError(err)
}

func (c *stream) Write(b []byte) (int, error) {
	n, err := c.Stream.Write(b)
	return n, mapStreamError(err)
}

// Close closes both directions; see carrier.Stream.
func (c *stream) Close() error {
	defer c.closeOnce.Do(func() { c.link.openStreams.Add(-1) })
	return c.Stream.Close()
}

// abort resets both directions with an error code.
func (c *stream) abort(code quic.StreamErrorCode) {
	c.Reset(code)
	_ = c.Close()
}

// MinRTT returns the shortest round-trip time of the stream's connection, or 0 if it is unknown.
func (c *stream) MinRTT() time.Duration { return c.link.conn.ConnectionStats().MinRTT }

func (c *stream) LocalAddr() net.Addr  { return nodeAddr(c.link.t.opts.ID) }
func (c *stream) RemoteAddr() net.Addr { return nodeAddr(c.link.peer.id) }

// mapStreamError maps QUIC stream errors to net.ErrClosed and ErrService.
func mapStreamError(err error) error {
	if reset, ok := errors.AsType[*quic.StreamError](err); ok {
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
