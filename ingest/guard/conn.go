package guard

import (
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/network/netconn"
)

// Kind is the kind of a media message: its RTMP message type.
type Kind byte

// The kinds of media messages (RTMP, section 7.1).
const (
	Audio Kind = typeAudio
	Video Kind = typeVideo
	Data  Kind = typeData // AMF0, not checked
)

// Message is a complete media message.
type Message struct {
	Kind      Kind
	Timestamp uint32    // in milliseconds, on the encoder's clock
	Payload   []byte    // owned by the receiver
	Arrival   time.Time // when its last byte was received
}

// longAgo is a deadline in the past.
var longAgo = time.Unix(1, 0)

// Watcher receives a connection's events. Its methods are called from the reading goroutine, never
// concurrently.
type Watcher interface {
	// Received is called after each socket read of n bytes. An error closes the connection.
	Received(n int, at time.Time) error
	// Media handles a message of the accepted stream. An error closes the connection.
	Media(Message) error
	// Dropped is called for each discarded message.
	Dropped(Drop)
}

// Conn wraps a socket for an RTMP library. Read, Accept, Refuse and MarkUnpublished must be called
// from the reading goroutine, where the library also calls its handlers. Write, Close, Abort and
// Expel are safe for concurrent use. Expel may be called only after Accept.
type Conn struct {
	cfg     Config
	conn    net.Conn
	watcher Watcher

	// Owned by the reading goroutine.
	in              socketReader
	chunks          assembler
	handshakeLeft   int    // handshake bytes still to be read
	out             []byte // commands for the library to read
	outRead         int    // bytes of out that the library has read
	chunkSizeSent   bool   // Set Chunk Size was sent to the library
	publishedStream uint32 // ID of the published stream, or 0
	accepted        bool
	cleanStop       bool      // MarkUnpublished was called
	deleted         bool      // deleteStream was passed to the library
	lastMediaAt     time.Time // arrival of the last media message
	deadline        time.Time // as set on the socket
	bytesAtTick     uint64    // in.totalBytes when awaitTick last slept
	err             error     // the error that Read failed with

	// Acknowledgements.
	window     uint64 // acknowledgement window in bytes, or 0
	ackedBytes uint64 // byte count of the last acknowledgement

	discardWrites atomic.Bool           // discard the library's writes
	cause         atomic.Pointer[error] // set by Abort or Expel; Read reports it instead of its own error
	closeOnce     sync.Once
}

// New wraps conn and starts the publish timeout.
func New(conn net.Conn, cfg Config, watcher Watcher) *Conn {
	c := &Conn{cfg: cfg, conn: conn, watcher: watcher, handshakeLeft: handshakeSize}
	c.in = socketReader{
		conn:           conn,
		beforeRead:     c.armDeadline,
		translateError: c.translateError,
		afterRead:      c.afterRead,
		buf:            make([]byte, unauthenticatedBufferSize),
	}
	c.chunks = assembler{in: &c.in, limits: unauthenticatedLimits, shouldBuffer: c.shouldBuffer, chunkSize: defaultChunkSize}
	c.deadline = time.Now().Add(cfg.PublishTimeout)
	if err := conn.SetReadDeadline(c.deadline); err != nil {
		c.Abort(err)
	}
	return c
}

// Read returns the handshake unchanged, and after it only commands. It passes media to the Watcher.
// Violations that the guard detects are of type *Error. After Read has failed, Err returns the same
// error.
func (c *Conn) Read(p []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	n, err := c.read(p)
	if err != nil {
		if cause := c.cause.Load(); cause != nil {
			err = *cause
		}
		c.err = err
	}
	return n, err
}

func (c *Conn) read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if c.handshakeLeft > 0 {
		return c.readHandshake(p)
	}
	for c.outRead == len(c.out) {
		c.out, c.outRead = c.out[:0], 0
		if err := c.processChunk(); err != nil {
			return 0, err
		}
	}
	n := copy(p, c.out[c.outRead:])
	c.outRead += n
	return n, nil
}

func (c *Conn) readHandshake(p []byte) (int, error) {
	b, err := c.in.peek(1)
	if err != nil {
		return 0, err
	}
	const rtmpVersion = 3
	isFirstByte := c.handshakeLeft == handshakeSize
	if isFirstByte && b[0] != rtmpVersion {
		return 0, notRTMP(b[0])
	}
	bufferedBytes := c.in.w - c.in.r
	n := min(len(p), c.handshakeLeft, bufferedBytes)
	copy(p, c.in.buf[c.in.r:c.in.r+n])
	c.in.discard(n)
	c.handshakeLeft -= n
	return n, nil
}

// processChunk reads one chunk and handles the message that it completes, if any.
func (c *Conn) processChunk() error {
	// If a publishing encoder has no data waiting, sleep until the next tick. Reading its data in
	// batches takes less CPU than waking up for every network packet.
	if c.accepted && c.cfg.Tick > 0 && c.in.drained() {
		c.awaitTick()
	}
	s, err := c.chunks.readChunk()
	for ; c.chunks.abortedCount > 0; c.chunks.abortedCount-- {
		c.watcher.Dropped(DropAborted)
	}
	if err != nil {
		return err
	}
	if s == nil {
		return nil
	}
	if !s.buffered {
		c.watcher.Dropped(c.dropReason(s.kind))
		return nil
	}
	return c.handleMessage(s.kind, s.stream, s.timestamp, c.chunks.release(s))
}

