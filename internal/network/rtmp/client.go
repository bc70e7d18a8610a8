package rtmp

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/media/amf0"
	"shoal/internal/network/bbr"
	"shoal/internal/network/netconn"
)

// Client is a publishing connection. Send, Close and Abort must be called from one goroutine.
type Client struct {
	opt    Options
	target Target

	conn   net.Conn
	in     *reader
	out    *writer
	buf    []byte
	stream uint32 // message stream ID from createStream

	closeSoon atomic.Bool
	closeOnce sync.Once
	done      chan struct{} // closed when reading from the server has ended
	err       error         // why reading ended; set before done is closed
}

// Dial connects to a server and starts publishing. The error wraps ErrURL, ErrProtocol, a
// *RefusedError or a network error.
func Dial(ctx context.Context, address string, opt Options) (*Client, error) {
	target, err := ParseURL(address)
	if err != nil {
		return nil, err
	}
	return DialTarget(ctx, target, opt)
}

// DialTarget is like Dial, for an address that is already split.
func DialTarget(ctx context.Context, target Target, opt Options) (*Client, error) {
	opt = opt.withDefaults()
	ctx, cancel := context.WithTimeout(ctx, opt.Timeout)
	defer cancel()
	conn, err := opt.Dialer.DialContext(ctx, "tcp", target.Addr)
	if err != nil {
		return nil, fmt.Errorf("connect to RTMP server: %w", err)
	}
	bbr.EnableIfRemote(conn)
	if opt.TLS {
		host, _, _ := net.SplitHostPort(target.Addr)
		conn = tls.Client(conn, &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12})
	}
	c := &Client{opt: opt, target: target, conn: conn, in: newReader(conn), out: newWriter(opt), done: make(chan struct{})}
	// When ctx is canceled or times out, an expired deadline interrupts the exchange.
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	err = c.open()
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		_ = conn.Close()
		if ctx.Err() != nil {
			err = errors.Join(ctx.Err(), err)
		}
		return nil, fmt.Errorf("publish to %s: %w", target.Addr, err)
	}
	go c.drain()
	return c, nil
}

// The transaction IDs of the client's commands. A reply repeats the ID of its command.
const (
	txConnect       = 1
	txReleaseStream = 2
	txFCPublish     = 3
	txCreateStream  = 4
	txPublish       = 5
	txFCUnpublish   = 6
	txDeleteStream  = 7
)

// open performs the handshake and the commands up to publish.
func (c *Client) open() error {
	if err := c.handshake(); err != nil {
		return fmt.Errorf("%w: %w", ErrHandshake, err)
	}
	// The new size applies from the next message. This message fits in the default of 128 bytes.
	size := message{typ: SetChunkSize, body: binary.BigEndian.AppendUint32(nil, uint32(c.opt.ChunkSize))}
	if err := c.write(size); err != nil {
		return err
	}
	scheme := "rtmp://"
	if c.opt.TLS {
		scheme = "rtmps://"
	}
	const controlStream = 0 // the message stream for all commands but publish
	err := c.command(controlStream, "connect", txConnect, amf0.Object{
		{Name: "app", Value: c.target.App},
		{Name: "type", Value: "nonprivate"},
		{Name: "flashVer", Value: c.opt.FlashVer},
		{Name: "tcUrl", Value: scheme + c.target.Addr + "/" + c.target.App},
	})
	if err != nil {
		return err
	}
	if _, err := c.awaitResult("connect", txConnect); err != nil {
		return err
	}
	err = errors.Join(
		c.command(controlStream, "releaseStream", txReleaseStream, nil, c.target.Key),
		c.command(controlStream, "FCPublish", txFCPublish, nil, c.target.Key),
		c.command(controlStream, "createStream", txCreateStream, nil))
	if err != nil {
		return err
	}
	values, err := c.awaitResult("createStream", txCreateStream)
	if err != nil {
		return err
	}
	id, ok := values[len(values)-1].(float64)
	if !ok || id < 0 || id > 1<<32-1 {
		return fmt.Errorf("%w: createStream returned no stream ID", ErrProtocol)
	}
	c.stream = uint32(id)
	if err := c.command(c.stream, "publish", txPublish, nil, c.target.Key, "live"); err != nil {
		return err
	}
	return c.awaitPublishStart()
}

