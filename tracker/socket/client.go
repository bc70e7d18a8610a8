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
	// idle is how long a player may say nothing: he is to announce himself every half a minute.
	idle = 2 * time.Minute
	// writeFor bounds how long a message takes to be written.
	writeFor = 10 * time.Second
	// queued is how many messages may wait for a player: the offers of a swarm that has just begun. What is more is lost, and
	// made up for by the next announcements.
	queued = 32
	// A player may say burst bytes at once, and then refill a second: some swarms' announcements, and an answer to each offer. A short
	// message counts for least. It goes by connection, since all viewers of a venue may have one address.
	burst  = 256 << 10
	refill = 8 << 10
	least  = 1 << 10
	// usual is how long announcements are at most: ten offers have some 8 KB. Who says more must have room for it (see Server.long), and
	// sayFor to do so.
	usual  = 16 << 10
	sayFor = 10 * time.Second
)

// room bounds the bytes of many, all together.
type room struct {
	size  int64
	taken atomic.Int64
}

// take says whether there is room, and takes it.
func (r *room) take(bytes int) bool {
	if r.taken.Add(int64(bytes)) <= r.size {
		return true
	}
	r.give(bytes)
	return false
}

func (r *room) give(bytes int) { r.taken.Add(int64(-bytes)) }

var (
	errKind = errors.New("received a non-text WebSocket message")
	errLong = errors.New("too many large messages in progress")
)

// client is a player's connection.
type client struct {
	server *Server
	conn   *websocket.Conn
	number uint64
	place  swarm.Place

	mu      sync.Mutex
	queue   [][]byte
	writing bool // a goroutine writes what is in the queue
	gone    bool
}

// read hears the player until he goes.
func (c *client) read() {
	defer func() {
		c.mu.Lock()
		c.gone = true
		for _, text := range c.queue {
			c.server.queued.give(len(text))
		}
		c.queue = nil
		c.mu.Unlock()
		_ = c.conn.Close()
		c.server.leave(c)
	}()
	c.conn.SetReadLimit(wire.MaxMessage)
	limiter := rate.NewLimiter(refill, burst)
	for {
		text, err := c.message()
		if err != nil {
			return
		}
		c.server.hear(c, text)
		// A player over its limit is read more slowly. No message is larger than the burst, so
		// WaitN fails only when the server stops.
		if limiter.WaitN(c.server.stopping, max(len(text), least)) != nil {
			return
		}
	}
}

// message reads the next message.
func (c *client) message() ([]byte, error) {
	_ = c.conn.SetReadDeadline(time.Now().Add(idle))
	kind, r, err := c.conn.NextReader()
	switch {
	case err != nil:
		return nil, err
	case kind != websocket.TextMessage:
		return nil, errKind
	}
	_ = c.conn.SetReadDeadline(time.Now().Add(sayFor))
	text, err := io.ReadAll(io.LimitReader(r, usual))
	if err != nil || len(text) < usual {
		return text, err
	}
	if !c.server.long.take(wire.MaxMessage) {
		return nil, errLong
	}
	defer c.server.long.give(wire.MaxMessage)
	rest, err := io.ReadAll(r)
	return append(text, rest...), err
}

// send has something written, and does not wait for it. What waits must have room, which players who do not read may have filled: one
// message is for who does.
func (c *client) send(text []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.gone || len(c.queue) >= queued:
	case !c.writing:
		c.writing = true
		c.server.all.Go(func() { c.write(text) }) // the reader is still there, so that nobody has stopped waiting
	case c.server.queued.take(len(text)):
		c.queue = append(c.queue, text)
	}
}

// write writes a message, and what has come into the queue meanwhile.
func (c *client) write(text []byte) {
	for text != nil {
		_ = c.conn.SetWriteDeadline(time.Now().Add(writeFor))
		if c.conn.WriteMessage(websocket.TextMessage, text) != nil {
			_ = c.conn.Close() // the reader sees to the rest
		}
		text = c.next()
	}
}

// next takes a message out of the queue. Without one, nothing is written any more.
func (c *client) next() (text []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.queue) == 0 {
		c.writing, c.queue = false, nil
		return nil
	}
	text, c.queue = c.queue[0], c.queue[1:]
	c.server.queued.give(len(text))
	return text
}
