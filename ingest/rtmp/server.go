package rtmp

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/ingest/convert"
	"shoal/ingest/guard"
	"shoal/ingest/limit"
	"shoal/internal/live/broadcast"
	"shoal/internal/sys/retry"
)

// Server accepts streams from RTMP encoders.
type Server struct {
	// Converter turns G.711 audio into AAC. Set it before Serve; if it is nil, G.711 is refused.
	Converter *convert.Converter

	cfg     Config
	log     *slog.Logger
	limiter *limit.Limiter
	metrics *limit.Metrics
	packets map[guard.Kind]prometheus.Counter
	backend rtmpBackend

	// ctx is canceled by Shutdown. The contexts passed to Open derive from it.
	ctx  context.Context
	stop context.CancelFunc

	mu      sync.Mutex     // keeps Serve from starting after Shutdown
	running sync.WaitGroup // listeners and connections
}

// New returns a server. cfg must be valid. Metrics are registered on reg, which may be nil.
func New(cfg Config, open Open, log *slog.Logger, reg prometheus.Registerer) *Server {
	return NewWith(cfg, open, log, reg, Options{})
}

// Options holds the optional dependencies of a Server.
type Options struct {
	Converter *convert.Converter // see Server.Converter
	Mistakes  *limit.Mistakes    // records wrong keys and URLs
}

// NewWith is like New, with options.
func NewWith(cfg Config, open Open, log *slog.Logger, reg prometheus.Registerer, o Options) *Server {
	l := limit.NewWith("rtmp", cfg, open, log, reg, limit.Options{Mistakes: o.Mistakes})
	s := &Server{
		Converter: o.Converter,

		cfg: cfg, log: log, limiter: l, metrics: l.Metrics, backend: newBackend(log),
		packets: map[guard.Kind]prometheus.Counter{
			guard.Audio: l.Metrics.Packets.WithLabelValues("audio"),
			guard.Video: l.Metrics.Packets.WithLabelValues("video"),
			guard.Data:  l.Metrics.Packets.WithLabelValues("data"),
		},
	}
	s.ctx, s.stop = context.WithCancel(context.Background())
	return s
}

// ReportMistakes records wrong keys and URLs in m. It must be called before Serve.
func (s *Server) ReportMistakes(m *limit.Mistakes) { s.limiter.Mistakes = m }

// Serve accepts connections from l until Shutdown, then closes l and returns nil. It retries
// temporary Accept errors, such as too many open files, and returns an error if l is closed
// elsewhere. It may be called for several listeners, including TLS listeners.
func (s *Server) Serve(l net.Listener) error {
	defer l.Close()
	if !s.registerListener() {
		return nil
	}
	defer s.running.Done()
	defer context.AfterFunc(s.ctx, func() { _ = l.Close() })()
	backoff := retry.Backoff{Min: 5 * time.Millisecond, Max: time.Second}
	for {
		conn, err := l.Accept()
		switch {
		case err == nil:
			backoff.Reset()
			s.accept(conn)
		case s.ctx.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept RTMP connections: %w", err)
		default:
			s.limiter.Warn("failed to accept RTMP connection; retrying", "error", err)
			_ = backoff.Wait(s.ctx)
		}
	}
}

// registerListener makes Shutdown wait for a call of Serve. It returns false after Shutdown.
func (s *Server) registerListener() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return false
	}
	s.running.Add(1)
	return true
}

// Shutdown closes all listeners and connections. Sessions end as broadcast.Expelled. It waits for
// all goroutines to exit, or returns an error when ctx ends.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	done := make(chan struct{})
	go func() {
		s.running.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for RTMP connections to close: %w", ctx.Err())
	}
}

// accept starts serving conn, or closes it if a limit is reached.
func (s *Server) accept(conn net.Conn) {
	c := newConnection(s, conn)
	var err error
	// c.guard enforces the publish timeout itself, so the limiter must not. The limiter calls evict
	// to make room for a newer connection.
	evict := func() { c.guard.Abort(limit.ErrTooMany) }
	if c.peer, err = s.limiter.AdmitWithoutTimeout(limit.AddrPort(conn.RemoteAddr()), evict); err != nil {
		_ = conn.Close()
		return
	}
	s.running.Add(1)
	c.stopShutdownHook = context.AfterFunc(s.ctx, func() { c.guard.Abort(keyRefusal(broadcast.ErrStopping)) })
	s.backend.start(c, c) // c is both the connection and the handler of its commands
}
