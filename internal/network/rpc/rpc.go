// Package rpc carries requests and replies between nodes, with a deadline and a size limit. Each
// call has a QUIC stream of its own, and by default each message is a line of JSON.
//
// Nodes of different releases call each other, so a service's messages may gain fields but must not
// otherwise change. Package rpctest checks the encoded messages for such changes.
package rpc

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"time"
)

// ErrTooLarge means that a received message exceeds Service.MaxSize.
var ErrTooLarge = errors.New("message is too large")

// Open opens a stream to a service of another node.
type Open = func(ctx context.Context, node, service string) (net.Conn, error)

// Line is a message that is sent or received as it is, instead of as JSON. It contains no newline.
type Line string

// Service describes one kind of call.
type Service struct {
	Name string
	// Timeout limits the time to open a stream, and separately the time to use it. If it is 0, only
	// the context limits a call.
	Timeout time.Duration
	// MaxSize limits each received message, in bytes.
	MaxSize int
	// Streaming applies Timeout to each read and write, so that a transfer fails only if it stalls.
	Streaming bool
	// NoNewline omits the newline after each message. It is for a service whose released wire
	// format has no newline.
	NoNewline bool
}

// Call sends request to a node and decodes the answer into reply. Pass nil for the request or the
// reply if the service has no such message.
func (s Service) Call(ctx context.Context, open Open, node string, request, reply any) error {
	openCtx := ctx
	if s.Timeout > 0 {
		var cancel context.CancelFunc
		openCtx, cancel = context.WithTimeout(ctx, s.Timeout)
		defer cancel()
	}
	stream, err := open(openCtx, node, s.Name)
	if err != nil {
		return err
	}
	c := s.Attach(ctx, stream)
	defer c.Close()
	if request != nil {
		err = c.Send(request)
	}
	if err == nil && reply != nil {
		err = c.Receive(reply)
	}
	if err != nil {
		return errors.Join(ctx.Err(), err)
	}
	return nil
}

// Accept reads a message that gets no reply, and closes the stream.
func (s Service) Accept(stream net.Conn, message any) error {
	c := s.Attach(context.Background(), stream)
	defer c.Close()
	return c.Receive(message)
}

// Serve reads a request, passes it to the handler, sends the reply unless it is nil, and closes the
// stream. It reports no errors, because the requesting node notices a missing reply.
func Serve[Request any](s Service, stream net.Conn, handle func(Request) (reply any)) {
	c := s.Attach(context.Background(), stream)
	defer c.Close()
	var request Request
	if c.Receive(&request) != nil {
		return
	}
	if reply := handle(request); reply != nil {
		_ = c.Send(reply)
	}
}

// Conn is a stream for the calls that do not fit Call and Serve. Read and Write carry the data that
// follows a message.
type Conn struct {
	service Service
	stream  net.Conn
	r       *bufio.Reader
	stop    func() bool
}

// Attach applies the service's limits to a stream, which is closed when ctx ends. The caller must
// close the Conn.
func (s Service) Attach(ctx context.Context, stream net.Conn) *Conn {
	if s.Timeout > 0 {
		_ = stream.SetDeadline(time.Now().Add(s.Timeout))
	}
	return &Conn{s, stream, bufio.NewReader(stream), context.AfterFunc(ctx, func() { _ = stream.Close() })}
}

// Close closes the stream.
func (c *Conn) Close() {
	c.stop()
	_ = c.stream.Close()
}

// Send writes a message.
func (c *Conn) Send(message any) (err error) {
	var text []byte
	if line, ok := message.(Line); ok {
		text = []byte(line)
	} else if text, err = json.Marshal(message); err != nil {
		return err
	}
	if !c.service.NoNewline {
		text = append(text, '\n')
	}
	_, err = c.Write(text)
	return err
}

// Receive reads a message into the value that message points to.
func (c *Conn) Receive(message any) error {
	c.extendDeadline(c.stream.SetReadDeadline)
	if c.service.NoNewline {
		limited := &io.LimitedReader{R: c.r, N: int64(c.service.MaxSize)}
		decoder := json.NewDecoder(limited)
		err := decoder.Decode(message)
		if err != nil && limited.N == 0 {
			return ErrTooLarge
		}
		// The decoder may have read beyond the message, so put those bytes back.
		c.r = bufio.NewReader(io.MultiReader(decoder.Buffered(), c.r))
		return err
	}
	text, err := c.readLine()
	if err != nil {
		return err
	}
	if line, ok := message.(*Line); ok {
		*line = Line(text)
		return nil
	}
	return json.Unmarshal(text, message)
}

func (c *Conn) readLine() (line []byte, _ error) {
	for {
		part, err := c.r.ReadSlice('\n')
		line = append(line, part...)
		switch {
		case len(line) > c.service.MaxSize:
			return nil, ErrTooLarge
		case err == nil:
			return line[:len(line)-1], nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, err
		}
	}
}

func (c *Conn) Read(p []byte) (int, error) {
	c.extendDeadline(c.stream.SetReadDeadline)
	return c.r.Read(p)
}

func (c *Conn) Write(p []byte) (int, error) {
	c.extendDeadline(c.stream.SetWriteDeadline)
	return c.stream.Write(p)
}

// extendDeadline restarts the timeout of a streaming service.
func (c *Conn) extendDeadline(setDeadline func(time.Time) error) {
	if c.service.Streaming {
		_ = setDeadline(time.Now().Add(c.service.Timeout))
	}
}
