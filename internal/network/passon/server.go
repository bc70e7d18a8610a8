package passon

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"
)

// waiting is how many streams may wait to be served; they are taken at once, so it is only a bound.
const waiting = 64

// mark is the key under which a request's context says that another node passed it on. It is no header: viewers cannot send
// it, whatever they send.
type mark struct{}

// Passed says whether a request was passed on to here by another node.
func Passed(r *http.Request) bool { return r.Context().Value(mark{}) != nil }

// Server answers requests that other nodes pass on. Safe for concurrent use.
type Server struct {
	http    *http.Server
	streams *streams
}

// NewServer makes a server of what the node answers.
func NewServer(h http.Handler, log *slog.Logger) *Server {
	s := &Server{streams: &streams{arrive: make(chan net.Conn, waiting), closed: make(chan struct{})}}
	s.http = &http.Server{
		Handler: h, ReadHeaderTimeout: answerFor, MaxHeaderBytes: maxHeader,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
			return context.WithValue(ctx, mark{}, true)
		},
	}
	s.http.SetKeepAlivesEnabled(false) // a stream is cheap, and is for one request
	return s
}

// Handle takes a stream of Service from another node, which it closes: to be given to the transport.
func (s *Server) Handle(_ string, c net.Conn) {
	select {
	case s.streams.arrive <- c:
	case <-s.streams.closed:
		_ = c.Close()
	}
	select {
	case <-s.streams.closed: // perhaps before it arrived
		s.streams.drain()
	default:
	}
}

// Serve answers until ctx ends, and then has a few seconds for what was begun.
func (s *Server) Serve(ctx context.Context) error {
	done := make(chan error, 1)
	go func() { done <- s.http.Serve(s.streams) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	if s.http.Shutdown(last) != nil { // somebody still reads
		_ = s.http.Close()
	}
	if err := <-done; !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// streams are those that arrive, as a listener.
type streams struct {
	arrive chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (s *streams) Accept() (net.Conn, error) {
	select {
	case c := <-s.arrive:
		return c, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

func (s *streams) Close() error {
	s.once.Do(func() { close(s.closed) })
	s.drain()
	return nil
}

// drain closes streams that nobody will serve.
func (s *streams) drain() {
	for {
		select {
		case c := <-s.arrive:
			_ = c.Close()
		default:
			return
		}
	}
}

func (s *streams) Addr() net.Addr { return address{} }

// address is where streams arrive: nowhere in particular.
type address struct{}

func (address) Network() string { return Service }
func (address) String() string  { return "cluster node" }
