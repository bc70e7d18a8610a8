// Package wire is a minimal HTTP/1.1 client for load tests. It makes one request at a time over one
// connection, on the caller's goroutine, and is cheap enough for a thousand viewers to share a core
// with the server under test.
//
// Client connects only to loopback addresses and does not support redirects, cookies or
// compression. [HTTP2] is its counterpart for HTTPS.
package wire

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"
)

// Errors for invalid addresses and responses.
var (
	ErrNotLoopback       = errors.New("not a loopback address")
	ErrMalformedResponse = errors.New("malformed HTTP response")
)

// Response describes a response whose body was passed to the sink.
type Response struct {
	Status int
	Bytes  int64 // of the body
}

// Client is one connection to one server. It is not safe for concurrent use.
type Client struct {
	ctx  context.Context
	addr string

	conn    net.Conn
	release func() bool // detaches conn from ctx
	r       *bufio.Reader
	out     []byte
}

// New returns a client that connects on first use. addr must be a loopback host:port, or the error
// wraps ErrNotLoopback. Once ctx ends, current and future requests fail immediately.
func New(ctx context.Context, addr string) (*Client, error) {
	if err := checkLoopback(addr); err != nil {
		return nil, err
	}
	return &Client{ctx: ctx, addr: addr}, nil
}

func checkLoopback(addr string) error {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return fmt.Errorf("%w: %q", ErrNotLoopback, addr)
	}
	if ip := net.ParseIP(host); host != "localhost" && (ip == nil || !ip.IsLoopback()) {
		return fmt.Errorf("%w: %q", ErrNotLoopback, addr)
	}
	return nil
}

// Close ends the connection. The client may be used again.
func (c *Client) Close() {
	if c.conn != nil {
		c.release()
		_ = c.conn.Close()
		c.conn = nil
	}
}

// Get fetches a request target ("/path?query") within timeout. It streams the body to sink, in
// slices that are valid only during the call, or discards it if sink is nil. An HTTP error status
// is not an error.
func (c *Client) Get(target string, timeout time.Duration, sink func([]byte)) (Response, error) {
	deadline := time.Now().Add(timeout)
	for {
		reused := c.conn != nil
		if !reused {
			if err := c.dial(deadline); err != nil {
				return Response{}, err
			}
		}
		res, responseStarted, err := c.exchange(target, deadline, sink)
		if err == nil {
			return res, nil
		}
		c.Close()
		// Give up, unless a reused connection failed before any response and there is still time.
		if !reused || responseStarted || c.ctx.Err() != nil || !time.Now().Before(deadline) {
			return res, fmt.Errorf("get %s: %w", target, err)
		}
		// The server closed an idle connection, so retry on a new one.
	}
}

