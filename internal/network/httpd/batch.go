package httpd

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/network/netconn"
)

const (
	// batchSize bounds the bytes that a connection holds back. It fits one LL-HLS part of a 2.5
	// Mbit/s stream.
	batchSize = 64 << 10
	// batchTimeout bounds how long bytes are held back if the rest of a response does not follow.
	// That happens when an HTTP/2 stream is reset or runs out of flow-control credit.
	batchTimeout = 10 * time.Millisecond
	// recordOverhead is the number of bytes reserved for the TLS overhead of one batch.
	recordOverhead = 512
)

var batchPool = sync.Pool{New: func() any { return new([batchSize]byte) }}

// batchListener accepts batchConns.
type batchListener struct{ net.Listener }

func (l batchListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &batchConn{Conn: c}, nil
}

// batchConn sits below TLS and merges the records of a response into one write. Otherwise each
// record costs a system call and a pass through the TCP stack, which take far more time than
// encrypting the record.
//
// An HTTP/2 response ends after its handler has returned, so the handler cannot flush. Instead, the
// handler announces the response's size by calling expect. The count affects only when bytes are
// sent, never their order.
type batchConn struct {
	net.Conn
	expected atomic.Int64 // bytes announced but not yet written

	mu       sync.Mutex // serializes writes; Close and deadlines interrupt them without it
	buf      *[batchSize]byte
	buffered int // bytes in buf, which is nil if there are none
	timer    *time.Timer
	err      error // the first failed flush
}

var _ netconn.Wrapper = (*batchConn)(nil)

// batchKey is the context key of a request's *batchConn.
type batchKey struct{}

// withBatchConn makes the batchConn below a TLS connection available to its requests.
func withBatchConn(ctx context.Context, c net.Conn) context.Context {
	if secure, ok := c.(*tls.Conn); ok {
		return context.WithValue(ctx, batchKey{}, secure.NetConn())
	}
	return ctx
}

// NetConn returns the underlying connection, as [tls.Conn.NetConn] does.
func (c *batchConn) NetConn() net.Conn { return c.Conn }

// expect holds writes back until n more bytes have been written.
func (c *batchConn) expect(n int) { c.expected.Add(int64(n)) }

func (c *batchConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	expectsMore := c.expected.Add(-int64(len(p))) > 0
	if !expectsMore {
		c.expected.Store(0) // headers and TLS overhead are not announced, so the count may be negative
	}
	if c.buffered+len(p) > batchSize {
		c.flush()
	}
	if c.err != nil {
		return 0, c.err
	}
	if c.buf == nil {
		// Nothing is buffered. Write directly if no more bytes are expected, or if p exceeds a
		// batch. Otherwise start a batch, and a timer that sends it even if the rest never comes.
		if !expectsMore || len(p) > batchSize {
			return c.Conn.Write(p)
		}
		c.buf = batchPool.Get().(*[batchSize]byte)
		if c.timer == nil {
			c.timer = time.AfterFunc(batchTimeout, c.expire)
		} else {
			c.timer.Reset(batchTimeout)
		}
	}
	c.buffered += copy(c.buf[c.buffered:], p)
	if !expectsMore {
		c.flush()
		if c.err != nil {
			return 0, c.err
		}
	}
	return len(p), nil
}

// expire stops waiting for the announced bytes.
func (c *batchConn) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expected.Store(0)
	c.flush()
}

// flush sends the held bytes. The caller holds mu.
func (c *batchConn) flush() {
	if c.buf == nil {
		return
	}
	c.timer.Stop()
	_, c.err = c.Conn.Write(c.buf[:c.buffered])
	batchPool.Put(c.buf)
	c.buf, c.buffered = nil, 0
}

// WriteBuffers writes b to a hijacked connection with as few system calls and TLS records as
// possible. It consumes b as [net.Buffers.WriteTo] does.
func WriteBuffers(c net.Conn, b *net.Buffers) error {
	switch c := c.(type) {
	case *tls.Conn:
		return writeRecords(c, b)
	case *replayConn: // hides the connection's support for writev
		return WriteBuffers(c.Conn, b)
	}
	_, err := b.WriteTo(c)
	return err
}

// writeRecords copies the buffers into large writes. Otherwise each buffer would start a new TLS
// record.
func writeRecords(c *tls.Conn, b *net.Buffers) error {
	buf := batchPool.Get().(*[batchSize]byte)
	defer batchPool.Put(buf)
	for len(*b) > 0 {
		n, _ := b.Read(buf[:batchSize-recordOverhead])
		if batch, ok := c.NetConn().(*batchConn); ok {
			batch.expect(n)
		}
		if _, err := c.Write(buf[:n]); err != nil {
			return err
		}
	}
	return nil
}
