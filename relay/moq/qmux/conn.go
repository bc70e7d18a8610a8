// Package qmux carries QUIC streams over a WebSocket (draft-ietf-quic-qmux-01), which is how moq-lite
// clients connect without WebTransport.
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
	maxPayload    = MaxRecordSize - 32
	maxStreams    = 32      // that a client may have open
	receiveWindow = 4 << 10 // per stream
	closeTimeout  = time.Second

	// The low two bits of a stream ID (RFC 9000, section 2.1).
	clientBidi = 0
	serverUni  = 3
)

// ErrProtocol is wrapped by errors that report a client's malformed or oversized message.
var ErrProtocol = errors.New("QMux protocol error")

// Conn is the server's side of a connection. It is safe for concurrent use.
type Conn struct {
	ws      *websocket.Conn
	reading sync.WaitGroup
	turn    chan struct{} // holds a value while a goroutine writes to ws

	mu       sync.Mutex
	changed  sync.Cond
	err      error
	streams  map[uint64]*Stream
	incoming []*Stream

	// Flow control. Each pair is a running total and its limit.
	sent, maxSent         uint64 // bytes
	opened, maxOpened     uint64 // the server's streams
	accepted, maxAccepted uint64 // the client's bidirectional streams
	bidiWindow, uniWindow uint64 // bytes that a new stream may send
}

// Serve takes over a WebSocket. The caller must close the connection, also after an error.
func Serve(ws *websocket.Conn) *Conn {
	c := newConn(ws)
	c.send(serverParameters())
	c.reading.Go(func() {
		c.fail(c.read())
		// Closing a socket with unread data would discard the reason that Close sends.
		_, _ = io.Copy(io.Discard, ws.NetConn())
	})
	return c
}

func newConn(ws *websocket.Conn) *Conn {
	c := &Conn{ws: ws, turn: make(chan struct{}, 1), streams: map[uint64]*Stream{}, maxAccepted: maxStreams}
	c.changed.L = &c.mu
	return c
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

// OpenUniStream waits until the client allows another unidirectional stream.
func (c *Conn) OpenUniStream(ctx context.Context) (*Stream, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.wait(ctx, func() bool { return c.opened < c.maxOpened }); err != nil {
		return nil, err
	}
	s := &Stream{conn: c, id: c.opened<<2 | serverUni, maxSent: c.uniWindow, readErr: io.EOF}
	c.streams[s.id] = s
	c.opened++
	return s, nil
}

// Close sends a reason and waits up to a second for the client to disconnect.
func (c *Conn) Close(code uint32, reason string) {
	c.fail(net.ErrClosed)
	defer time.AfterFunc(closeTimeout, func() { _ = c.ws.Close() }).Stop()
	c.send(append(encode(frameApplicationClose, uint64(code), uint64(len(reason))), reason...))
	_ = c.ws.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""), time.Time{})
	c.reading.Wait()
	_ = c.ws.Close()
}

// wait blocks until ready is true or the connection has failed. The caller holds c.mu.
func (c *Conn) wait(ctx context.Context, ready func() bool) error {
	if !ready() {
		defer context.AfterFunc(ctx, func() { c.fail(nil) })()
		for c.err == nil && ctx.Err() == nil && !ready() {
			c.changed.Wait()
		}
	}
	return cmp.Or(c.err, ctx.Err())
}

// fail records the connection's first error, if any, and wakes all waiters.
func (c *Conn) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.err = cmp.Or(c.err, err)
	c.changed.Broadcast()
}

func (c *Conn) send(record []byte) {
	if len(record) > 0 {
		c.commit(func() ([]byte, []byte) { return record, nil })
	}
}

// commit runs change under c.mu and sends the record that it returns, so that frames leave in the
// order of the state changes they describe. An error fails the connection.
func (c *Conn) commit(change func() (head, payload []byte)) {
	c.turn <- struct{}{}
	defer func() { <-c.turn }()
	c.mu.Lock()
	head, payload := change()
	c.mu.Unlock()
	if len(head) == 0 {
		return
	}
	w, err := c.ws.NextWriter(websocket.BinaryMessage)
	if err == nil {
		_, _ = w.Write(head) // Close reports the error
		_, _ = w.Write(payload)
		err = w.Close()
	}
	if err != nil {
		c.fail(err)
	}
}
