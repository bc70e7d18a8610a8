package httpd

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
)

// Limits of every server. No client needs other values, so they are not configurable.
const (
	headerTimeout  = 5 * time.Second // for the request header; each slow client holds a goroutine
	idleTimeout    = 90 * time.Second
	maxHeaderBytes = 16 << 10
	// maxStreams limits the concurrent requests on one HTTP/2 or HTTP/3 connection. A player needs
	// a few, and a proxy spreads its players over several connections.
	maxStreams = 250
	// pingAfter is how long an HTTP/2 connection may be silent before it is pinged. IdleTimeout
	// does not apply while a request blocks.
	pingAfter   = 15 * time.Second
	pingTimeout = 15 * time.Second
	// During Shutdown, requests are canceled after cancelAfter, and connections are closed after
	// closeAfter.
	cancelAfter = 2 * time.Second
	closeAfter  = 3 * time.Second
)

// Options configures a Server. Handler, Log and Metrics are required.
type Options struct {
	Handler http.Handler
	Log     *slog.Logger
	Metrics prometheus.Registerer

	WriteTimeout time.Duration // per 256 KiB of a response; 0 means 30 s
	BodyTimeout  time.Duration // for sending a body and handling its request; 0 means 30 s
	MaxBody      int64         // maximum request body in bytes; 0 means 64 KiB
	// IsLongRequest, if set, reports whether the handler limits a request's body itself.
	// BodyTimeout then applies to each read.
	IsLongRequest func(*http.Request) bool

	// Proxies are the networks of trusted reverse proxies. For their requests, RemoteAddr is set to
	// the last untrusted address in X-Forwarded-For.
	Proxies []netip.Prefix

	// Direct, if set, answers simple GET and HEAD requests on listeners without TLS, for paths that
	// begin with DirectPrefix. Handler must serve the same paths, because it receives them over TLS
	// and whenever the fast path declines a request.
	Direct       Direct
	DirectPrefix string
	// DirectByPrefix holds further handlers like Direct, by path prefix. The prefixes must not
	// overlap.
	DirectByPrefix map[string]Direct

	// BytesSent, if set, counts the bytes of response bodies while they are written.
	BytesSent *atomic.Int64
	// OnSent, if set, is told which client those bytes went to. It must not block.
	OnSent func(to netip.Addr, bytes int64)

	// HTTP3Port, if set, is the UDP port for HTTP/3, which is advertised to TLS clients.
	HTTP3Port uint16
}

// Server serves HTTP/1.1 and, over TLS, HTTP/2 on any number of listeners. It serves HTTP/3 on the
// connections passed to ServeQUIC.
type Server struct {
	http         *http.Server
	fastPath     *fastPath // nil without a Direct
	quic         *http3Server
	stop         context.CancelFunc // closes the channel that Stopping returns
	cancel       context.CancelFunc // cancels all request contexts
	mu           sync.Mutex
	noRequestYet map[net.Conn]struct{} // accepted, but without a request yet; guarded by mu
	stopping     bool                  // guarded by mu
}

// stoppingKey is the context key of the channel that Stopping returns.
type stoppingKey struct{}

// Stopping returns a channel that is closed when the request's server starts to shut down. A
// blocking handler should then respond, because Shutdown waits for it. Outside a Server the channel
// is never closed.
func Stopping(ctx context.Context) <-chan struct{} {
	ch, _ := ctx.Value(stoppingKey{}).(<-chan struct{})
	return ch
}

