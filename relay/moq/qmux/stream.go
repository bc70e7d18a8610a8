package qmux

import (
	"context"
	"errors"
)

var errReset = errors.New("stream was reset or closed")

// Stream is one stream of a Conn. Its owner must call Close or Reset.
type Stream struct {
	conn *Conn
	id   uint64

	// Guarded by conn.mu.
	sent, maxSent uint64
	read, maxRead uint64
	unread        []byte
	readErr       error // set when no more data will arrive
	stopped       bool  // the client wants no more data
	closed        bool  // FIN or RESET_STREAM was sent
}

// Read implements io.Reader.
func (s *Stream) Read(b []byte) (int, error) {
	c := s.conn
	c.mu.Lock()
	err := c.wait(context.Background(), func() bool { return len(s.unread) > 0 || s.readErr != nil })
	if err == nil && len(s.unread) == 0 {
		err = s.readErr
	}
	n := copy(b, s.unread)
	s.unread, s.read = s.unread[n:], s.read+uint64(n)
	var credit []byte
	if s.readErr == nil && s.maxRead-s.read < receiveWindow/2 {
		s.maxRead = s.read + receiveWindow
		credit = encode(frameMaxStreamData, s.id, s.maxRead)
	}
	c.mu.Unlock()
	c.send(credit)
	return n, err
}

// Write blocks while the socket is full or the client grants no credit. Nothing is queued.
func (s *Stream) Write(b []byte) (n int, err error) {
	c := s.conn
	credit := func() uint64 { return min(c.maxSent-c.sent, s.maxSent-s.sent, maxPayload) }
	for n < len(b) && err == nil {
		c.mu.Lock()
		err = c.wait(context.Background(), func() bool { return credit() > 0 || s.stopped || s.closed })
		c.mu.Unlock()
		if err != nil {
			break
		}
		c.commit(func() (head, payload []byte) {
			if s.stopped || s.closed {
				err = errReset
				return nil, nil
			}
			size := min(credit(), uint64(len(b)-n))
			head, payload = encode(frameStream|flagOffset|flagLength, s.id, s.sent, size), b[n:][:size]
			c.sent, s.sent, n = c.sent+size, s.sent+size, n+len(payload)
			return head, payload
		})
	}
	return n, err
}

// Close ends the sending side. It always returns nil.
func (s *Stream) Close() error {
	s.end(false)
	return nil
}

// Reset abandons the stream in both directions.
func (s *Stream) Reset() { s.end(true) }

func (s *Stream) end(reset bool) {
	s.conn.commit(func() (frames, _ []byte) {
		switch {
		case s.closed || s.conn.err != nil:
			return nil, nil
		case reset || s.stopped:
			frames = encode(frameResetStream, s.id, 0, s.sent)
		default:
			frames = encode(frameStream|flagOffset|flagLength|flagFin, s.id, s.sent, 0)
		}
		if reset && s.readErr == nil {
			s.unread, s.readErr = nil, errReset
			frames = append(frames, encode(frameStopSending, s.id, 0)...)
		}
		s.closed = true
		s.conn.changed.Broadcast()
		return append(frames, s.retire()...), nil
	})
}

// retire forgets a stream once both sides have ended, and returns the frame that lets the client
// open another.
func (s *Stream) retire() []byte {
	if !s.closed || s.readErr == nil {
		return nil
	}
	delete(s.conn.streams, s.id)
	if s.id&3 != clientBidi {
		return nil
	}
	s.conn.maxAccepted++
	return encode(frameMaxStreamsBidi, s.conn.maxAccepted)
}
