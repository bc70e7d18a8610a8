package rtsp

import (
	"net"
	"sync/atomic"
	"time"
)

const (
	// readInterval is the interval between reads. Wake-ups are most of the CPU cost of ingest, so
	// all senders are read at the same moments. The interval is longer than a frame at 30 frames/s,
	// so a read rarely finds nothing. It is not a multiple of a usual frame duration, so some
	// frames are read almost as they arrive. Package rtp uses the arrival times of those frames to
	// synchronize audio and video.
	readInterval = 35 * time.Millisecond
	// batchSize is enough for the data of one readInterval at 15 Mbit/s. The library would read 4
	// KiB at a time.
	batchSize = 64 << 10
)

func sleepUntilNextRead() {
	time.Sleep(readInterval - time.Duration(time.Now().UnixNano())%readInterval)
}

// BatchConn is a connection that can be switched to one large read every 35 ms (readInterval).
type BatchConn struct {
	net.Conn

	batching     atomic.Bool
	buffer, rest []byte // rest is the unread part of buffer
	drained      bool   // the last read emptied the socket
}

// StartBatching switches to batched reads. Call it, from any goroutine, once media is about to
// flow.
func (c *BatchConn) StartBatching() { c.batching.Store(true) }

func (c *BatchConn) Read(p []byte) (int, error) {
	if !c.batching.Load() {
		return c.Conn.Read(p)
	}
	if len(c.rest) == 0 {
		if c.buffer == nil {
			c.buffer = make([]byte, batchSize)
		}
		if c.drained {
			sleepUntilNextRead()
		}
		n, err := c.Conn.Read(c.buffer)
		if n == 0 {
			return 0, err
		}
		c.rest, c.drained = c.buffer[:n], n < batchSize
	}
	n := copy(p, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}
