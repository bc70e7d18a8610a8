// Package qmux carries QUIC streams over a WebSocket (draft-ietf-quic-qmux-01). Clients of moq-lite
// use it when WebTransport is unavailable.
//
// It implements what a publishing server needs: it accepts bidirectional streams, opens
// unidirectional ones, and discards the client's unidirectional streams.
package qmux

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/gorilla/websocket"
)

// SubprotocolPrefix precedes the application's protocol in the WebSocket subprotocol.
const SubprotocolPrefix = "qmux-01."

// MaxRecordSize bounds a WebSocket message in either direction.
const MaxRecordSize = 16382

const (
	maxPayload    = MaxRecordSize - 32 // leaves room for the header of a STREAM frame
	maxStreams    = 32                 // streams that a client may have open at once
	receiveWindow = 4 << 10            // per stream
	closeTimeout  = time.Second

	// The low two bits of a stream ID (RFC 9000, section 2.1).
	clientBidi = 0
	serverUni  = 3
)

// ErrProtocol is wrapped by errors that report a client's malformed or oversized message.
var ErrProtocol = errors.New("QMux protocol error")

// Conn is the server's side of a connection. It is safe for concurrent use.
type Conn struct {
	ws        *websocket.Conn
	reading   sync.WaitGroup
	writeLock chan struct{} // held while a goroutine uses queue or writes to ws
	queue     *queue        // nil if empty

	mu       sync.Mutex
	changed  sync.Cond
	err      error
	streams  map[uint64]*Stream
	incoming []*Stream
	onReady  func() // the pending callback of AfterReady, or nil

	// Flow control. Each pair is a running total and its limit.
	sentBytes, maxSent    uint64 // bytes
	opened, maxOpened     uint64 // unidirectional streams that the server has opened
	accepted, maxAccepted uint64 // bidirectional streams that the client has opened
	bidiWindow, uniWindow uint64 // initial send limits of a new stream, in bytes
}

// Serve takes over a WebSocket. The caller must close the connection, also after an error.
func Serve(ws *websocket.Conn) *Conn {
	c := newConn(ws)
	// The default handlers would write without writeLock, and leave a write deadline behind.
	ws.SetCloseHandler(func(int, string) error { return nil })
	ws.SetPingHandler(func(data string) error {
		c.commit(flushNow, func() { c.enqueue(websocket.PongMessage, []byte(data), 0) })
		return nil
	})
	c.send(serverParameters())
	c.reading.Go(func() {
		c.fail(c.read())
		// Keep draining the socket. Closing it with unread data would reset the connection, and the
		// client would lose the reason that Close sends.
		_, _ = io.Copy(io.Discard, ws.NetConn())
	})
	return c
}

func newConn(ws *websocket.Conn) *Conn {
	c := &Conn{ws: ws, writeLock: make(chan struct{}, 1), streams: map[uint64]*Stream{}, maxAccepted: maxStreams}
	c.changed.L = &c.mu
	return c
}

// Credit is a set of flow-control limits.
type Credit struct {
	Bytes      uint64 // in all streams together
	UniStreams uint64
	UniWindow  uint64 // bytes in each unidirectional stream
}

// AssumeCredit lets the server send before the client's transport parameters have arrived. The
// client must have promised by other means that its parameters will grant at least as much.
func (c *Conn) AssumeCredit(credit Credit) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.maxSent = max(c.maxSent, credit.Bytes)
	c.maxOpened = max(c.maxOpened, credit.UniStreams)
	c.uniWindow = max(c.uniWindow, credit.UniWindow)
	c.notify()
}

// AcceptStream waits for the client to open a bidirectional stream.
func (c *Conn) AcceptStream(ctx context.Context) (*Stream, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.wait(ctx, func() bool { return len(c.incoming) > 0 }); err != nil {
		return nil, err
	}
	s := c.incoming[0]
	c.incoming = c.incoming[1:]
	return s, nil
}

// AfterReady calls f in its own goroutine once AcceptStream would not block. An idle connection
// thus needs no waiting goroutine and no stack for it. Only one call may be pending.
func (c *Conn) AfterReady(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onReady = f
	c.notify()
}

// OpenUniStream waits until the client allows another unidirectional stream.
func (c *Conn) OpenUniStream(ctx context.Context) (*Stream, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.waitForCredit(ctx, func() bool { return c.opened < c.maxOpened }); err != nil {
		return nil, err
	}
	// The ID is the stream's number, followed by two bits for its type. Nothing can be read from it.
	s := &Stream{conn: c, id: c.opened<<2 | serverUni, maxSent: c.uniWindow, readErr: io.EOF}
	c.streams[s.id] = s
	c.opened++
	return s, nil
}

// Close sends a reason and waits up to a second for the client to disconnect.
func (c *Conn) Close(code uint32, reason string) {
	c.fail(net.ErrClosed)
	defer time.AfterFunc(closeTimeout, func() { _ = c.ws.Close() }).Stop()
	c.commit(flushNow, func() {
		c.enqueueRecord(append(encode(frameApplicationClose, uint64(code), uint64(len(reason))), reason...))
		c.enqueue(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""), 0)
	})
	c.reading.Wait()
	_ = c.ws.Close()
}

// wait blocks until the ready function returns true or the connection has failed. The caller holds
// c.mu.
func (c *Conn) wait(ctx context.Context, ready func() bool) error {
	if !ready() {
		// When ctx ends, wake the loop below. fail(nil) only wakes waiters, and records no error.
		defer context.AfterFunc(ctx, func() { c.fail(nil) })()
		for c.err == nil && ctx.Err() == nil && !ready() {
			c.changed.Wait()
		}
	}
	return cmp.Or(c.err, ctx.Err())
}

// waitForCredit is like wait, but flushes the queue before it blocks. The client grants more
// flow-control credit only for data that it has received.
func (c *Conn) waitForCredit(ctx context.Context, ready func() bool) error {
	if !ready() {
		c.mu.Unlock()
		c.Flush()
		c.mu.Lock()
	}
	return c.wait(ctx, ready)
}

// fail records err unless the connection has already failed, and wakes all waiters. With a nil
// error, it only wakes the waiters.
func (c *Conn) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.err = cmp.Or(c.err, err)
	c.notify()
}

// notify wakes all waiters and starts the AfterReady functions that are due. The caller holds c.mu.
func (c *Conn) notify() {
	c.changed.Broadcast()
	if c.onReady != nil && c.isReady() {
		go c.onReady()
		c.onReady = nil
	}
	for _, s := range c.streams {
		s.notify()
	}
}

// isReady reports whether the connection has failed or has a stream to accept. The caller holds c.mu.
func (c *Conn) isReady() bool {
	if c.err != nil {
		return true
	}
	return len(c.incoming) > 0
}