// New returns a Server and registers its metrics.
func New(o Options) *Server {
	if o.WriteTimeout == 0 {
		o.WriteTimeout = 30 * time.Second
	}
	if o.BodyTimeout == 0 {
		o.BodyTimeout = 30 * time.Second
	}
	if o.MaxBody == 0 {
		o.MaxBody = 64 << 10
	}
	faults := obs.Must(o.Metrics).Counter("shoal_httpd_connection_faults_total",
		"Connections with protocol errors, such as failed TLS handshakes.")

	base, cancel := context.WithCancel(context.Background())
	stopping, stop := context.WithCancel(base)
	base = context.WithValue(base, stoppingKey{}, stopping.Done())
	s := &Server{stop: stop, cancel: cancel, noRequestYet: map[net.Conn]struct{}{}}
	mw := newMiddleware(o)
	s.quic = newHTTP3Server(base, mw, faults)
	if o.Direct != nil {
		s.fastPath = newFastPath(base, o, mw)
	}
	s.http = &http.Server{
		Handler:           mw,
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		BaseContext:       func(net.Listener) context.Context { return base },
		ConnContext:       connContext,
		ConnState:         s.trackConnState,
		ErrorLog:          log.New(&errorLog{log: o.Log, faults: faults}, "", 0),
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: maxStreams,
			SendPingTimeout:      pingAfter,
			PingTimeout:          pingTimeout,
			WriteByteTimeout:     o.WriteTimeout,
		},
	}
	return s
}

// Serve serves ln until Shutdown, then closes ln and returns nil.
func (s *Server) Serve(ln net.Listener) error {
	if s.fastPath != nil {
		ln = s.fastPath.wrap(ln)
	}
	return serveResult(s.http.Serve(ln), ln)
}

// ServeTLS is like Serve, but uses TLS and supports HTTP/2.
func (s *Server) ServeTLS(ln net.Listener, cfg *tls.Config) error {
	ln = tls.NewListener(batchListener{ln}, cfg)
	return serveResult(s.http.Serve(ln), ln)
}

func serveResult(err error, ln net.Listener) error {
	if err == nil || errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("serve HTTP on %s: %w", ln.Addr(), err)
}

// Shutdown stops accepting connections, notifies blocking handlers (see Stopping) and waits for
// running requests. It cancels and then disconnects the requests that take too long. That is not an
// error, because a download can last for hours. If ctx ends first, Shutdown disconnects all
// requests and returns ctx's error. Idle HTTP/3 clients get up to a second to close their
// connections.
func (s *Server) Shutdown(ctx context.Context) error {
	s.stop()
	s.closeUnusedConns()
	if s.fastPath != nil {
		s.fastPath.stop()
	}
	defer time.AfterFunc(cancelAfter, s.cancel).Stop()
	graceCtx, cancel := context.WithTimeout(ctx, closeAfter)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- s.quic.shutdown(graceCtx) }()
	err := errors.Join(s.http.Shutdown(graceCtx), <-done)
	if s.fastPath != nil {
		err = errors.Join(err, s.fastPath.wait(graceCtx))
	}
	s.cancel()
	switch {
	case err == nil:
		return nil
	case graceCtx.Err() != nil && ctx.Err() == nil: // only closeAfter has passed, which is no error
		return s.http.Close()
	}
	return errors.Join(fmt.Errorf("wait for HTTP requests to finish: %w", err), s.http.Close())
}

// trackConnState records the connections that have not sent a request yet. Browsers open
// connections in advance, and net/http's Shutdown would wait five seconds for them.
func (s *Server) trackConnState(c net.Conn, state http.ConnState) {
	if state == http.StateHijacked {
		// Never evict a hijacked connection: WebSockets and radio listeners have their own limits.
		activityOf(c).AddBusy(1)
	}
	s.mu.Lock()
	drop := state == http.StateNew && s.stopping
	if state == http.StateNew {
		s.noRequestYet[c] = struct{}{}
	} else {
		delete(s.noRequestYet, c)
	}
	s.mu.Unlock()
	if drop {
		_ = c.Close()
	}
}

func (s *Server) closeUnusedConns() {
	s.mu.Lock()
	s.stopping = true
	drop := make([]net.Conn, 0, len(s.noRequestYet))
	for c := range s.noRequestYet {
		drop = append(drop, c)
	}
	s.mu.Unlock()
	for _, c := range drop {
		_ = c.Close()
	}
}

// errorLog receives net/http's error log. Most lines are about client errors and contain the
// client's address, so they are only counted. Accept errors are logged.
type errorLog struct {
	log    *slog.Logger
	faults prometheus.Counter
}

func (c *errorLog) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("Accept error")) {
		c.log.Warn("failed to accept connection; will retry", "error", string(bytes.TrimSpace(line)))
	} else {
		c.faults.Inc()
	}
	return len(line), nil
}
