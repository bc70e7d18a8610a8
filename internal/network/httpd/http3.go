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
	// drainLinger is how long a draining HTTP/3 connection stays open after its last request. It
	// lets lost packets be retransmitted and lets the client close first.
	drainLinger = time.Second
	// altSvcMaxAge is the lifetime of an Alt-Svc header. It is short, because nothing revokes it
	// when HTTP/3 is disabled.
	altSvcMaxAge = time.Hour
)

// HTTP3TLS derives an HTTP/3 TLS configuration from the configuration of a TLS listener. The result
// looks up the same certificates at each handshake.
func HTTP3TLS(cfg *tls.Config) *tls.Config {
	cfg = http3.ConfigureTLSConfig(cfg)
	cfg.MinVersion = tls.VersionTLS13 // RFC 9001, section 4.2
	return cfg
}

// altSvc returns the Alt-Svc value that advertises HTTP/3 on a port of the same host (RFC 7838,
// section 3).
func altSvc(port uint16) string {
	return fmt.Sprintf(`%s=":%d"; ma=%d`, http3.NextProtoH3, port, int(altSvcMaxAge.Seconds()))
}

// RefuseQUIC closes a connection because of excessive load (RFC 9114, section 8.1). The client
// falls back to TCP.
func RefuseQUIC(conn *quic.Conn) {
	// fails only if already closed
	_ = conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeExcessiveLoad), "")
}

// http3Server serves a Server's HTTP/3 connections and drains them at shutdown.
type http3Server struct {
	handler  http.Handler
	stopping context.Context // carries the channel that Stopping returns
	faults   prometheus.Counter

	headerTimeout, idleTimeout, drainLinger time.Duration

	mu      sync.Mutex
	conns   map[*quicConn]struct{} // guarded by mu
	stopped bool                   // guarded by mu
}

func newHTTP3Server(stopping context.Context, h http.Handler, faults prometheus.Counter) *http3Server {
	return &http3Server{
		handler: h, stopping: stopping, faults: faults,
		headerTimeout: headerTimeout, idleTimeout: idleTimeout, drainLinger: drainLinger,
		conns: map[*quicConn]struct{}{},
	}
}

// ServeQUIC serves an HTTP/3 connection until it ends, and closes it. The caller must limit the
// number of connections, their flow control windows and their streams.
func (s *Server) ServeQUIC(conn *quic.Conn) { s.quic.serve(conn) }

func (s *http3Server) serve(conn *quic.Conn) {
	c := newQUICConn(s, conn)
	if s.add(c) {
		s.countFault(c.http.ServeQUICConn(conn))
		s.remove(c)
	}
	c.close()
}

// countFault records a protocol violation that this side detected. It ignores lost connections and
// errors raised by the client.
func (s *http3Server) countFault(err error) {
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

func (s *http3Server) add(c *quicConn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.stopped {
		s.conns[c] = struct{}{}
	}
	return !s.stopped
}

func (s *http3Server) remove(c *quicConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

// shutdown rejects new connections and drains the existing connections. If ctx ends first, it
// closes them and returns ctx's error.
func (s *http3Server) shutdown(ctx context.Context) error {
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

// quicConn is an HTTP/3 connection. It has its own http3.Server, so that it can be shut down
// individually.
type quicConn struct {
	server *http3Server
	conn   *quic.Conn
	http   *http3.Server

	mu          sync.Mutex
	inFlight    int           // requests in progress
	idleTimeout time.Duration // timeout for the next idle period
	idleTimer   *time.Timer   // closes the connection
}

func newQUICConn(s *http3Server, conn *quic.Conn) *quicConn {
	c := &quicConn{server: s, conn: conn, idleTimeout: s.idleTimeout}
	c.http = &http3.Server{
		Handler: c, MaxHeaderBytes: maxHeaderBytes,
		ConnContext: func(ctx context.Context, _ *quic.Conn) context.Context {
			return context.WithValue(ctx, stoppingKey{}, Stopping(s.stopping))
		},
		// IdleTimeout is not used, because it would keep a closed connection in memory for that
		// long.
	}
	// a new connection must send a request promptly
	c.idleTimer = time.AfterFunc(s.headerTimeout, c.closeIfIdle)
	return c
}

// close closes the connection, if it is open.
func (c *quicConn) close() {
	c.idleTimer.Stop()
	// fails only if already closed
	_ = c.conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "")
}

// closeIfIdle closes the connection if it is idle.
func (c *quicConn) closeIfIdle() {
	c.mu.Lock()
	busy := c.inFlight > 0
	c.mu.Unlock()
	if !busy {
		c.close()
	}
}

// drain sends GOAWAY (RFC 9114, section 5.2) and waits for the connection to end. It closes the
// connection when ctx ends.
func (c *quicConn) drain(ctx context.Context) error {
	c.mu.Lock()
	c.idleTimeout = c.server.drainLinger
	if c.inFlight == 0 {
		c.idleTimer.Reset(c.idleTimeout)
	}
	c.mu.Unlock()
	return c.http.Shutdown(ctx)
}

// beginRequest counts a request. It returns false if too many requests are running. That happens
// when a client cancels requests (RFC 9114, section 4.1.1) and sends new requests faster than the
// handlers return.
func (c *quicConn) beginRequest() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inFlight++
	c.idleTimer.Stop()
	return c.inFlight <= maxStreams
}

func (c *quicConn) endRequest() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inFlight--
	if c.inFlight == 0 {
		c.idleTimer.Reset(c.idleTimeout)
	}
}

// ServeHTTP handles one of the connection's requests.
func (c *quicConn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	defer c.endRequest()
	if !c.beginRequest() {
		RefuseQUIC(c.conn)
		panic(http.ErrAbortHandler)
	}
	if err := detectBody(w, r, c.server.headerTimeout); err != nil {
		panic(http.ErrAbortHandler) // no client is left to read an error
	}
	c.server.handler.ServeHTTP(w, r)
}

// detectBody determines whether a request has a body. Unlike in HTTP/1.1 and HTTP/2, the header
// alone does not reveal this. Nearly all request streams end right after the header. detectBody
// waits up to the given timeout for the body's first byte or the end of the stream.
func detectBody(w http.ResponseWriter, r *http.Request, timeout time.Duration) error {
	if r.ContentLength > 0 || r.Method == http.MethodConnect {
		return nil
	}
	if r.ContentLength < 0 { // the length is unknown
		rc := http.NewResponseController(w)
		if err := rc.SetReadDeadline(time.Now().Add(timeout)); err != nil {
			return err
		}
		first := make([]byte, 1)
		_, err := io.ReadFull(r.Body, first)
		if err == nil {
			r.Body = &restoredBody{io.MultiReader(bytes.NewReader(first), r.Body), r.Body}
			return rc.SetReadDeadline(time.Time{})
		}
		if !errors.Is(err, io.EOF) {
			return err
		}
	}
	r.Body, r.ContentLength = http.NoBody, 0
	return nil
}

// restoredBody is a request body that starts again with the byte that detectBody has read.
type restoredBody struct {
	io.Reader
	io.Closer
}
