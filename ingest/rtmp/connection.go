package rtmp

import (
	"context"
	"errors"
	"io"
	"net"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"shoal/ingest"
	"shoal/ingest/flv"
	"shoal/ingest/guard"
	"shoal/ingest/limit"
	"shoal/internal/live/broadcast"
)

// maxEncoderName is the maximum length of an encoder's name, in bytes.
const maxEncoderName = 200

// maxMalformedTags limits consecutive malformed tags to about two seconds of a stream.
const maxMalformedTags = 100

// connection is one encoder's connection. It implements handler and guard.Watcher. Its state is
// owned by the reading goroutine.
//
// The RTMP library reads the socket through the guard, which enforces the timeouts and hands media
// messages to Media. The peer is the connection's entry in the limiter.
type connection struct {
	server           *Server
	guard            *guard.Conn
	peer             *limit.Peer
	stopShutdownHook func() bool // stops the server's shutdown from aborting the connection
	acceptedAt       time.Time

	app, encoder   string
	parser         flv.Parser
	packets        []ingest.Packet // reused for each message
	g711           g711Conversion
	meter          *rate.Limiter // enforces the bit rate limit
	malformedCount int           // consecutive malformed tags
	refusalErr     error         // the rejection that was sent to the encoder, if any

	session       Session       // nil until publishing starts
	sessionClosed chan struct{} // closed when the session ends; nil while none is open
	watchDone     chan struct{} // closed when the watch goroutine exits
}

var _ guard.Audience = (*connection)(nil)

func newConnection(s *Server, conn net.Conn) *connection {
	c := &connection{server: s, acceptedAt: time.Now()}
	guardConfig := guard.Config{PublishTimeout: s.cfg.PublishTimeout, IdleTimeout: s.cfg.IdleTimeout, Tick: readIntervalFor(conn)}
	c.guard = guard.New(conn, guardConfig, c)
	return c
}

// Read and Write connect the library to the guard.
func (c *connection) Read(p []byte) (int, error)  { return c.guard.Read(p) }
func (c *connection) Write(p []byte) (int, error) { return c.guard.Write(p) }

// Close closes the socket and frees the connection's slot. It is the library's last call.
func (c *connection) Close() error {
	err := c.guard.Close()
	c.stopShutdownHook()
	c.peer.Release()
	c.server.running.Done()
	return err
}

// connect handles the connect command.
func (c *connection) connect(app, encoder string) error {
	if !knownApplication(app) {
		return c.refuse(&refusal{"application", codeInvalidApp, errApplication})
	}
	c.app, c.encoder = app, strings.ToValidUTF8(encoder[:min(len(encoder), maxEncoderName)], "")
	return nil
}

// publish handles the publish command. It is called at most once.
func (c *connection) publish(name string) (err error) {
	defer c.recoverPanic(&err)
	key, ok := streamKey(c.app, name)
	if !ok {
		return c.refuse(&refusal{"application", codeDenied, errApplication})
	}
	ctx, cancel := context.WithDeadline(c.server.ctx, c.acceptedAt.Add(c.server.cfg.PublishTimeout))
	defer cancel()
	session, err := c.peer.Authorize(ctx, broadcast.Request{Key: key, Encoder: c.encoder})
	if err != nil {
		return c.refuse(keyRefusal(err))
	}
	c.session = session
	c.meter = limit.NewMeter(c.server.cfg.MaxBitRate)
	c.guard.Accept()
	c.server.metrics.Sessions.Inc()
	c.server.log.Info("encoder started publishing", "remote", c.peer.Remote(), "encoder", c.encoder)
	c.watchSession()
	return nil
}

// watchSession starts a goroutine that disconnects the encoder if the server ends the session.
func (c *connection) watchSession() {
	c.sessionClosed, c.watchDone = make(chan struct{}), make(chan struct{})
	go func() {
		defer close(c.watchDone)
		select {
		case <-c.session.Done():
			r := &refusal{reason: "superseded", code: codeFailed, err: errSuperseded}
			c.guard.Expel(r, r.code, r.description())
		case <-c.sessionClosed:
		}
	}()
}

// onUnpublish is called when the encoder stops publishing. Some encoders signal this twice.
func (c *connection) onUnpublish() {
	if c.session != nil {
		c.guard.MarkUnpublished()
		c.closeSession(broadcast.CleanStop, nil)
	}
}

// onClose is called when the RTMP exchange has ended. It closes the socket right away, so that
// nothing blocks on it, unless the encoder still has to read a rejection.
func (c *connection) onClose() {
	cause := c.refusalErr
	if cause == nil {
		cause = c.guard.Err()
	}
	if cause == nil {
		cause = errProtocol
	}
	switch reason := reasonOf(cause); {
	case reason == "": // the client closed the connection or went idle
		c.closeSession(broadcast.Lost, cause)
	case c.session == nil:
		c.peer.RefuseEncoder(reason, cause, "encoder", c.encoder)
	default:
		c.server.metrics.Refused.WithLabelValues(reason).Inc()
		c.closeSession(broadcast.Expelled, cause)
	}
	if !c.guard.Refused() {
		c.guard.Abort(cause)
	}
}

