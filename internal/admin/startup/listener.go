package startup

import (
	"context"
	"net"

	"shoal/internal/network/listen"
)

// BorrowedListener receives the connections of a listener, and leaves that listener open for the node's
// real server.
type BorrowedListener struct {
	owner  *listen.TCP
	conns  chan net.Conn
	ctx    context.Context // ends at Close
	cancel func()
}

// Borrow returns a listener that receives l's connections during Serve.
func Borrow(l *listen.TCP) *BorrowedListener {
	ctx, cancel := context.WithCancel(context.Background())
	return &BorrowedListener{owner: l, conns: make(chan net.Conn), ctx: ctx, cancel: cancel}
}

// Serve passes connections to serve until b is closed. The caller must shut down the server behind
// serve before it closes b.
func (b *BorrowedListener) Serve(serve func(net.Listener) error) error {
	served := make(chan error, 1)
	go func() { served <- serve(b) }()
	b.owner.Divert(b.ctx, b.offer)
	return <-served
}

// offer hands a connection to Accept. It returns false once b is closed, and the connection then
// waits for the node's real server.
func (b *BorrowedListener) offer(c net.Conn, _ []byte) bool {
	select {
	case b.conns <- c:
		return true
	case <-b.ctx.Done():
		return false
	}
}

// Accept implements net.Listener.
func (b *BorrowedListener) Accept() (net.Conn, error) {
	select {
	case c := <-b.conns:
		return c, nil
	case <-b.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Addr implements net.Listener.
func (b *BorrowedListener) Addr() net.Addr { return b.owner.Addr() }

// Close ends Serve.
func (b *BorrowedListener) Close() error {
	b.cancel()
	return nil
}
