package qmux

import (
	"context"
	"errors"

	"github.com/gorilla/websocket"
)

var errReset = errors.New("stream was reset or closed")

// Stream is one stream of a Conn. Its owner must call Close or Reset.
type Stream struct {
	conn *Conn
	id   uint64

	// Guarded by conn.mu.
	sentBytes, maxSent uint64 // total sent, and the client's flow-control limit on that total
	readBytes, maxRead uint64 // total returned by Read, and the limit granted to the client
	unread             []byte
	readErr            error  // set when no more data will arrive
	stopped            bool   // the client wants no more data
	closed             bool   // FIN or RESET_STREAM was sent
	onReady            func() // the pending callback of AfterReady, or nil
}

// Read implements io.Reader.
func (s *Stream) Read(b []byte) (int, error) {
	c := s.conn
	c.mu.Lock()
	err := c.wait(context.Background(), s.readable)
	if err == nil && len(s.unread) == 0 {
		err = s.readErr
	}
	n := copy(b, s.unread)
	s.unread = s.unread[n:]
	s.readBytes += uint64(n)
	// Once half of the receive window is used up, allow the client to send more.
	var credit []byte
	if s.readErr == nil && s.maxRead-s.readBytes < receiveWindow/2 {
		s.maxRead = s.readBytes + receiveWindow
		credit = encode(frameMaxStreamData, s.id, s.maxRead)
	}
	c.mu.Unlock()
	c.send(credit)
	return n, err
}

func (s *Stream) readable() bool {
	if s.readErr != nil {
		return true
	}
	return len(s.unread) > 0
}

// AfterReady calls f in its own goroutine once Read would not block. Only one call may be pending.
func (s *Stream) AfterReady(f func()) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.onReady = f
	s.notify()
}

func (s *Stream) notify() {
	if s.onReady != nil && s.isReady() {
		go s.onReady()
		s.onReady = nil
	}
}

// isReady reports whether the connection has failed or the stream is readable.
func (s *Stream) isReady() bool {
	if s.conn.err != nil {
		return true
	}
	return s.readable()
}

// Write sends b and flushes the connection. It blocks while the socket is full or the client grants
// no credit.
func (s *Stream) Write(b []byte) (n int, err error) {
	defer s.conn.Flush()
	const fin = false
	return s.Queue([][]byte{b}, fin)
}

// Queue is like Write, followed by Close if fin is set, but may leave the data for the connection's
// next Flush. It does not copy the data, which must not change until then. It may modify the
// elements of buffers.
func (s *Stream) Queue(buffers [][]byte, fin bool) (n int, err error) {
	c, total := s.conn, 0
	for _, b := range buffers {
		total += len(b)
	}
	// credit returns how many bytes flow control allows in the next frame. It needs c.mu.
	credit := func() int { return int(min(c.maxSent-c.sentBytes, s.maxSent-s.sentBytes, maxPayload)) }
	// Wait for credit, and then queue as many STREAM frames as it allows. commit runs its function
	// with the connection locked.
	for n < total && err == nil {
		c.mu.Lock()
		err = c.waitForCredit(context.Background(), func() bool { return credit() > 0 || s.stopped || s.closed })
		c.mu.Unlock()
		if err != nil {
			break
		}
		c.commit(flushLater, func() {
			if s.stopped || s.closed {
				err = errReset
				return
			}
			for n < total && credit() > 0 {
				size := min(credit(), total-n)
				var head [32]byte
				header := appendNumbers(head[:0], frameStream|flagOffset|flagLength, s.id, s.sentBytes, uint64(size))
				c.enqueue(websocket.BinaryMessage, header, size)
				buffers = c.queue.take(buffers, size) // queues size bytes as the payload, and returns the rest
				c.sentBytes += uint64(size)
				s.sentBytes += uint64(size)
				n += size
			}
		})
	}
	if fin && err == nil {
		c.commit(flushLater, func() { s.end(endWithFIN) })
	}
	return n, err
}

// Close ends the sending side. It always returns nil.
func (s *Stream) Close() error {
	s.conn.commit(flushNow, func() { s.end(endWithFIN) })
	return nil
}

// Reset abandons the stream in both directions.
func (s *Stream) Reset() { s.conn.commit(flushNow, func() { s.end(endWithReset) }) }

// Values for the reset argument of end.
const (
	endWithFIN   = false
	endWithReset = true
)

// end queues the frame that ends the sending side: FIN, or RESET_STREAM for a reset. A reset also
// ends the receiving side. It must be called inside Conn.commit.
func (s *Stream) end(reset bool) {
	if s.conn.err != nil {
		return
	}
	var frames []byte
	switch {
	case s.closed:
		return
	case reset || s.stopped:
		frames = encode(frameResetStream, s.id, 0, s.sentBytes) // error code 0, and the final size
	default:
		frames = encode(frameStream|flagOffset|flagLength|flagFin, s.id, s.sentBytes, 0) // 0 bytes of data
	}
	if reset && s.readErr == nil {
		s.unread, s.readErr = nil, errReset
		frames = append(frames, encode(frameStopSending, s.id, 0)...)
	}
	s.closed = true
	s.conn.changed.Broadcast()
	s.conn.enqueueRecord(append(frames, s.retire()...))
}

// retire forgets a stream once both sides have ended, and returns the frame that lets the client
// open another stream.
func (s *Stream) retire() []byte {
	if !s.closed || s.readErr == nil {
		return nil
	}
	s.notify()
	delete(s.conn.streams, s.id)
	if s.id&3 != clientBidi { // the low two bits are the stream's type
		return nil
	}
	s.conn.maxAccepted++
	return encode(frameMaxStreamsBidi, s.conn.maxAccepted)
}
