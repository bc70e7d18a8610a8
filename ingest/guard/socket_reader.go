package guard

import (
	"net"
	"time"
)

// socketReader is a buffered socket reader. Unlike bufio.Reader, it has hooks around each socket
// read, for deadlines and accounting, and a buffer that stays small until the client is accepted.
type socketReader struct {
	conn           net.Conn
	beforeRead     func() error      // called before each read of the socket
	translateError func(error) error // translates a socket error; nil means retry
	afterRead      func(n int) error // called after each read of the socket

	buf  []byte
	r, w int // buf[r:w] is not consumed yet

	full       bool      // the last read filled its buffer, so more data may be waiting
	totalBytes uint64    // bytes received
	lastReadAt time.Time // time of the last read
}

// grow enlarges the buffer, keeping its contents.
func (r *socketReader) grow(size int) {
	if size <= len(r.buf) {
		return
	}
	buf := make([]byte, size)
	r.w = copy(buf, r.buf[r.r:r.w])
	r.r = 0
	r.buf = buf
}

// receive reads at least one byte from the socket into p.
func (r *socketReader) receive(p []byte) (int, error) {
	for {
		if err := r.beforeRead(); err != nil {
			return 0, err
		}
		n, err := r.conn.Read(p)
		if n > 0 { // any error recurs on the next read
			r.full = n == len(p)
			r.totalBytes += uint64(n)
			r.lastReadAt = time.Now()
			return n, r.afterRead(n)
		}
		if err != nil {
			if err = r.translateError(err); err != nil {
				return 0, err
			}
		}
	}
}

// fill reads more data into the buffer, which must not be full.
func (r *socketReader) fill() error {
	if r.r == r.w {
		r.r, r.w = 0, 0
	} else if r.w == len(r.buf) {
		r.w = copy(r.buf, r.buf[r.r:r.w])
		r.r = 0
	}
	n, err := r.receive(r.buf[r.w:])
	r.w += n
	return err
}

// drained reports whether all received data is consumed and the last read emptied the socket.
func (r *socketReader) drained() bool { return r.r == r.w && !r.full }

// peek returns the next n bytes without consuming them; n is at most len(buf). They are valid until
// the next call.
func (r *socketReader) peek(n int) ([]byte, error) {
	for r.w-r.r < n {
		if err := r.fill(); err != nil {
			return nil, err
		}
	}
	return r.buf[r.r : r.r+n], nil
}

// discard consumes n bytes that were peeked.
func (r *socketReader) discard(n int) { r.r += n }

// read fills p. Large reads bypass the buffer.
func (r *socketReader) read(p []byte) error {
	for {
		n := copy(p, r.buf[r.r:r.w])
		r.r += n
		p = p[n:]
		if len(p) == 0 {
			return nil
		}
		if len(p) < len(r.buf) {
			if err := r.fill(); err != nil {
				return err
			}
			continue
		}
		n, err := r.receive(p)
		if err != nil {
			return err
		}
		p = p[n:]
		if len(p) == 0 {
			return nil
		}
	}
}

// skip consumes n bytes.
func (r *socketReader) skip(n int) error {
	for {
		k := min(n, r.w-r.r)
		r.r += k
		if n -= k; n == 0 {
			return nil
		}
		if err := r.fill(); err != nil {
			return err
		}
	}
}