// handshake performs the simple handshake (section 5.2). It sends C0 and C1, and echoes S1 as C2.
func (c *Client) handshake() error {
	const version, size = 3, 1536
	hello := make([]byte, 1+size)
	hello[0] = version
	// After the version come a timestamp and a zero field of four bytes each, and then filler.
	for i := 9; i < len(hello); i++ { // servers must not depend on these bytes being random
		hello[i] = byte(i * 7)
	}
	if _, err := c.conn.Write(hello); err != nil {
		return err
	}
	reply := make([]byte, 1+size)
	if err := c.in.read(reply); err != nil {
		return err
	}
	if reply[0] != version {
		return fmt.Errorf("%w: version %d", ErrProtocol, reply[0])
	}
	if _, err := c.conn.Write(reply[1:]); err != nil {
		return err
	}
	return c.in.read(reply[1:]) // S2, which is not checked
}

func (c *Client) command(stream uint32, name string, transaction float64, args ...any) error {
	body := amf0.Append(nil, name, transaction)
	return c.write(message{typ: Command, stream: stream, body: amf0.Append(body, args...)})
}

// awaitResult waits for the _result of a transaction.
func (c *Client) awaitResult(command string, transaction float64) ([]any, error) {
	for {
		name, id, values, err := c.nextCommand()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", command, err)
		}
		switch {
		case name == "_result" && id == transaction:
			return values, nil
		case name == "_error" && id == transaction:
			return nil, refusal(command, values)
		}
	}
}

// awaitPublishStart waits for NetStream.Publish.Start.
func (c *Client) awaitPublishStart() error {
	for {
		name, id, values, err := c.nextCommand()
		if err != nil {
			return fmt.Errorf("publish: %w", err)
		}
		if name == "_error" && id == txPublish {
			return refusal("publish", values)
		}
		if name != "onStatus" {
			continue
		}
		info, _ := values[len(values)-1].(amf0.Object)
		if info.Get("code") == "NetStream.Publish.Start" {
			return nil
		}
		if info.Get("level") == "error" {
			return refusal("publish", values)
		}
	}
}

func refusal(command string, values []any) error {
	r := &RefusedError{Command: command}
	if info, ok := values[len(values)-1].(amf0.Object); ok {
		r.Code, _ = info.Get("code").(string)
		r.Description, _ = info.Get("description").(string)
	}
	return r
}

// nextCommand returns the next command's name, transaction ID and values. The values include the
// name and the transaction ID.
func (c *Client) nextCommand() (name string, transaction float64, values []any, err error) {
	for {
		m, err := c.receive()
		if err != nil {
			return "", 0, nil, err
		}
		if m.typ != Command {
			continue
		}
		if values, err = amf0.Decode(m.body); err != nil {
			return "", 0, nil, fmt.Errorf("%w: %w", ErrProtocol, err)
		}
		if len(values) == 1 && values[0] == "onFCPublish" {
			continue // ffmpeg sends this without a transaction ID
		}
		if len(values) < 2 {
			return "", 0, nil, fmt.Errorf("%w: command has no transaction ID", ErrProtocol)
		}
		name, _ = values[0].(string)
		transaction, _ = values[1].(float64)
		return name, transaction, values, nil
	}
}

// receive returns the next message, and responds to pings (section 7.1.7). It sends no
// acknowledgements, because servers send a publisher far less data than one acknowledgement window.
func (c *Client) receive() (message, error) {
	m, err := c.in.next()
	if err != nil {
		return m, err
	}
	const pingRequest, pingResponse = 6, 7
	// A ping has a 2-byte event type and a 4-byte timestamp, which the response repeats.
	if m.typ == UserControl && len(m.body) >= 6 && binary.BigEndian.Uint16(m.body) == pingRequest {
		pong := append([]byte{0, pingResponse}, m.body[2:6]...)
		// A separate writer is safe here: the message has a full header and goes out in one Write,
		// which the connection does not interleave with others.
		w := newWriter(Options{ChunkSize: 128, FullHeaders: true})
		_, err = c.conn.Write(w.append(nil, message{typ: UserControl, body: pong}))
	}
	return m, err
}