// Accept marks the encoder as authorized. It raises the limits and starts passing media to the
// Watcher.
func (c *Conn) Accept() {
	c.accepted = true
	c.chunks.limits = publisherLimits
	c.in.grow(publisherBufferSize)
	c.lastMediaAt = time.Now()
}

// MarkUnpublished records a clean stop, in which the encoder has unpublished its stream. Further
// media is dropped, and the encoder has a few seconds to close the connection.
func (c *Conn) MarkUnpublished() {
	if !c.cleanStop {
		c.cleanStop = true
		c.lastMediaAt = time.Now()
	}
}

// Refused reports whether the client was sent a rejection. If so, Close gives the client time to
// read it.
func (c *Conn) Refused() bool { return c.discardWrites.Load() }

// Err returns the error that Read failed with, or nil.
func (c *Conn) Err() error { return c.err }

// Abort closes the connection immediately. Read and Err then return cause, unless there was an
// earlier error.
func (c *Conn) Abort(cause error) {
	c.cause.CompareAndSwap(nil, &cause)
	_ = c.closeSocket()
}

// Expel disconnects an accepted client. It sends the client an error, like Refuse, and makes Read
// fail with the given cause.
func (c *Conn) Expel(cause error, code, description string) {
	c.Refuse(code, description)
	c.cause.CompareAndSwap(nil, &cause)
	_ = c.conn.SetReadDeadline(longAgo) // wake the reading goroutine
}

// Close closes the connection. A rejected client first gets time to read the error: closing a
// socket with unread data resets the connection, which could lose what the server wrote.
func (c *Conn) Close() error {
	if c.discardWrites.Load() {
		c.linger()
	}
	return c.closeSocket()
}

func (c *Conn) closeSocket() (err error) {
	c.closeOnce.Do(func() { err = c.conn.Close() })
	return err
}

// linger closes the write side, and discards the client's data until the client closes too or a
// limit is reached.
func (c *Conn) linger() {
	halfCloser, ok := c.conn.(netconn.HalfCloser)
	if !ok || halfCloser.CloseWrite() != nil || c.conn.SetReadDeadline(time.Now().Add(lingerTimeout)) != nil {
		return
	}
	buf := make([]byte, unauthenticatedBufferSize)
	for drainedBytes := 0; drainedBytes < maxLingerBytes; {
		n, err := c.conn.Read(buf)
		if err != nil {
			return
		}
		drainedBytes += n
	}
}

// afterRead is called after each read of the socket.
func (c *Conn) afterRead(n int) error {
	if !c.accepted && c.in.totalBytes > maxPreambleBytes {
		return violation(ReasonPreamble, "received more than %d bytes before publishing started", maxPreambleBytes)
	}
	if err := c.watcher.Received(n, c.in.lastReadAt); err != nil {
		return err
	}
	return c.acknowledge()
}

// timeoutAt returns the time at which the connection times out.
func (c *Conn) timeoutAt() time.Time {
	if c.cleanStop {
		return c.lastMediaAt.Add(unpublishTimeout)
	}
	// The bytes of incomplete messages extend the timeout by the time that they take at minRate
	// bytes per second, so that a large frame on a slow uplink does not count as idleness.
	extension := time.Duration(c.chunks.partialBytes) * time.Second / minRate
	return c.lastMediaAt.Add(c.cfg.IdleTimeout + extension)
}

// armDeadline sets the socket's deadline before a read. Before Accept, the deadline is fixed. After
// Accept, the deadline moves with every message, so armDeadline updates it only when it is off by a
// second or more, and translateError rechecks it when it expires.
func (c *Conn) armDeadline() error {
	if !c.accepted {
		return nil
	}
	due := c.timeoutAt()
	if off := due.Sub(c.deadline); off < time.Second && off > -time.Second {
		return nil
	}
	return c.setDeadline(due)
}

// setDeadline sets the socket's read deadline. That may overwrite the deadline with which Expel
// wakes the reader, so setDeadline returns the cause if Expel or Abort has been called.
func (c *Conn) setDeadline(t time.Time) error {
	c.deadline = t
	if err := c.conn.SetReadDeadline(t); err != nil {
		return err
	}
	if cause := c.cause.Load(); cause != nil {
		return *cause
	}
	return nil
}

// translateError translates a socket error. It returns nil if the read should be retried.
func (c *Conn) translateError(err error) error {
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	if cause := c.cause.Load(); cause != nil {
		return *cause
	}
	if !c.accepted {
		return publishTimeoutError(c.cfg.PublishTimeout)
	}
	due := c.timeoutAt()
	if !time.Now().Before(due) {
		return idleError(c.cfg.IdleTimeout)
	}
	return c.setDeadline(due)
}