func (c *Client) dial(deadline time.Time) error {
	d := net.Dialer{Deadline: deadline}
	conn, err := d.DialContext(c.ctx, "tcp", c.addr)
	if err != nil {
		return fmt.Errorf("connect to server: %w", err)
	}
	c.conn = conn
	// When the context ends, a deadline in the past interrupts any blocked read or write.
	c.release = context.AfterFunc(c.ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	if c.r == nil {
		c.r = bufio.NewReaderSize(conn, 16<<10)
	} else {
		c.r.Reset(conn)
	}
	return nil
}

// exchange sends one request and reads the response. It also reports whether any of the response
// arrived.
func (c *Client) exchange(target string, deadline time.Time, sink func([]byte)) (res Response, responseStarted bool, err error) {
	_ = c.conn.SetDeadline(deadline)
	if err := c.ctx.Err(); err != nil { // SetDeadline may have overwritten the cancellation
		return res, false, err
	}
	b := append(c.out[:0], "GET "...)
	b = append(b, target...)
	b = append(b, " HTTP/1.1\r\nHost: "...)
	b = append(b, c.addr...)
	b = append(b, "\r\nUser-Agent: shoal-bench\r\nAccept: */*\r\n\r\n"...)
	c.out = b
	if _, err := c.conn.Write(b); err != nil {
		return res, false, err
	}
	if _, err := c.r.Peek(1); err != nil {
		return res, false, err
	}
	h, err := readHeader(c.r)
	if err != nil {
		return res, true, err
	}
	res.Status = h.status
	switch {
	case h.status == 204 || h.status == 304: // these responses have no body
	case h.chunked:
		err = readChunked(c.r, &res, sink)
	case h.length >= 0:
		err = copyBody(c.r, &res, sink, h.length)
	default: // no length is given, so read until the server closes the connection
		h.closing = true
		if err = copyBody(c.r, &res, sink, 1<<62); errors.Is(err, io.EOF) {
			err = nil
		}
	}
	if h.closing {
		c.Close()
	}
	return res, true, err
}

// responseHeader holds the response header fields that the client needs.
type responseHeader struct {
	status  int
	length  int64 // -1 if unknown
	chunked bool
	closing bool
}

// parseStatusCode returns the code in a status line such as "HTTP/1.1 200 OK".
func parseStatusCode(line []byte) (status int, ok bool) {
	if len(line) < len("HTTP/1.1 200\n") || !bytes.HasPrefix(line, []byte("HTTP/1.")) {
		return 0, false
	}
	status, err := strconv.Atoi(string(line[9:12]))
	return status, err == nil && status >= 100
}

func readHeader(r *bufio.Reader) (responseHeader, error) {
	h := responseHeader{length: -1}
	line, err := r.ReadSlice('\n')
	if err != nil {
		return h, err
	}
	var ok bool
	h.status, ok = parseStatusCode(line)
	if !ok {
		return h, fmt.Errorf("%w: invalid status line %.40q", ErrMalformedResponse, line)
	}
	h.closing = line[7] == '0' // HTTP/1.0 closes the connection after each response
	for {
		if line, err = r.ReadSlice('\n'); err != nil {
			return h, err
		}
		line = bytes.TrimRight(line, "\r\n")
		if len(line) == 0 {
			return h, nil
		}
		key, value, _ := bytes.Cut(line, []byte(":"))
		value = bytes.TrimSpace(value)
		switch {
		case bytes.EqualFold(key, []byte("Content-Length")):
			if h.length, err = strconv.ParseInt(string(value), 10, 64); err != nil {
				return h, fmt.Errorf("%w: invalid Content-Length %.20q", ErrMalformedResponse, value)
			}
			if h.length < 0 {
				return h, fmt.Errorf("%w: invalid Content-Length %.20q", ErrMalformedResponse, value)
			}
		case bytes.EqualFold(key, []byte("Transfer-Encoding")):
			h.chunked = bytes.EqualFold(value, []byte("chunked"))
		case bytes.EqualFold(key, []byte("Connection")):
			h.closing = h.closing || bytes.EqualFold(value, []byte("close"))
		}
	}
}

// copyBody streams n bytes of a body to sink.
func copyBody(r *bufio.Reader, res *Response, sink func([]byte), n int64) error {
	for n > 0 {
		if _, err := r.Peek(1); err != nil { // wait for more
			return err
		}
		b, _ := r.Peek(int(min(int64(r.Buffered()), n)))
		if sink != nil {
			sink(b)
		}
		_, _ = r.Discard(len(b))
		n -= int64(len(b))
		res.Bytes += int64(len(b))
	}
	return nil
}

// readChunked reads a chunked body (RFC 9112, section 7.1).
func readChunked(r *bufio.Reader, res *Response, sink func([]byte)) error {
	for {
		line, err := r.ReadSlice('\n')
		if err != nil {
			return err
		}
		size, _, _ := bytes.Cut(bytes.TrimSpace(line), []byte(";"))
		n, err := strconv.ParseInt(string(size), 16, 64)
		if err != nil {
			return fmt.Errorf("%w: invalid chunk size %.20q", ErrMalformedResponse, size)
		}
		if n < 0 {
			return fmt.Errorf("%w: invalid chunk size %.20q", ErrMalformedResponse, size)
		}
		if err := copyBody(r, res, sink, n); err != nil {
			return err
		}
		for { // the CRLF after a chunk, or the trailer after the last one
			if line, err = r.ReadSlice('\n'); err != nil {
				return err
			}
			// A data chunk is followed by exactly one line end. The last chunk, of size 0, is
			// followed by trailer lines up to an empty one.
			if n > 0 || len(bytes.TrimRight(line, "\r\n")) == 0 {
				break
			}
		}
		if n == 0 {
			return nil
		}
	}
}