// drain reads until the connection ends or the server reports an error.
func (c *Client) drain() {
	defer close(c.done)
	for {
		m, err := c.receive()
		if err == nil && m.typ == Command {
			err = statusError(m.body)
		}
		if err != nil {
			c.err = err
			return
		}
	}
}

// statusError returns the error in an onStatus command, or nil if it has none.
func statusError(body []byte) error {
	values, err := amf0.Decode(body)
	if err != nil {
		return nil
	}
	if len(values) < 3 || values[0] != "onStatus" {
		return nil
	}
	if info, ok := values[len(values)-1].(amf0.Object); ok && info.Get("level") == "error" {
		return refusal("publish", values)
	}
	return nil
}

// Send writes one Audio, Video or Data message with a timestamp in milliseconds, modulo 2^32. It
// returns once the kernel has the bytes. If the server has closed the connection, the error
// includes any reason that it gave.
func (c *Client) Send(t Type, ms uint32, body []byte) error {
	select {
	case <-c.done:
		return fmt.Errorf("server closed the connection: %w", c.err)
	default:
	}
	return c.write(message{typ: t, stream: c.stream, time: ms, body: body})
}

func (c *Client) write(m message) error {
	_ = c.conn.SetWriteDeadline(time.Now().Add(c.opt.WriteTimeout))
	if c.closeSoon.Load() {
		_ = c.conn.SetWriteDeadline(time.Now().Add(closeTimeout))
	}
	return c.writeMessage(m)
}

// closeTimeout is the I/O timeout while the client is closing.
const closeTimeout = time.Second

// PrepareClose limits the current Send and all later calls to one second each, in preparation for
// closing. Unlike the other methods, it can be called from any goroutine.
func (c *Client) PrepareClose() {
	c.closeSoon.Store(true)
	_ = c.conn.SetWriteDeadline(time.Now().Add(closeTimeout))
}

func (c *Client) writeMessage(m message) error {
	c.buf = c.out.append(c.buf[:0], m)
	if _, err := c.conn.Write(c.buf); err != nil {
		return fmt.Errorf("send to the RTMP server: %w", err)
	}
	return nil
}

// Done returns a channel that is closed when the server ends the connection or sends an error.
func (c *Client) Done() <-chan struct{} { return c.done }

// Err returns nil until Done is closed, and then io.EOF, a *RefusedError or a network error.
func (c *Client) Err() error {
	select {
	case <-c.done:
		return c.err
	default:
		return nil
	}
}

// Close unpublishes as encoders do (FCUnpublish, deleteStream), and waits up to a second for the
// server to close the connection. It is safe to call more than once, and after Abort.
func (c *Client) Close() error {
	var err error
	c.closeOnce.Do(func() {
		_ = c.conn.SetWriteDeadline(time.Now().Add(closeTimeout))
		err = errors.Join(
			c.sendClosing("FCUnpublish", txFCUnpublish, nil, c.target.Key),
			c.sendClosing("deleteStream", txDeleteStream, nil, float64(c.stream)))
		if halfCloser, ok := c.conn.(netconn.HalfCloser); ok && err == nil {
			err = halfCloser.CloseWrite()
		}
		_ = c.conn.SetReadDeadline(time.Now().Add(closeTimeout))
		<-c.done
		_ = c.conn.Close()
		if err != nil && c.err != nil && !errors.Is(c.err, io.EOF) {
			err = c.err // the underlying cause of the failed write
		}
	})
	return err
}

func (c *Client) sendClosing(name string, transaction float64, args ...any) error {
	body := amf0.Append(nil, name, transaction)
	return c.writeMessage(message{typ: Command, body: amf0.Append(body, args...)})
}

// Abort closes the connection with a TCP reset, so that the server sees a lost encoder.
func (c *Client) Abort() error {
	var err error
	c.closeOnce.Do(func() {
		if tcp, ok := c.conn.(*net.TCPConn); ok {
			_ = tcp.SetLinger(0)
		}
		conn := c.conn
		if secure, ok := conn.(*tls.Conn); ok {
			conn = secure.NetConn() // a close_notify alert would wait for a stalled server
		}
		err = conn.Close()
		<-c.done
	})
	return err
}