// closeSession closes the session if it is still open. It also reports a rejection to the stream's
// owner, updates the metrics and logs the cause, which may be nil.
func (c *connection) closeSession(d broadcast.DisconnectReason, cause error) {
	if c.sessionClosed == nil {
		return
	}
	close(c.sessionClosed)
	<-c.watchDone
	c.sessionClosed = nil
	c.g711.close()
	if s, ok := c.session.(ingest.Rejecter); ok {
		if r := rejectionOf(cause); r.Code != "" {
			s.Reject(r)
		}
	}
	c.session.Close(d)
	c.server.metrics.Sessions.Dec()
	c.server.metrics.Departures.WithLabelValues(d.String()).Inc()
	log := c.server.log.With("departure", d.String(), "remote", c.peer.Remote(), "encoder", c.encoder)
	if errors.Is(cause, broadcast.ErrStopping) {
		log.Info("encoder disconnected for shutdown", "why", cause)
	} else if reason := reasonOf(cause); reason != "" {
		log.Warn("encoder disconnected by server", "reason", reason, "why", cause)
	} else if cause != nil && !errors.Is(cause, io.EOF) {
		log.Info("encoder disconnected", "why", cause)
	} else {
		log.Info("encoder disconnected")
	}
}

// refuse sends a rejection to the encoder. The caller returns the resulting error to the library,
// which then ends the connection.
func (c *connection) refuse(r *refusal) error {
	c.guard.Refuse(r.code, r.description())
	c.refusalErr = r
	return r
}

// Received implements guard.Watcher. It enforces the bit rate limit.
func (c *connection) Received(n int, at time.Time) error {
	c.server.metrics.Bytes.Add(float64(n))
	isPublishing := c.sessionClosed != nil
	if isPublishing && !c.meter.AllowN(at, n) {
		return c.refuse(&refusal{"bit_rate", codeRejected, errBitRate})
	}
	return nil
}

// IsWatched lets the guard read less often while nothing waits for the session's frames.
func (c *connection) IsWatched() bool { return ingest.IsWatched(c.session) }

// Dropped implements guard.Watcher.
func (c *connection) Dropped(reason guard.Drop) { c.drop(string(reason)) }

func (c *connection) drop(reason string) { c.server.metrics.Dropped.WithLabelValues(reason).Inc() }

// recoverPanic converts a panic to an error that ends only this connection. The library recovers
// too, but would report the panic only in its own log.
func (c *connection) recoverPanic(err *error) {
	if p := recover(); p != nil {
		c.server.log.Error("panic in RTMP connection", "panic", p, "stack", string(debug.Stack()), "encoder", c.encoder)
		*err = c.refuse(&refusal{"panic", codeFailed, errPanic})
	}
}

// Media implements guard.Watcher. It parses a message and passes its packets to the session.
func (c *connection) Media(m guard.Message) (err error) {
	defer c.recoverPanic(&err)
	isPublishing := c.sessionClosed != nil
	if !isPublishing {
		return nil
	}
	if m.Kind == guard.Data {
		c.announce(m.Payload)
		return nil
	}
	// G.711 audio takes a separate path, because it must be converted.
	if converted, err := c.convertG711(m); converted {
		return err
	}
	parse := c.parser.AppendAudio
	if m.Kind == guard.Video {
		parse = c.parser.AppendVideo
	}
	c.packets, err = parse(c.packets[:0], m.Payload, m.Timestamp, m.Arrival)
	defer clear(c.packets)
	// Pass on the packets that were parsed, even if a later part of the message had an error.
	for _, p := range c.packets {
		c.server.packets[m.Kind].Inc()
		if err := c.session.Packet(p); err != nil {
			return c.refuse(packetRefusal(err))
		}
	}
	if err != nil {
		return c.handleParseError(err)
	}
	c.malformedCount = 0
	return nil
}

// handleParseError handles a tag's parse error by dropping the tag or rejecting the encoder.
func (c *connection) handleParseError(err error) error {
	if r := mediaRefusal(err); r != nil {
		return c.refuse(r)
	}
	c.drop("malformed_tag")
	c.malformedCount++
	if c.malformedCount > maxMalformedTags {
		return c.refuse(&refusal{"malformed", codeRejected, errMalformed})
	}
	return nil
}

// announce passes a metadata message to the session.
func (c *connection) announce(b []byte) {
	a, ok, err := flv.Metadata(b)
	if err != nil {
		c.drop("malformed_metadata")
		return
	}
	if ok {
		c.server.packets[guard.Data].Inc()
		c.session.Announce(a)
	}
}
