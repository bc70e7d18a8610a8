package httpd

import (
	"context"
	"io"
	"net"
	"sync"

	"shoal/internal/network/netconn"
)

// activity records whether a connection is busy. The connections of listen.TCP implement it, so
// that the listener can evict idle connections.
type activity = netconn.ActivityTracker

// untracked is a no-op activity, for connections that do not implement the interface.
type untracked struct{}

func (untracked) AddBusy(int) {}

// activityOf unwraps TLS and this package's wrappers until it finds a connection that tracks its
// activity. It returns untracked if there is none.
func activityOf(c net.Conn) activity {
	for {
		switch t := c.(type) {
		case activity:
			return t
		case netconn.Wrapper:
			c = t.NetConn()
		default:
			return untracked{}
		}
	}
}

type activityKey struct{}

// connContext gives a connection's requests access to its activity and its batchConn.
func connContext(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(withBatchConn(ctx, c), activityKey{}, activityOf(c))
}

func activityFrom(ctx context.Context) activity {
	if a, ok := ctx.Value(activityKey{}).(activity); ok {
		return a
	}
	return untracked{}
}

// trackedBody makes a connection busy only once the request body has arrived. Until then the server
// is waiting for the client, and the connection counts as idle since it last received data.
type trackedBody struct {
	io.ReadCloser
	conn activity

	arrived sync.Once
	busy    bool
}

func (b *trackedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF {
		b.arrived.Do(func() {
			b.busy = true
			b.conn.AddBusy(1)
		})
	} else {
		b.conn.AddBusy(0) // only records the time of this activity
	}
	return n, err
}

// finish is called when the handler has returned.
func (b *trackedBody) finish() {
	// Use up the Once, so that a later Read cannot mark the connection busy for good. A proxy's
	// transport may still be reading the body.
	b.arrived.Do(func() {})
	if b.busy {
		b.conn.AddBusy(-1)
	}
}
