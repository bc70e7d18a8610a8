package qmux

import (
	"encoding/binary"
	"net"
	"sync"

	"github.com/gorilla/websocket"

	"shoal/internal/network/httpd"
)

// queue holds the WebSocket messages of a connection's next write. It builds the WebSocket framing
// itself, because the websocket package would copy each message and write it separately.
type queue struct {
	buffers net.Buffers // slices of the headers field and of the callers' data, in order
	headers []byte
	unsent  net.Buffers // consumed by the write; a field so that it is not allocated
}

var queues = sync.Pool{New: func() any { return new(queue) }}

// take moves size bytes from the start of buffers to the queue, and returns the rest.
func (q *queue) take(buffers [][]byte, size int) [][]byte {
	for size > 0 {
		n := min(size, len(buffers[0]))
		q.buffers, size = append(q.buffers, buffers[0][:n]), size-n
		if buffers[0] = buffers[0][n:]; len(buffers[0]) == 0 {
			buffers = buffers[1:]
		}
	}
	return buffers
}

// enqueue starts a message (RFC 6455, section 5.2) whose payload begins with a copy of head. The
// last argument is the size of the rest of the payload, which the caller must add with queue.take.
// The caller holds writeLock.
func (c *Conn) enqueue(opcode byte, head []byte, remaining int) {
	// final marks an unfragmented message. A length of 126 means that a 16-bit length follows.
	const final, length16 = 0x80, 126
	if c.queue == nil {
		c.queue = queues.Get().(*queue)
	}
	q := c.queue
	start, size := len(q.headers), len(head)+remaining
	q.headers = append(q.headers, final|opcode, byte(min(size, length16)))
	if size >= length16 {
		q.headers = binary.BigEndian.AppendUint16(q.headers, uint16(size))
	}
	q.headers = append(q.headers, head...)
	q.buffers = append(q.buffers, q.headers[start:])
}

func (c *Conn) enqueueRecord(record []byte) { c.enqueue(websocket.BinaryMessage, record, 0) }

func (c *Conn) send(record []byte) {
	if len(record) > 0 {
		c.commit(flushNow, func() { c.enqueueRecord(record) })
	}
}

// Flush sends everything that the connection's streams have queued, in one write. It blocks while
// the socket is full. An error fails the connection.
func (c *Conn) Flush() { c.commit(flushNow, func() {}) }

// Values for the flush argument of commit.
const (
	flushNow   = true
	flushLater = false
)

// commit runs the change function while holding writeLock and c.mu, and then writes the queue if
// flush is set. Both locks are held so that frames are queued in the order of the state changes
// they describe. Nothing can be queued while a write is blocked, which bounds the queue.
func (c *Conn) commit(flush bool, change func()) {
	c.writeLock <- struct{}{}
	defer func() { <-c.writeLock }()
	c.mu.Lock()
	change()
	c.mu.Unlock()
	q := c.queue
	if !flush || q == nil {
		return
	}
	q.unsent = q.buffers
	if err := httpd.WriteBuffers(c.ws.NetConn(), &q.unsent); err != nil {
		c.fail(err)
	}
	clear(q.buffers)
	c.queue, q.buffers, q.headers = nil, q.buffers[:0], q.headers[:0]
	queues.Put(q)
}
