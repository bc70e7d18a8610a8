package httpd

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
)

const (
	// farewell is how long a connection of HTTP/3 stays when it is to end and nothing is asked any more: for the last
	// answer's lost packets, which closing would give up, and for the client to close it first.
	farewell = time.Second
	// altAge is how long clients may believe an Alt-Svc field: not for long, since nothing takes it back when HTTP/3 is
	// turned off.
	altAge = time.Hour
)

// HTTP3TLS makes the configuration of HTTP/3 of that of a TLS listener: the certificates are the same, asked for anew at each
// handshake.
func HTTP3TLS(cfg *tls.Config) *tls.Config {
	cfg = http3.ConfigureTLSConfig(cfg)
	cfg.MinVersion = tls.VersionTLS13 // RFC 9001, section 4.2
	return cfg
}

// altSvc is the value of the field that sends clients to HTTP/3 on a port of the same host (RFC 7838, section 3).
func altSvc(port uint16) string {
	return fmt.Sprintf(`%s=":%d"; ma=%d`, http3.NextProtoH3, port, int(altAge.Seconds()))
}

// RefuseQUIC closes a connection for which there is no room (RFC 9114, section 8.1): its client goes on over TCP.
func RefuseQUIC(conn *quic.Conn) {
	_ = conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeExcessiveLoad), "") // says that it is closed already
}

// quicSide is what a Server has of HTTP/3.
type quicSide struct {
	handler  http.Handler
	stopping context.Context // has the channel that Stopping gives
	faults   prometheus.Counter

	headerTimeout, idleTimeout, farewell time.Duration

	mu      sync.Mutex
	conns   map[*quicConn]struct{} // guarded by mu
	stopped bool                   // guarded by mu
}

func newQUICSide(stopping context.Context, h http.Handler, faults prometheus.Counter) *quicSide {
	return &quicSide{
		handler: h, stopping: stopping, faults: faults,
		headerTimeout: headerTimeout, idleTimeout: idleTimeout, farewell: farewell,
		conns: map[*quicConn]struct{}{},
	}
}

// ServeQUIC answers what comes over a connection that agreed on HTTP/3, until it ends, and closes it. Whoever accepts
// connections bounds how many there are, what each may send unread, and the streams of each.
func (s *Server) ServeQUIC(conn *quic.Conn) { s.quic.serve(conn) }

func (s *quicSide) serve(conn *quic.Conn) {
	c := newQUICConn(s, conn)
	if s.add(c) {
		s.count(c.http.ServeQUICConn(conn))
		s.remove(c)
	}
	c.end()
}

// count counts connections that broke the protocol. Those that were lost broke none, and those that a client gave up are its
// own affair.
func (s *quicSide) count(err error) {
	var h3 *http3.Error
	var transport *quic.TransportError
	switch {
	case errors.As(err, &h3) && !h3.Remote && h3.ErrorCode != http3.ErrCodeNoError:
	case errors.As(err, &transport) && !transport.Remote:
	default:
		return
	}
	s.faults.Inc()
}

func (s *quicSide) add(c *quicConn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.stopped {
		s.conns[c] = struct{}{}
	}
	return !s.stopped
}

func (s *quicSide) remove(c *quicConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

// shutdown takes no connection any more, has the others end behind the requests that they have, and cuts off what is left
// when ctx ends, whose error it returns then.
func (s *quicSide) shutdown(ctx context.Context) error {
	s.mu.Lock()
	s.stopped = true
	all := make([]*quicConn, 0, len(s.conns))
	for c := range s.conns {
		all = append(all, c)
	}
	s.mu.Unlock()
	ended := make(chan error, len(all))
	for _, c := range all {
		go func() { ended <- c.drain(ctx) }()
	}
	var err error
	for range all {
		if e := <-ended; e != nil {
			err = e
		}
	}
	return err
}

// quicConn is a connection of HTTP/3. It has a http3.Server of its own, which can be told to end that connection alone.
type quicConn struct {
	side *quicSide
	conn *quic.Conn
	http *http3.Server

	mu    sync.Mutex
	open  int           // requests that are being answered or held
	spare time.Duration // how long it may be without any, from the next time on
	idle  *time.Timer   // ends the connection
}

func newQUICConn(s *quicSide, conn *quic.Conn) *quicConn {
	c := &quicConn{side: s, conn: conn, spare: s.idleTimeout}
	c.http = &http3.Server{
		Handler: c, MaxHeaderBytes: maxHeaderBytes,
		ConnContext: func(ctx context.Context, _ *quic.Conn) context.Context {
			return context.WithValue(ctx, stoppingKey{}, Stopping(s.stopping))
		},
		// Its own IdleTimeout would keep what is left of a connection for so long after its end.
	}
	c.idle = time.AfterFunc(s.headerTimeout, c.expire) // a connection that was just made is about to ask
	return c
}

// end closes the connection, if it is open.
func (c *quicConn) end() {
	c.idle.Stop()
	_ = c.conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "") // says that it is closed already
}

// expire ends a connection on which nothing is asked.
func (c *quicConn) expire() {
	c.mu.Lock()
	busy := c.open > 0
	c.mu.Unlock()
	if !busy {
		c.end()
	}
}

// drain tells the client that no new request is answered (GOAWAY, RFC 9114, section 5.2) and returns when the connection has
// ended; when ctx ends it is cut off.
func (c *quicConn) drain(ctx context.Context) error {
	c.mu.Lock()
	c.spare = c.side.farewell
	if c.open == 0 {
		c.idle.Reset(c.spare)
	}
	c.mu.Unlock()
	return c.http.Shutdown(ctx)
}

// begin counts a request. It is false if there are too many: the client has taken some back (RFC 9114, section 4.1.1) which
// handlers have not noticed yet, and sent new ones in their place, faster than it makes sense.
func (c *quicConn) begin() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open++
	c.idle.Stop()
	return c.open <= streams
}

func (c *quicConn) done() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open--; c.open == 0 {
		c.idle.Reset(c.spare)
	}
}

// ServeHTTP answers a request of the connection.
func (c *quicConn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	defer c.done()
	if !c.begin() {
		RefuseQUIC(c.conn)
		panic(http.ErrAbortHandler)
	}
	if err := settle(w, r, c.side.headerTimeout); err != nil {
		panic(http.ErrAbortHandler) // nobody is there to hear what is wrong
	}
	c.side.handler.ServeHTTP(w, r)
}

// settle finds out whether a request has a body, as is known of those of HTTP/1.1 and HTTP/2 from the first: a stream that
// ends behind the header has none. Nearly all come so; what comes late has within to come.
func settle(w http.ResponseWriter, r *http.Request, within time.Duration) error {
	if r.ContentLength > 0 || r.Method == http.MethodConnect {
		return nil
	}
	if r.ContentLength < 0 {
		control := http.NewResponseController(w)
		if err := control.SetReadDeadline(time.Now().Add(within)); err != nil {
			return err
		}
		first := make([]byte, 1)
		_, err := io.ReadFull(r.Body, first)
		if err == nil {
			r.Body = &rest{io.MultiReader(bytes.NewReader(first), r.Body), r.Body}
			return control.SetReadDeadline(time.Time{})
		}
		if !errors.Is(err, io.EOF) {
			return err
		}
	}
	r.Body, r.ContentLength = http.NoBody, 0
	return nil
}

// rest is a body of which some bytes were read.
type rest struct {
	io.Reader
	io.Closer
}
