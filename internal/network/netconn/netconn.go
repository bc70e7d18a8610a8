// Package netconn names the optional methods of a net.Conn, which callers find by type assertion.
// A wrapper that embeds net.Conn hides them, so it declares and checks those that it passes on.
package netconn

import "net"

// Wrapper is a connection on top of another one, such as *tls.Conn.
type Wrapper interface {
	// NetConn returns the underlying connection.
	NetConn() net.Conn
}

// HalfCloser is a connection that can close its sending side alone.
type HalfCloser interface {
	CloseWrite() error
}

// LingerSetter is a connection that can discard its unsent data when it is closed.
type LingerSetter interface {
	SetLinger(seconds int) error
}

// WriteBufferSetter is a connection with a send buffer in the kernel.
type WriteBufferSetter interface {
	SetWriteBuffer(bytes int) error
}

// ActivityTracker is a connection that its listener may evict while it is idle.
type ActivityTracker interface {
	// AddBusy adds to the number of requests in progress. A delta of 0 only records activity.
	AddBusy(delta int)
}
