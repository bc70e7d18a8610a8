// Package icecast accepts audio from Icecast source clients: MP3, AAC (ADTS), and Opus or Vorbis in
// Ogg, with title updates. The password is the stream key or a presenter's password; the username
// and mount point are ignored.
//
// Sources send a body with neither a length nor chunking, and some call their protocol ICE/1.0, so
// the package reads requests itself instead of using a net/http server.
package icecast

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"shoal/ingest/convert"
	"shoal/ingest/limit"
	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/network/netconn"
	"shoal/internal/sys/sandbox"
)

const (
	acceptRetryDelay = 100 * time.Millisecond
	writeTimeout     = 10 * time.Second
	// lingerTimeout is how long a rejected client may keep sending. Closing at once would reset the
	// connection before it has read the response.
	lingerTimeout  = time.Second
	maxLingerBytes = 256 << 10
)

// Options holds the dependencies of a Server. All but Format and Sandbox are required.
type Options struct {
	Limiter *limit.Limiter
	// MaxBitRate is the bit rate limit in bit/s, as configured in the Limiter.
	MaxBitRate int
	Converter  *convert.Converter
	// Lookup returns the stream that a key belongs to, or broadcast.ErrUnknownKey.
	Lookup func(ctx context.Context, key string) (media.LiveID, error)
	// SetTitle changes a stream's title, and reports whether the stream is live or in rehearsal.
	SetTitle func(id media.LiveID, title string) bool
	// Listeners answers all other requests. It may hijack the connection.
	Listeners http.Handler
	Log       *slog.Logger
	// Format returns a radio station's fixed audio format, or the zero Format for other streams. A
	// station's sources are converted to that format by an ffmpeg that runs in Sandbox.
	Format  func(context.Context, media.LiveID) mpegaudio.Format
	Sandbox *sandbox.Sandbox
}

// Server serves an Icecast port.
type Server struct{ opts Options }

// New returns a server.
func New(o Options) *Server { return &Server{o} }

// Serve accepts connections until ctx ends. It then closes l and the sources, and waits for them.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	var connections sync.WaitGroup
	defer connections.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = l.Close() })
	for {
		conn, err := l.Accept()
		switch {
		case err == nil:
			connections.Go(func() { s.serveConn(ctx, conn) })
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return err
		default: // out of file descriptors, for example
			time.Sleep(acceptRetryDelay)
		}
	}
}

// serveConn answers one request.
func (s *Server) serveConn(ctx context.Context, conn net.Conn) {
	w := &response{conn: conn, header: http.Header{}}
	defer w.close()
	disconnect := func() { _ = conn.Close() }
	defer context.AfterFunc(ctx, disconnect)()
	peer, err := s.opts.Limiter.Admit(limit.AddrPort(conn.RemoteAddr()), disconnect)
	if err != nil {
		disconnect()
		return
	}
	defer peer.Release()

	in := bufio.NewReader(conn)
	r, err := readRequest(in)
	if err != nil {
		if errors.Is(err, errMalformed) {
			peer.Refuse("malformed", err)
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
		return
	}
	r.RemoteAddr = conn.RemoteAddr().String()
	r = r.WithContext(context.WithValue(ctx, http.LocalAddrContextKey, conn.LocalAddr()))
	switch {
	case r.Method == http.MethodPut, r.Method == methodSource:
		s.serveSource(w, r, in, peer)
	case r.URL.Path == metadataPath:
		s.serveMetadata(w, r, in, peer)
	case r.URL.Path == "*": // libshout asks whether it can upgrade to TLS
		w.Header().Set("Allow", "GET, PUT, SOURCE, OPTIONS")
	default:
		peer.Release() // listeners have their own limits
		w.omitBody = r.Method == http.MethodHead
		s.opts.Listeners.ServeHTTP(w, r)
	}
}

// linger discards what the client is still sending.
func linger(conn net.Conn) {
	if tcp, ok := conn.(netconn.HalfCloser); ok && tcp.CloseWrite() == nil {
		_ = conn.SetReadDeadline(time.Now().Add(lingerTimeout))
		_, _ = io.CopyN(io.Discard, conn, maxLingerBytes)
	}
}
