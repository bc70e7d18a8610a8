package socket

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"
	"golang.org/x/time/rate"

	"shoal/tracker/swarm"
	"shoal/tracker/wire"
)

const (
	// idleTimeout is the read timeout. Players announce every 30 seconds.
	idleTimeout = 2 * time.Minute
	// writeTimeout is the write timeout for one message.
	writeTimeout = 10 * time.Second
	// maxClientQueue limits a player's send queue. The queue is large enough for the offers of a
	// swarm that has just formed. Excess messages are dropped, and later announces make up for
	// them.
	maxClientQueue = 32
	// A player may send burstBytes at once and then bytesPerSecond, enough to announce to several
	// swarms and answer each offer. A message counts as no fewer than minMessageCost bytes. The
	// limit is per connection, because all viewers at a venue may share an address.
	burstBytes     = 256 << 10
	bytesPerSecond = 8 << 10
	minMessageCost = 1 << 10
	// typicalMessageSize is the largest typical announce; ten offers are about 8 KB. A longer
	// message must reserve memory from Server.largeMessageBudget. Every message must arrive within
	// messageTimeout of its start.
	typicalMessageSize = 16 << 10
	messageTimeout     = 10 * time.Second
)

// byteBudget is a byte budget shared by all connections.
type byteBudget struct {
	size int64
	used atomic.Int64
}

// reserve reserves bytes and reports whether they were available.
func (b *byteBudget) reserve(bytes int) bool {
	if b.used.Add(int64(bytes)) <= b.size {
		return true
	}
	b.release(bytes)
	return false
}

func (b *byteBudget) release(bytes int) { b.used.Add(int64(-bytes)) }

var (
	errNotText      = errors.New("received a non-text WebSocket message")
	errTooManyLarge = errors.New("too many large messages in progress")
)

// client is a player's connection.
type client struct {
	server   *Server
	conn     *websocket.Conn
	number   uint64         // identifies the connection on this node; starts at 1
	location swarm.Location // the player's network location
	video    string         // UUID of the video that the player shares, if its URL names one
	mode     Mode           // the tracker's mode when the player connected

	mu      sync.Mutex
	queue   [][]byte
	writing bool // a goroutine is draining the queue
	closed  bool
}

// readLoop handles the player's messages until the connection ends.
func (c *client) readLoop() {
	defer func() {
		c.mu.Lock()
		c.closed = true
		for _, text := range c.queue {
			c.server.queueBudget.release(len(text))
		}
		c.queue = nil
		c.mu.Unlock()
		_ = c.conn.Close()
		c.server.removeClient(c)
	}()
	c.conn.SetReadLimit(wire.MaxMessage)
	limiter := rate.NewLimiter(bytesPerSecond, burstBytes)
	for {
		text, err := c.readMessage()
		if err != nil {
			return
		}
		c.server.route(c, text)
		// Slow down reading if the player exceeds its rate limit. No message is larger than the
		// burst, so WaitN fails only when the server stops.
		if limiter.WaitN(c.server.stopCtx, max(len(text), minMessageCost)) != nil {
			return
		}
	}
}

// readMessage reads the next message.
func (c *client) readMessage() ([]byte, error) {
	_ = c.conn.SetReadDeadline(time.Now().Add(idleTimeout))
	kind, r, err := c.conn.NextReader()
	switch {
	case err != nil:
		return nil, err
	case kind != websocket.TextMessage:
		return nil, errNotText
	}
	_ = c.conn.SetReadDeadline(time.Now().Add(messageTimeout))
	text, err := io.ReadAll(io.LimitReader(r, typicalMessageSize))
	if err != nil {
		return text, err
	}
	if len(text) < typicalMessageSize {
		return text, nil
	}
	// The message is unusually long and its size is unknown, so reserve memory for the maximum.
	if !c.server.largeMessageBudget.reserve(wire.MaxMessage) {
		return nil, errTooManyLarge
	}
	defer c.server.largeMessageBudget.release(wire.MaxMessage)
	rest, err := io.ReadAll(r)
	return append(text, rest...), err
}

// send queues a message without blocking. It drops the message if the queue is full or the shared
// budget is exhausted. A message to an idle connection is written directly and needs no budget.
// Players that have stopped reading therefore cannot starve the other players.
func (c *client) send(text []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed || len(c.queue) >= maxClientQueue: // drop the message
	case !c.writing:
		c.writing = true
		// Adding to wg is safe here, because readLoop is still counted in it.
		c.server.wg.Go(func() { c.writeLoop(text) })
	case c.server.queueBudget.reserve(len(text)):
		c.queue = append(c.queue, text)
	}
}

// writeLoop sends text and then drains the queue.
func (c *client) writeLoop(text []byte) {
	for text != nil {
		_ = c.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
		if c.conn.WriteMessage(websocket.TextMessage, text) != nil {
			_ = c.conn.Close() // the reader cleans up
		}
		text = c.dequeue()
	}
}

// dequeue returns the next message. If the queue is empty, it returns nil and the writer must exit.
func (c *client) dequeue() (text []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.queue) == 0 {
		c.writing, c.queue = false, nil
		return nil
	}
	text, c.queue = c.queue[0], c.queue[1:]
	c.server.queueBudget.release(len(text))
	return text
}
